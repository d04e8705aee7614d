lab: v2
name: exactly-once-under-kills
duration: 40s
lesson:
  teaches: If output and offsets are committed in one transaction, crashes neither lose nor repeat records.
  predict: How many records are copied twice when a leader and both coordinators crash in turn?
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config:
    min.insync.replicas: 2
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
  topics:
    orders: {partitions: 2, replication-factor: 3}
    copies: {partitions: 2, replication-factor: 3}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
  t1: {transact: orders, to: copies, rate: 10/s, config: {transaction.timeout.ms: 10000}}
  r1: {consume: copies, config: {auto.offset.reset: earliest, isolation.level: read_committed}}
steps:
  - {id: leader-dies, at: 5s, kill: leader(copies-0), as: first, for: 5s}
  - {id: transactions-die, at: 13s, kill: leader(__transaction_state-0), as: second, for: 5s, note: The coordinator of t1}
  - {id: offsets-die, at: 21s, kill: leader(__consumer_offsets-0), as: third, for: 5s, note: The coordinator of its group}
  - {id: again, at: 29s, kill: leader(__transaction_state-0), for: 4s}
expect:
  - {id: exactly-once, finally: copied-exactly-once}
  - {id: all-or-none, finally: transactions-atomic}
  - {id: no-aborted, finally: aborted-never-read}
  - {id: decided-first, always: read-committed-below-lso}
  - {id: no-hanging, finally: no-stuck-lso}
  - {id: durable, finally: no-lost-acks}
  - {id: once, finally: no-duplicates}
  - {id: same-replicas, finally: replicas-identical-below-high-watermark}
