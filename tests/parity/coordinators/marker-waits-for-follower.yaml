lab: v2
name: marker-waits-for-follower
description: A marker that cannot be replicated delays the markers of other transactions at its broker, and at no other.
duration: 24s
cluster:
  brokers: 3
  controllers: 1
  config:
    broker.session.timeout.ms: 30000
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 1
    transaction.state.log.min.isr: 1
  topics:
    __transaction_state: {replicas: [[b1]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    stuck: {replicas: [[b2, b3]]}
    same: {replicas: [[b2]]}
    other: {replicas: [[b1]]}
clients:
  p-stuck: {produce: stuck, rate: 0.1/s, transactional-id: stuck, transaction: 7s}
  p-same: {produce: same, rate: 10/s, transactional-id: same, transaction: 500ms}
  p-other: {produce: other, rate: 10/s, transactional-id: other, transaction: 500ms}
  r-same: {consume: same, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
  r-other: {consume: other, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
steps:
  - {id: stall, when: consumed(r-same) >= 30, timeout: 15s, pause: b3, for: 14s}
expect:
  - {id: same-broker-waits, always: rate(consumed(r-same)) == 0, between: [stall + 11s, stall.end]}
  - {id: other-broker-continues, always: rate(consumed(r-other)) > 0, between: [stall, stall.end]}
  - {id: resumes, eventually: rate(consumed(r-same)) > 0, within: 3s, of: stall.end}
  - {id: all-or-none, finally: transactions-atomic}
variants:
  leader-paused:
    patch: {cluster: {topics: {stuck: {replicas: [[b3]]}}}}
    verdicts: {same-broker-waits: violated}
