# Independent cases on one cluster, chosen by reading the code of migrations, assignors, fencing and quotas.
# Some topics are emptied every second, so the records that a group misses show for how long it read nothing.
lab: v2
name: groups-handovers-by-reading
duration: 52s
cluster:
  brokers: 2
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
    group.share.min.session.timeout.ms: 10000
    group.share.session.timeout.ms: 10000
    group.share.record.lock.duration.ms: 15000
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
  topics:
    __consumer_offsets: &internal {replicas: [[b1]], config: &compacted {cleanup.policy: compact, min.insync.replicas: 1}}
    __transaction_state: *internal
    __share_group_state: {replicas: [[b2, b1]], config: *compacted}
    mixed: &single {replicas: [[b1]]}
    downgraded: *single
    static: *single
    late: *single
    throttled: *single
    limited: *single
    fenced: *single
    switched: *single
    wide: {replicas: [[b1], [b1]]}
    narrow: *single
    paused: *single
clients:
  mixed-p: &steady {produce: mixed, rate: 2/s, count: 44, starts: 8s}
  mixed-a: {consume: mixed, group: classic-member-of-a-mixed-group-dies, commit: after, config: &classic {auto.offset.reset: earliest, session.timeout.ms: 7000, heartbeat.interval.ms: 1000}}
  mixed-b: {consume: mixed, group: classic-member-of-a-mixed-group-dies, commit: after, starts: 9s, config: &modern {auto.offset.reset: earliest, group.protocol: consumer}}
  downgraded-p: {<<: *steady, produce: downgraded}
  downgraded-a: {consume: downgraded, group: group-is-downgraded-during-a-pause, config: *modern}
  downgraded-b: {consume: downgraded, group: group-is-downgraded-during-a-pause, starts: 7s, config: *classic}
  static-p: {<<: *steady, produce: static}
  static: {consume: static, group: static-member-returns-before-its-session-ends, commit: after, config: {<<: *modern, group.instance.id: one}}
  late-p: {<<: *steady, produce: late}
  late-a: {consume: late, group: member-misses-a-cooperative-rebalance, config: &cooperative {<<: *classic, session.timeout.ms: 30000, max.poll.interval.ms: 8000, partition.assignment.strategy: cooperative-sticky}}
  late-b: {consume: late, group: member-misses-a-cooperative-rebalance, starts: 14s, config: *cooperative}
  throttled-p: {produce: throttled, rate: 2/s, count: 40, size: 2KB, starts: 6s, transactional-id: throttled, transaction: 3s, config: {transaction.timeout.ms: 6000}}
  throttled: {consume: throttled, group: quota-delays-a-transaction, config: &committed {isolation.level: read_committed, auto.offset.reset: earliest}}
  limited-p: {produce: limited, rate: 4/s, count: 80, size: 1KB, starts: 6s}
  limited: {consume: limited, group: consumer-falls-behind-its-quota, config: *classic}
  fenced-a: {produce: fenced, rate: 2/s, count: 40, starts: 6s, transactional-id: fenced, transaction: 6s}
  fenced-b: {produce: fenced, rate: 2/s, count: 20, starts: 16s, transactional-id: fenced, transaction: 6s}
  fenced: {consume: fenced, group: two-producers-have-one-transactional-id, config: *committed}
  switched-p: {produce: switched, rate: 2/s, count: 40, starts: 6s, transactional-id: switched, transaction: 10s, abort-every: 1}
  switched: {consume: switched, share-group: isolation-level-changes-in-a-transaction}
  wide-p: {produce: wide, rate: 2/s, count: 40, starts: 8s}
  wide-a: {consume: wide, share-group: members-subscribe-to-different-topics}
  wide-b: {consume: wide, share-group: members-subscribe-to-different-topics}
  wide-c: {consume: narrow, share-group: members-subscribe-to-different-topics}
  paused-p: {produce: paused, rate: 2/s, count: 40, starts: 28s}
  paused-a: {consume: paused, share-group: share-coordinator-is-replaced-while-paused}
  paused-b: {consume: paused, share-group: share-coordinator-is-replaced-while-paused}
steps:
  - {id: limit-writes, at: 2s, quota: {client: throttled-p, producer-byte-rate: 1KB/s}}
  - {id: limit-reads, at: 2s, quota: {client: limited, consumer-byte-rate: 2KB/s}}
  - {id: switch, at: 11s, config: {group: isolation-level-changes-in-a-transaction, set: {share.isolation.level: read_committed}}}
  - {id: freeze-owner, at: 12s, pause: downgraded-a, for: 15s}
  - {id: freeze-member, at: 12s, pause: late-a, for: 15s}
  - {id: crash-static, at: 13s, kill: static, for: 2s}
  - {id: crash-wide, at: 13s, kill: wide-a, for: 16s}
  - {id: crash-classic, at: 15s, kill: mixed-a, for: 14s}
  - {id: empty-mixed, at: 13s, every: &often {period: 1s, count: 16}, delete-records: {partition: mixed-0}}
  - {id: empty-downgraded, at: 13s, every: *often, delete-records: {partition: downgraded-0}}
  - {id: empty-static, at: 13s, every: *often, delete-records: {partition: static-0}}
  - {id: empty-late, at: 13s, every: *often, delete-records: {partition: late-0}}
  - {id: empty-wide-0, at: 13s, every: *often, delete-records: {partition: wide-0}}
  - {id: empty-wide-1, at: 13s, every: *often, delete-records: {partition: wide-1}}
  - {id: empty-limited, at: 27s, delete-records: {partition: limited-0}}
  - {id: freeze-coordinator, at: 32s, pause: b2, for: 19s}
