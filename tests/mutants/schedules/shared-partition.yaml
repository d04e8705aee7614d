# Slow members of a share group read one partition. One keeps restarting, and one freezes while it holds locks.
lab: v2
name: shared-partition
duration: 10s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config:
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    group.share.auto.offset.reset: earliest
    group.share.delivery.count.limit: 2
  topics: {jobs: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: jobs, rate: 10/s, poison: [5]}
  w1: {consume: jobs, share-group: s1, work: 200ms, on-poison: release}
  w2: {consume: jobs, share-group: s1, work: 200ms, on-poison: release, lifetime: 1500ms}
  w3: {consume: jobs, share-group: s1, work: 400ms, on-poison: release}
steps:
  - {id: freeze, at: 3s, pause: w3, for: 5s}
expect:
  - {id: share-locks-exclusive, always: share-locks-exclusive}
  - {id: share-delivery-limit, always: share-delivery-limit}
  - {id: share-no-record-skipped, finally: share-no-record-skipped}
