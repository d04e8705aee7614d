# This cluster is small, so that a seed of `fencepost explore` takes a fraction of a second.
lab: v2
name: standard-cluster
duration: 8s
lesson:
  teaches: A leader crashes in a small cluster with short timeouts. A starting point for `fencepost explore`.
cluster:
  brokers: 3
  controllers: 3
  profile: fast    # a tenth of Kafka's timeouts: a failover takes one second, not ten
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps:
  - {id: crash, at: 3s, kill: leader(orders-0), as: victim, for: 3s}
  - {id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 2s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: once, finally: no-duplicates}
  - {id: in-order, finally: per-partition-order}
  - {id: failover, eventually: leader(orders-0) != $victim, within: 2s, of: crash}
