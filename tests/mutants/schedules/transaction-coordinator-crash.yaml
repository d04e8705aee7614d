# Transactions over two partitions commit and abort; the coordinator's followers lag when it dies.
lab: v1
name: transaction-coordinator-crash
duration: 15s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1, offsets.topic.num.partitions: 1}
  topics:
    orders: {partitions: 2, replication-factor: 3}
    copies: {partitions: 2, replication-factor: 3}
clients:
  p1: {produce: orders, rate: 10/s, acks: all, config: {enable.idempotence: true}}
  t1: {transact: orders, to: copies, rate: 10/s, config: {transaction.timeout.ms: 10000}}
  r1: {consume: copies, config: {isolation.level: read_committed}}
steps:
  - {id: late, at: 5s, slow: followers(__transaction_state-0) -> leader(__transaction_state-0), apis: [Fetch], latency: 800ms, for: 2s}
  - {id: crash, at: 6500ms, kill: leader(__transaction_state-0), for: 3s}
  - {id: cut, at: 11s, isolate: t1, for: 2s}
expect:
  - {id: copied-exactly-once, finally: copied-exactly-once}
  - {id: transactions-atomic, finally: transactions-atomic}
  - {id: aborted-never-read, finally: aborted-never-read}
  - {id: read-committed-below-lso, always: read-committed-below-lso}
  - {id: no-stuck-lso, finally: no-stuck-lso}
  - {id: no-lost-acks, finally: no-lost-acks}
