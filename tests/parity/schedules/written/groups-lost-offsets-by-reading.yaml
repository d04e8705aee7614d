# Independent cases on one cluster, chosen by reading what a group coordinator does when its log has lost records.
# b1 cannot follow b2 from 9 s on, and is elected uncleanly after b2 is killed. The topics are emptied at 46 s, so the
# records that a group misses show whether it had resumed.
lab: v2
name: groups-lost-offsets-by-reading
duration: 52s
cluster:
  brokers: 2
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    replica.lag.time.max.ms: 2000
    group.consumer.min.heartbeat.interval.ms: 1000
    group.consumer.heartbeat.interval.ms: 1000
    group.consumer.min.session.timeout.ms: 10000
    group.consumer.session.timeout.ms: 10000
    group.share.min.heartbeat.interval.ms: 1000
    group.share.heartbeat.interval.ms: 1000
    group.share.min.session.timeout.ms: 10000
    group.share.session.timeout.ms: 10000
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
  topics:
    __consumer_offsets: {replicas: [[b2, b1]], config: {cleanup.policy: compact, min.insync.replicas: 1, unclean.leader.election.enable: true}}
    __transaction_state: &internal {replicas: [[b1]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __share_group_state: *internal
    classic: &single {replicas: [[b1]]}
    modern: *single
    behind: *single
    lost: *single
    input: *single
    output: *single
clients:
  classic-p: &steady {produce: classic, rate: 2/s, count: 76, starts: 4s}
  classic-a: &classic {consume: classic, group: generation-is-lost, commit: after, config: &session {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}}
  classic-b: {<<: *classic, starts: 16s}
  modern-p: {<<: *steady, produce: modern}
  modern-a: &modern {consume: modern, group: member-epoch-is-lost, commit: after, config: {auto.offset.reset: earliest, group.protocol: consumer}}
  modern-b: {<<: *modern, starts: 16s}
  behind-p: {<<: *steady, produce: behind, count: 68, starts: 8s}
  behind-a: {consume: behind, share-group: share-member-epoch-is-lost}
  behind-b: {consume: behind, share-group: share-member-epoch-is-lost, starts: 16s}
  lost-p: {<<: *steady, produce: lost, count: 42, starts: 21s}
  lost: {consume: lost, share-group: share-group-is-lost-but-not-its-state, starts: 15s}
  input-p: {<<: *steady, produce: input}
  transactional-offsets-are-lost: {transact: input, to: output, rate: 4/s, abort-every: 1000, config: {<<: *session, transaction.timeout.ms: 10000}}
steps:
  - {id: lag, at: 9s, hold: b2 -> b1, apis: [Fetch], for: 20s}
  - {id: crash, at: 25s, kill: b2, for: 23s}
  - {id: crash-member, at: 32s, kill: lost, for: 4s}
  - {id: empty-classic, at: 46s, delete-records: {partition: classic-0}}
  - {id: empty-modern, at: 46s, delete-records: {partition: modern-0}}
  - {id: empty-behind, at: 46s, delete-records: {partition: behind-0}}
  - {id: empty-lost, at: 46s, delete-records: {partition: lost-0}}
  - {id: empty-input, at: 46s, delete-records: {partition: input-0}}
