# A worker is cut off while it commits; its group rebalances without it, and then its commit arrives.
lab: v1
name: lost-worker
duration: 16s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, min.insync.replicas: 2}
  topics: {orders: {partitions: 2, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 40/s, acks: all}
  w1: {consume: orders, group: g1, work: 20ms, commit: after, config: {max.poll.records: 2, session.timeout.ms: 2000, heartbeat.interval.ms: 500}}
  w2: {consume: orders, group: g1, work: 20ms, commit: after, config: {max.poll.records: 2, session.timeout.ms: 2000, heartbeat.interval.ms: 500}}
steps:
  - {id: cut, at: 6s, isolate: w1, for: 5s}
expect:
  - {id: commits-fenced-by-generation, always: commits-fenced-by-generation}
  - {id: committed-offsets-kept, always: committed-offsets-kept}
  - {id: one-owner-per-generation, always: one-owner-per-generation}
