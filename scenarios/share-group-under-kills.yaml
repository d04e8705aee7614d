lab: v2
name: share-group-under-kills
duration: 30s
lesson:
  teaches: A share group locks records instead of assigning partitions, and stores which records it has finished.
  predict: Three members share two partitions. A member, a leader and the share coordinator crash. Is a record skipped?
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config:
    min.insync.replicas: 2
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    group.share.auto.offset.reset: earliest
    group.share.delivery.count.limit: 3
  topics:
    jobs: {partitions: 2, replication-factor: 3}
clients:
  p1: {produce: jobs, rate: 20/s, poison: [30, 200]}
  w1: {consume: jobs, share-group: workers, work: 40ms, on-poison: release, commit: after}
  w2: {consume: jobs, share-group: workers, work: 40ms, on-poison: release, release: 30%, reject: 5%}
  w3: {consume: jobs, share-group: workers, work: 80ms, on-poison: release, release: 30%, lifetime: 6s}
steps:
  - {id: member-dies, at: 5s, kill: w2, for: 5s, note: Its records stay locked until their timeout}
  - {id: leader-dies, at: 12s, kill: leader(jobs-0), for: 4s}
  - {id: state-dies, at: 20s, kill: leader(__share_group_state-0), for: 4s}
expect:
  - {id: locked, always: share-locks-exclusive, optional: true}
  - {id: limited, always: share-delivery-limit, optional: true}
  - {id: finished-once, always: share-acknowledgements-kept, optional: true}
  - {id: none-skipped, finally: share-no-record-skipped, optional: true}
  - {id: all-work, eventually: consumed >= 450}
