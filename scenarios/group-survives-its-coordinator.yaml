lab: v2
name: group-survives-its-coordinator
duration: 40s
lesson:
  teaches: A group's offsets and members are stored in a replicated topic, so they survive the coordinator.
  predict: The group's coordinator crashes, and so does one of its members. Are any records skipped?
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config:
    min.insync.replicas: 2
    offsets.topic.num.partitions: 1
  topics:
    orders: {partitions: 4, replication-factor: 3}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
  w1: {consume: orders, group: g1, work: 10ms, commit: after, config: {auto.offset.reset: earliest, max.poll.records: 20}}
  w2: {consume: orders, group: g1, work: 10ms, commit: after, lifetime: 11s, config: {auto.offset.reset: earliest, max.poll.records: 20}}
  w3: {consume: orders, group: g1, work: 10ms, commit: after, starts: 4s, config: {auto.offset.reset: earliest, max.poll.records: 20}}
steps:
  - {id: offsets-die, at: 8s, kill: leader(__consumer_offsets-0), as: first, for: 5s, note: The coordinator of the group}
  - {id: again, at: 20s, kill: leader(__consumer_offsets-0), for: 5s}
  - {id: leader-dies, at: 29s, kill: leader(orders-0), for: 4s}
expect:
  - {id: one-owner, always: one-owner-per-generation, optional: true}
  - {id: offsets-kept, always: committed-offsets-kept, optional: true}
  - {id: all-work, eventually: consumed >= 700}
  - {id: none-skipped, finally: worked-at-least-once}
  - {id: durable, finally: no-lost-acks}
