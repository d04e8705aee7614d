# Two leaders crash in a row while followers learn the high watermark late, so a follower has committed records above
# its own high watermark.
lab: v1
name: two-leader-crashes
duration: 14s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: lag, at: 2s, slow: followers(orders-0) -> brokers, apis: [Fetch], latency: 400ms, direction: backward, for: 8s}
  - {id: first, at: 4s, kill: leader(orders-0), as: old}
  - {id: moved, after: first, when: leader(orders-0) != $old, timeout: 5s}
  - {id: second, after: moved + 200ms, kill: leader(orders-0), as: heir}
  - {id: back, after: second + 4s, start: $old}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
