# The leader dies, and one of the remaining ISR members does not fetch from the new leader.
lab: v1
name: silent-member
duration: 10s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: silent, at: 2900ms, hold: one(followers(orders-0)) -> brokers, apis: [Fetch], for: 3s}
  - {id: crash, at: 3s, kill: leader(orders-0), for: 4s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
