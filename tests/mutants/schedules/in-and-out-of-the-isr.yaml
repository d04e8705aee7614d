# Followers lag and leave the ISR, return and catch up, while the controller is slow to respond; then the leader dies.
lab: v1
name: in-and-out-of-the-isr
duration: 22s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: slow-answers, at: 1s, slow: controllers -> brokers, apis: [AlterPartition, FollowMetadata], latency: 300ms, for: 18s}
  - {id: lag, at: 2s, hold: one(followers(orders-0)) -> leader(orders-0), apis: [Fetch], as: laggard, for: 5s}
  - {id: crawl, at: 9s, throttle: one(followers(orders-0)) -> leader(orders-0), bandwidth: 2KB/s, for: 5s}
  - {id: one-left, at: 15s, isolate: followers(orders-0), for: 2s}
  - {id: crash, at: 18s, kill: leader(orders-0), for: 2s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
