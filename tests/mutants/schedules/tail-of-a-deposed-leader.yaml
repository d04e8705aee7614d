# With acks=1, an isolated leader appends unreplicated records, and returns with a divergent log.
lab: v1
name: tail-of-a-deposed-leader
duration: 14s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p-cut: {produce: orders, rate: 20/s, acks: 1, config: {request.timeout.ms: 4000}}
  p-main: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
  r1: {consume: orders}
steps:
  - {id: cut, at: 2s, partition: {cut: [leader(orders-0), p-cut], main: [rest]}, as: side, for: 4s}
  - {id: moved, after: cut, when: leader(orders-0) in $side.main, timeout: 3s}
  - {id: again, at: 9s, kill: leader(orders-0), for: 2s}
expect:
  - {id: replicas-identical-below-high-watermark, finally: replicas-identical-below-high-watermark}
