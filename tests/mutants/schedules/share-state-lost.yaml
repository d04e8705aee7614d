# The share coordinator's followers receive nothing. It crashes together with the partition's leader.
lab: v2
name: share-state-lost
duration: 10s
cluster:
  brokers: 4
  controllers: 1
  profile: fast
  config:
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    group.share.auto.offset.reset: earliest
  topics: {jobs: {partitions: 1, replication-factor: 4}}
clients:
  w1: {consume: jobs, share-group: s1, work: 30ms, commit: after}
  p1: {produce: jobs, rate: 10/s}
steps:
  - {id: late, at: 3s, hold: leader(__share_group_state-0) -> followers(__share_group_state-0), apis: [Fetch], for: 1500ms}
  - {id: crash, at: 4s, kill: [leader(__share_group_state-0), leader(jobs-0)], for: 4s}
expect:
  - {id: share-acknowledgements-kept, always: share-acknowledgements-kept}
  - {id: share-no-record-skipped, finally: share-no-record-skipped}
