# Independent cases on one cluster, chosen by reading what coordinators do when their topics are deleted.
# The other topics are emptied at 40 s, so the records that a group misses show whether it had resumed.
lab: v2
name: groups-deleted-logs-by-reading
duration: 42s
cluster:
  brokers: 1
  controllers: 1
  config:
    auto.create.topics.enable: false
    group.consumer.min.heartbeat.interval.ms: 1000
    group.consumer.heartbeat.interval.ms: 1000
    group.share.min.heartbeat.interval.ms: 1000
    group.share.heartbeat.interval.ms: 1000
    group.share.record.lock.duration.ms: 15000
    offsets.topic.num.partitions: 1
    offsets.topic.replication.factor: 1
    share.coordinator.state.topic.num.partitions: 1
    share.coordinator.state.topic.replication.factor: 1
    share.coordinator.state.topic.min.isr: 1
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 1
    transaction.state.log.min.isr: 1
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
  topics:
    __consumer_offsets: &internal {replicas: [[b1]], config: {cleanup.policy: compact}}
    __transaction_state: *internal
    __share_group_state: *internal
    classic: &single {replicas: [[b1]]}
    modern: *single
    shared: *single
    open: *single
    input: *single
    output: *single
clients:
  classic-p: &steady {produce: classic, rate: 2/s, count: 56, starts: 6s}
  classic: {consume: classic, group: classic-group-loses-its-topic, commit: after, config: &session {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}}
  modern-p: {<<: *steady, produce: modern}
  modern: {consume: modern, group: consumer-group-loses-its-topic, commit: after, config: {auto.offset.reset: earliest, group.protocol: consumer}}
  shared-p: {<<: *steady, produce: shared}
  shared: {consume: shared, share-group: share-group-loses-both-topics}
  open-t: {<<: *steady, produce: open, transactional-id: open, transaction: 8s, config: {transaction.timeout.ms: 12000}}
  open-p: {<<: *steady, produce: open}
  open: {consume: open, group: open-transaction-loses-its-log, starts: 22s, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
  input-p: {<<: *steady, produce: input}
  copier-loses-both-topics: {transact: input, to: output, rate: 4/s, abort-every: 1000, config: {<<: *session, transaction.timeout.ms: 10000}}
steps:
  - {id: delete-offsets, at: 18s, delete-topic: __consumer_offsets}
  - {id: delete-transactions, at: 18s, delete-topic: __transaction_state}
  - {id: delete-shares, at: 18s, delete-topic: __share_group_state}
  - {id: empty-classic, at: 40s, delete-records: {partition: classic-0}}
  - {id: empty-modern, at: 40s, delete-records: {partition: modern-0}}
  - {id: empty-shared, at: 40s, delete-records: {partition: shared-0}}
  - {id: empty-open, at: 40s, delete-records: {partition: open-0}}
  - {id: empty-input, at: 40s, delete-records: {partition: input-0}}
