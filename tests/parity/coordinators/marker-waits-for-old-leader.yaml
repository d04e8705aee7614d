lab: v2
name: marker-waits-for-old-leader
description: A marker that was sent to a paused leader waits for request.timeout.ms, although the partition has a new leader.
duration: 30s
cluster:
  brokers: 3
  controllers: 1
  config:
    broker.session.timeout.ms: 6000
    broker.heartbeat.interval.ms: 1000
    request.timeout.ms: 13000
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 1
    transaction.state.log.min.isr: 1
  topics:
    __transaction_state: {replicas: [[b1]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    orders: {replicas: [[b3, b2]]}
clients:
  p1: {produce: orders, rate: 0.1/s, transactional-id: p1, transaction: 7s}
steps:
  - {id: written, when: hw(orders-0) == 1, timeout: 10s}
  - {id: freeze, after: written + 6s, pause: b3}
expect:
  - {id: leader-moves, eventually: leader(orders-0) == b2, within: 9s, of: freeze}
  - {id: marker-waits, always: leo(orders-0) == 1, between: [freeze + 9s, freeze + 13s]}
  - {id: marker-is-resent, eventually: hw(orders-0) >= 2, within: 20s, of: freeze}
  - {id: all-or-none, finally: transactions-atomic}
