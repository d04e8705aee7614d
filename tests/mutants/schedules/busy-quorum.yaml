# Metadata changes constantly, a sync takes as long as an election, and each leader is killed. A dead leader's entries
# reach the disk during the next term.
lab: v1
name: busy-quorum
duration: 12s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  network: {latency: 5ms, jitter: 5ms}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: slow, at: 0s, disk-slow: controllers, latency: 350ms}
  - {id: busy, at: 500ms, every: {period: 500ms, count: 20}, restart: one(brokers)}
  - {id: again, at: 1s, every: {period: 2s, count: 5}, kill: active-controller, for: 1s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
