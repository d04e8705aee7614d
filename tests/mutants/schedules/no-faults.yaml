# Followers copy a few records.
lab: v2
name: no-faults
duration: 1s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
expect:
  - {id: replicas-identical-below-high-watermark, finally: replicas-identical-below-high-watermark}
