# The leader and the active controller are isolated together, so the leader's ISR changes cannot be committed.
lab: v1
name: minority-of-two-kinds
duration: 14s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config: {replica.lag.time.max.ms: 200}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 1}}}
clients:
  p-cut: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
  p-main: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
steps:
  - {id: split, at: 3s, partition: {cut: [active-controller, leader(orders-0), p-cut], main: [rest]}, as: side, for: 5s}
  - {id: moved, after: split, when: leader(orders-0) in $side.main, timeout: 4s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
