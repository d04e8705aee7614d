# The leader crashes while its followers lag, and returns as a follower. Then its successor is isolated.
lab: v1
name: leader-crash
duration: 16s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all, config: {enable.idempotence: true, request.timeout.ms: 4000}}
  r1: {consume: orders}
steps:
  - {id: late, at: 1s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms, for: 3s}
  - {id: deaf, at: 2s, lose-reply: leader(orders-0), apis: [Produce], rate: 30%, for: 1s, optional: true}  # may miss by chance
  - {id: crash, at: 3s, kill: leader(orders-0), as: old, for: 4s}
  - {id: deposed, at: 10s, isolate: leader(orders-0), for: 2s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
  - {id: no-duplicates, finally: no-duplicates}
  - {id: per-partition-order, finally: per-partition-order}
  - {id: replicas-identical-below-high-watermark, finally: replicas-identical-below-high-watermark}
