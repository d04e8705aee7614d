# All brokers lose power while every record is synced. No acknowledged record may be lost.
lab: v1
name: power-loss
only: [sim]
duration: 10s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  storage: {writeback: 30s}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2, flush.messages: 1}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: slow, at: 1s, disk-slow: brokers, latency: 20ms, for: 6s}
  - {id: dark, at: 4s, power-off: brokers, for: 1s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
