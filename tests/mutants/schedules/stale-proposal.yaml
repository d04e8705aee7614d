# A proposal to shrink the ISR arrives after the ISR has changed. It names a replica that was fenced in the meantime,
# has returned, and lacks committed records.
lab: v1
name: stale-proposal
duration: 14s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {broker.session.timeout.ms: 3000}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
steps:
  - {id: chosen, at: 100ms, isolate: one(followers(orders-0)), as: first, for: 10ms}
  - {id: late, at: 1s, slow: leader(orders-0) -> controllers, apis: [AlterPartition], latency: 2500ms, for: 10s}
  - {id: first-lags, at: 2s, hold: $first -> leader(orders-0), apis: [Fetch], for: 4300ms}
  - {id: second-away, at: 3600ms, isolate: followers(orders-0) - $first, as: second, for: 3400ms}
  - {id: second-lags, at: 3600ms, hold: $second -> leader(orders-0), apis: [Fetch], for: 8s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
