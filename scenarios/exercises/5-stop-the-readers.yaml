lab: v2
name: stop-the-readers
duration: 25s
lesson:
  chapter: Transactions
  title: Stop the readers
  teaches: One stalled transaction blocks every read_committed consumer of a partition.
  exercise:
    task: >-
      The read_committed consumer r1 reads what p1 and the transactional producer t1 write. Write one step that holds
      back 50 records from r1, although its connection works. All brokers must stay up, and p1 must keep writing.
    yours: [steps]
    verbs: [isolate, partition, slow, hold, drop]
    breaks: true
    runs: 3
    view: transactions
    focus: orders-0
    at: 8s
    hints:
      - A read_committed consumer stops at the last stable offset. What keeps that offset from moving?
      - A transaction stays open until its producer can reach the coordinator, or until it times out.
    solution:
      steps:
        - {id: cut, at: 4s, isolate: t1, for: 20s}
    wrong:
      unplug-the-reader: {steps: [{id: cut, at: 4s, isolate: r1, for: 20s}]}
      unplug-all-but-t1: {steps: [{id: cut, at: 4s, partition: {one: [nodes, t1], other: [rest]}, for: 20s}]}
      stop-all-writes: {steps: [{id: cut, at: 4s, isolate: brokers, for: 20s}]}
  explains: >-
    A disconnected producer can neither commit nor abort. read_committed consumers wait at the last stable offset until
    the coordinator aborts the transaction after transaction.timeout.ms.
cluster:
  brokers: 3
  controllers: 1
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
  t1: {produce: orders, rate: 2/s, transactional-id: job, transaction: 3s}
  r1: {consume: orders, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
steps:
  - {id: crash, at: 4s, isolate: c1, for: 2s}
expect:
  - {id: the-reader-falls-behind, sometimes: "lag(r1) > 50"}
  - {id: a-transaction-holds-the-records-back, sometimes: "metric(LastStableOffsetLag) > 50"}
  - {id: p1-keeps-writing, always: "rate(acked(p1)) > 0"}
  - {id: no-record-is-lost, finally: no-lost-acks}
