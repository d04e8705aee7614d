# Members of a KIP-848 group join and leave. One is removed while its commit is held back, and then the commit arrives.
lab: v2
name: members-come-and-go
duration: 10s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, min.insync.replicas: 2, group.consumer.session.timeout.ms: 2000}
  topics: {orders: {partitions: 4, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 10/s}
  w1: {consume: orders, group: g1, commit: after, config: {group.protocol: consumer}}
  w2: {consume: orders, group: g1, commit: after, starts: 2s, config: {group.protocol: consumer}}
steps:
  - {id: held, at: 4s, hold: w1 -> brokers, apis: [OffsetCommit], for: 4s}
expect:
  - {id: one-owner-at-a-time, always: one-owner-at-a-time}
  - {id: every-partition-assigned, always: every-partition-assigned}
  - {id: commits-fenced-by-member-epoch, always: commits-fenced-by-member-epoch}
