# A copier freezes between its records and its offsets. Another takes over, and then the first one continues.
lab: v2
name: frozen-copier
duration: 8s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config:
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    group.consumer.session.timeout.ms: 1500
  topics: {orders: {partitions: 2, replication-factor: 1}, copies: {partitions: 2, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 6/s}
  t1: &copier
    transact: orders
    to: copies
    group: billing
    rate: 5/s
    abort-every: 1000
    config: {session.timeout.ms: 1500, heartbeat.interval.ms: 400, transaction.timeout.ms: 10000}
  t2: *copier
steps:
  - {id: wait, at: 2s, hold: brokers -> t1, apis: [Produce], for: 1500ms}
  - {id: freeze, at: 3s, pause: t1, for: 3500ms}
expect:
  - {id: copied-exactly-once, finally: copied-exactly-once}
  - {id: commits-fenced-by-generation, always: commits-fenced-by-generation}
  - {id: worked-at-least-once, finally: worked-at-least-once, group: billing}
  - {id: worked-at-most-once, finally: worked-at-most-once, group: billing}
