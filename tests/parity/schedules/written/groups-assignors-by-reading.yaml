# Independent cases on one cluster, chosen by reading the assignors, share partitions and `TransactionStateManager`.
# Two internal topics get a second partition. Only the hashes of `rehashed`'s group and `open-t`'s ID would select it.
# Some topics are emptied regularly, so the records that a group misses show for how long it read nothing.
lab: v2
name: groups-assignors-by-reading
duration: 44s
cluster:
  brokers: 2
  controllers: 1
  config:
    auto.create.topics.enable: false
    log.cleaner.backoff.ms: 1000
    group.consumer.min.heartbeat.interval.ms: 1000
    group.consumer.heartbeat.interval.ms: 1000
    group.share.min.heartbeat.interval.ms: 1000
    group.share.heartbeat.interval.ms: 1000
    group.share.record.lock.duration.ms: 15000
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transactional.id.expiration.ms: 12000
    transaction.remove.expired.transaction.cleanup.interval.ms: 1000
  topics:
    __consumer_offsets: &internal {replicas: [[b1]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __transaction_state: *internal
    __share_group_state: *internal
    other: &single {replicas: [[b1]]}
    shared: &double {replicas: [[b1], [b1]]}
    uniform: *double
    sparse: {replicas: [[b1]], config: {cleanup.policy: compact, segment.ms: 2000, min.cleanable.dirty.ratio: 0.01}}
    rehashed: *single
    open: *single
    idle: *single
    stalled: {replicas: [[b2]]}
clients:
  shared-p0: &first {produce: shared, partition: 0, rate: 2/s, count: 30, starts: 18s}
  shared-p1: &second {<<: *first, partition: 1}
  shared-a: {consume: shared, share-group: one-share-member-joins-unequal-subscriptions}
  shared-b: {consume: shared, share-group: one-share-member-joins-unequal-subscriptions, starts: 9s}
  shared-c: {consume: other, share-group: one-share-member-joins-unequal-subscriptions}
  uniform-p0: {<<: *first, produce: uniform}
  uniform-p1: {<<: *second, produce: uniform}
  uniform-a: {consume: uniform, group: one-member-joins-unequal-subscriptions, config: &modern {auto.offset.reset: earliest, group.protocol: consumer}}
  uniform-b: {consume: uniform, group: one-member-joins-unequal-subscriptions, starts: 9s, config: *modern}
  uniform-c: {consume: other, group: one-member-joins-unequal-subscriptions, config: *modern}
  sparse-kept: {produce: sparse, rate: 2/s, count: 24, keys: [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x], poison: [6], starts: 2s}
  sparse-replaced: {produce: sparse, rate: 6/s, count: 96, keys: [z], starts: 2s}
  sparse: {consume: sparse, share-group: one-poison-record-between-compaction-gaps, starts: 22s}
  rehashed-p: {produce: rehashed, rate: 2/s, count: 60, starts: 4s}
  rehashed: {consume: rehashed, group: offsets-topic-gets-a-partition, commit: after, config: {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}}
  open-t: {produce: open, rate: 2/s, count: 60, starts: 4s, transactional-id: moved, transaction: 4s}
  open-p: {produce: open, rate: 2/s, count: 60, starts: 4s}
  open: {consume: open, group: transaction-log-gets-a-partition, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
  idle-p: {produce: idle, rate: 2/s, count: 20, starts: 28s}
  id-expires-after-a-slow-marker: {transact: idle, to: stalled, rate: 2/s, abort-every: 1000, config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}}
steps:
  - {id: earliest, at: 1s, config: {group: one-poison-record-between-compaction-gaps, set: {share.auto.offset.reset: earliest}}}
  - {id: hold-marker, at: 7s, hold: b1 -> b2, apis: [WriteMarkers], for: 16s}
  - {id: first-input, at: 9s, produce: {topic: idle, count: 2}}
  - {id: freeze-shared, at: 16s, pause: shared-b, for: 20s}
  - {id: freeze-uniform, at: 16s, pause: uniform-b, for: 20s}
  - {id: grow-offsets, at: 18s, add-partitions: {topic: __consumer_offsets, total: 2}}
  - {id: grow-transactions, at: 18s, add-partitions: {topic: __transaction_state, total: 2}}
  - {id: empty-shared-0, at: 35s, delete-records: {partition: shared-0}}
  - {id: empty-shared-1, at: 35s, delete-records: {partition: shared-1}}
  - {id: empty-uniform-0, at: 35s, delete-records: {partition: uniform-0}}
  - {id: empty-uniform-1, at: 35s, delete-records: {partition: uniform-1}}
  - {id: empty-idle, at: 30s, every: {period: 1s, count: 8}, delete-records: {partition: idle-0}}
  - {id: empty-open, at: 40s, delete-records: {partition: open-0}}
