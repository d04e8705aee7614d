# A coordinator dies with its decision unreplicated and markers only in its own partitions. The client is isolated
# until its transaction has timed out.
lab: v1
name: transaction-decided-twice
duration: 22s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1, offsets.topic.num.partitions: 1}
  topics:
    orders: {partitions: 2, replication-factor: 3}
    copies: {partitions: 2, replication-factor: 3}
clients:
  p1: {produce: orders, rate: 20/s, acks: all, config: {enable.idempotence: true}}
  t1: {transact: orders, to: copies, rate: 10/s, config: {transaction.timeout.ms: 10000}}
steps:
  # A correct coordinator may send no marker in this window.
  - {id: torn, at: 3s, slow: leader(__transaction_state-0) -> brokers, apis: [WriteMarkers], latency: 5s, for: 3s, optional: true}
  - {id: late, at: 3s, slow: followers(__transaction_state-0) -> leader(__transaction_state-0), apis: [Fetch], latency: 700ms, for: 3s}
  - {id: crash, at: 5300ms, kill: leader(__transaction_state-0), for: 3s}
  - {id: cut, at: 5300ms, isolate: t1, for: 12s}
expect:
  - {id: copied-exactly-once, finally: copied-exactly-once}
  - {id: transactions-atomic, finally: transactions-atomic}
  - {id: no-stuck-lso, finally: no-stuck-lso}
