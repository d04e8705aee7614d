# Elections with a slow network and slow disks. Each leader is killed, and finally all controllers lose power.
lab: v1
name: voters
only: [sim]
duration: 14s
cluster:
  brokers: 3
  controllers: 5
  profile: fast
  network: {latency: 30ms, jitter: 20ms}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: slow, at: 0s, disk-slow: controllers, latency: 80ms}
  - {id: again, at: 1s, every: {period: 2s, count: 4}, kill: active-controller, for: 1s}
  - {id: fenced, at: 4s, every: {period: 3s, count: 3}, restart: one(brokers)}
  - {id: dark, at: 10s, power-off: controllers, for: 500ms}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
