# The active controller is isolated, and returns after the quorum has replaced it.
lab: v1
name: cut-off-controllers
duration: 12s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
steps:
  - {id: cut, at: 2s, partition: {cut: [active-controller, leader(orders-0)], main: [rest]}, as: side, for: 4s}
  - {id: elected, after: cut, when: active-controller in $side.main, timeout: 3s}
  - {id: again, after: cut.end + 1s, isolate: one(controllers - active-controller), as: outsider, for: 2s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
