lab: v2
name: transaction-version-is-lowered
description: At transaction.version 0, the coordinator cannot write the state of a producer that uses version 2, so that producer stops.
duration: 25s
cluster:
  brokers: 1
  controllers: 1
  config: {transaction.state.log.num.partitions: 1}
  topics:
    orders: {replicas: [[b1]]}
    later: {replicas: [[b1]]}
clients:
  p1: {produce: orders, rate: 4/s, transactional-id: p1, transaction: 2s, count: 60}
  p2: {produce: later, rate: 4/s, transactional-id: p2, transaction: 1s, count: 8, starts: 16s}
steps:
  - {id: lower, when: hw(orders-0) >= 12, timeout: 12s, feature: {downgrade: transaction.version, to: 0}}
expect:
  - {id: used-id-stops, finally: acked(p1) < 30}
  - {id: new-id-works, finally: acked(p2) == 8}
  - {id: clients-recover, finally: clients-recover, verdict: violated}
