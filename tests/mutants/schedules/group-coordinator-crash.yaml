# Two overloaded workers share a topic. One crashes, and then so does the coordinator, whose followers lag.
lab: v1
name: group-coordinator-crash
duration: 16s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, min.insync.replicas: 2}
  topics: {orders: {partitions: 2, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 40/s, acks: all}
  w1: {consume: orders, group: g1, work: 50ms, commit: after, lifetime: 6s, config: {max.poll.records: 2}}
  w2: {consume: orders, group: g1, work: 50ms, commit: after, config: {max.poll.records: 2}}
steps:
  - {id: late, at: 5s, slow: followers(__consumer_offsets-0) -> leader(__consumer_offsets-0), apis: [Fetch], latency: 2s, for: 3s}
  - {id: crash, at: 6500ms, kill: leader(__consumer_offsets-0), for: 4s, note: One worker has just died}
expect:
  - {id: committed-offsets-kept, always: committed-offsets-kept}
  - {id: one-owner-per-generation, always: one-owner-per-generation}
  - {id: no-lost-acks, finally: no-lost-acks}
