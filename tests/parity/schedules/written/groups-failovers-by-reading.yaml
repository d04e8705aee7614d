# Independent cases on one cluster, chosen by reading what coordinators do in a failover and below the minimum ISR.
# b2 leads all internal partitions, and dies. Each partition 0 is then below its minimum ISR until it is reassigned, and
# the hash of a group's name or a transactional ID puts it there if the name says so. Some topics are emptied regularly,
# so the records that a group misses show for how long it read nothing.
lab: v2
name: groups-failovers-by-reading
duration: 40s
cluster:
  brokers: 3
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 5000
    group.consumer.min.heartbeat.interval.ms: 1000
    group.consumer.heartbeat.interval.ms: 1000
    group.consumer.min.session.timeout.ms: 10000
    group.consumer.session.timeout.ms: 10000
    group.share.min.heartbeat.interval.ms: 1000
    group.share.heartbeat.interval.ms: 1000
    offsets.topic.num.partitions: 2
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 2
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
  topics:
    __consumer_offsets: &internal {replicas: [[b2, b1, b3], [b2, b1, b3]], config: &compacted {cleanup.policy: compact, min.insync.replicas: 2}}
    __transaction_state: *internal
    __share_group_state: {replicas: [[b2, b1, b3]], config: *compacted}
    restarted: &single {replicas: [[b1]]}
    orphaned: *single
    shared: *single
    copied: *single
    copies: *single
    stalled: *single
    rebalanced: *single
    inherited: *single
    static: *single
    moved: {replicas: [[b2, b1]], config: {min.insync.replicas: 1}}
    abandoned: *single
clients:
  restarted-p: &steady {produce: restarted, rate: 2/s, count: 56, starts: 8s}
  restarted: {consume: restarted, group: classic-member-restarts-below-min-isr, commit: after, config: &classic {auto.offset.reset: earliest, session.timeout.ms: 10000, heartbeat.interval.ms: 1000}}
  orphaned-p: {<<: *steady, produce: orphaned}
  orphaned-a: {consume: orphaned, group: consumer-dies-below-min-isr, config: &modern {auto.offset.reset: earliest, group.protocol: consumer}}
  orphaned-b: {consume: orphaned, group: consumer-dies-below-min-isr, starts: 8s, config: *modern}
  shared-p: {<<: *steady, produce: shared}
  shared: {consume: shared, share-group: one-share-member-restarts-below-min-isr}
  copied-p: {<<: *steady, produce: copied}
  one-copier-commits-below-min-isr: {transact: copied, to: copies, config: {session.timeout.ms: 10000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}}
  stalled-t: {produce: stalled, rate: 1/s, count: 4, starts: 9s, transactional-id: one-stalled, transaction: 8s, config: {transaction.timeout.ms: 10000}}
  stalled-p: {<<: *steady, produce: stalled}
  stalled: {consume: stalled, group: one-transaction-times-out-below-min-isr, config: &committed {isolation.level: read_committed, auto.offset.reset: earliest}}
  rebalanced-p: {<<: *steady, produce: rebalanced}
  rebalanced-a: {consume: rebalanced, group: one-failover-in-a-rebalance, config: *classic}
  rebalanced-b: {consume: rebalanced, group: one-failover-in-a-rebalance, starts: 10s, config: *classic}
  inherited-p: {<<: *steady, produce: inherited}
  inherited-a: {consume: inherited, group: consumer-dies-before-a-failover, config: *modern}
  inherited-b: {consume: inherited, group: consumer-dies-before-a-failover, starts: 8s, config: *modern}
  static-p: {<<: *steady, produce: static}
  static: {consume: static, group: static-member-restarts-in-a-failover, config: {<<: *classic, group.instance.id: one}}
  moved-p: {<<: *steady, produce: moved}
  moved: {consume: moved, share-group: leader-and-share-coordinator-die, work: 700ms}
  abandoned-t: {produce: abandoned, rate: 1/s, starts: 8s, transactional-id: one-abandoned, transaction: 12s, config: {transaction.timeout.ms: 16000}}
  abandoned-p: {<<: *steady, produce: abandoned}
  abandoned: {consume: abandoned, group: abandoned-transaction-outlives-its-coordinator, config: *committed}
steps:
  - {id: shrink-offsets, at: 1s, reassign: {partition: __consumer_offsets-0, to: [b2, b1]}}
  - {id: shrink-transactions, at: 1s, reassign: {partition: __transaction_state-0, to: [b2, b1]}}
  - {id: crash-leader, at: 9s, kill: rebalanced-a, for: 30s}
  - {id: crash-owner, at: 11s, kill: inherited-a, for: 28s}
  - {id: abandon, at: 11s, kill: abandoned-t, for: 28s}
  - {id: abandon-stalled, at: 11s, kill: stalled-t, for: 28s}
  - {id: crash, at: 13s, kill: b2, for: 26s}
  - {id: crash-static, at: 14s, kill: static, for: 2s}
  - {id: crash-orphaned, at: 14s, kill: orphaned-a, for: 25s}
  - {id: restart, at: 22s, kill: restarted, for: 2s}
  - {id: restart-shared, at: 22s, kill: shared, for: 2s}
  - {id: repair-offsets, at: 30s, reassign: {partition: __consumer_offsets-0, to: [b1, b3]}}
  - {id: repair-transactions, at: 30s, reassign: {partition: __transaction_state-0, to: [b1, b3]}}
  - {id: empty-orphaned, at: 16s, every: &often {period: 1s, count: 21}, delete-records: {partition: orphaned-0}}
  - {id: empty-shared, at: 16s, every: *often, delete-records: {partition: shared-0}}
  - {id: empty-copied, at: 16s, every: *often, delete-records: {partition: copied-0}}
  - {id: empty-stalled, at: 16s, every: *often, delete-records: {partition: stalled-0}}
  - {id: empty-rebalanced, at: 16s, every: *often, delete-records: {partition: rebalanced-0}}
  - {id: empty-inherited, at: 16s, every: *often, delete-records: {partition: inherited-0}}
  - {id: empty-static, at: 16s, every: *often, delete-records: {partition: static-0}}
  - {id: empty-abandoned, at: 16s, every: *often, delete-records: {partition: abandoned-0}}
