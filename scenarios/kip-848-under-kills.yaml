lab: v2
name: kip-848-under-kills
duration: 30s
lesson:
  teaches: With KIP-848 the coordinator assigns partitions, and moves one only after its owner has released it.
  predict: Members come and go while the coordinator crashes. Can two members own a partition at the same time?
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config: {min.insync.replicas: 2, offsets.topic.num.partitions: 1}
  topics:
    orders: {partitions: 6, replication-factor: 3}
clients:
  p1: {produce: orders, rate: 20/s}
  w1: {consume: orders, group: g1, work: 10ms, commit: after, config: {group.protocol: consumer, auto.offset.reset: earliest}}
  w2: {consume: orders, group: g1, work: 10ms, commit: after, lifetime: 7s, config: {group.protocol: consumer, auto.offset.reset: earliest}}
  w3: {consume: orders, group: g1, work: 10ms, starts: 3s, config: {group.protocol: consumer, auto.offset.reset: earliest, group.instance.id: w3}}
steps:
  - {id: coordinator-dies, at: 7s, kill: coordinator(group:g1), for: 4s}
  - {id: member-freezes, at: 14s, pause: w1, for: 6s, note: Its session expires meanwhile}
  - {id: more-partitions, at: 22s, add-partitions: {topic: orders, total: 8}}
expect:
  - {id: one-owner, always: one-owner-at-a-time, optional: true}
  - {id: all-assigned, always: every-partition-assigned, optional: true}
  - {id: epochs-rise, always: member-epochs-never-go-back, optional: true}
  - {id: zombies-fenced, always: commits-fenced-by-member-epoch, optional: true}
  - {id: all-work, eventually: consumed >= 500}
  - {id: none-skipped, finally: worked-at-least-once}
