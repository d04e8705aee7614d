# Independent cases on one cluster, chosen by reading what coordinators do when their log has lost records.
# Unclean elections are enabled for the cluster. b1 cannot follow b2 from 11 s on, and b2 is down from 26 s to 56 s.
# One topic is emptied before b2 returns, so the records that its copier misses show that it had no coordinator.
lab: v2
name: groups-lost-state-by-reading
duration: 60s
cluster:
  brokers: 2
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    request.timeout.ms: 6000
    replica.lag.time.max.ms: 3000
    unclean.leader.election.enable: true
    group.share.min.heartbeat.interval.ms: 1000
    group.share.heartbeat.interval.ms: 1000
    group.share.min.session.timeout.ms: 10000
    group.share.session.timeout.ms: 10000
    group.share.record.lock.duration.ms: 15000
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 2
    transaction.state.log.min.isr: 1
  topics:
    __consumer_offsets: {replicas: [[b1]], config: &compacted {cleanup.policy: compact, min.insync.replicas: 1}}
    __share_group_state: {replicas: [[b2, b1]], config: *compacted}
    input: &single {replicas: [[b1]]}
    output: *single
    unread: *single
    unwritten: *single
    older: *single
clients:
  writes-the-log: {produce: output, rate: 2/s, count: 32, transactional-id: first, transaction: 1s}
  input-p: {produce: input, rate: 2/s, count: 24, starts: 34s}
  transaction-log-has-no-clean-successor: {transact: input, to: output, rate: 2/s, starts: 32s, config: {request.timeout.ms: 4000, session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}}
  unread-p: {produce: unread, rate: 2/s, count: 30, starts: 43s}
  unread: {consume: unread, share-group: leader-reads-lost-share-state, starts: 18s}
  unwritten-p: {produce: unwritten, rate: 2/s, count: 30, starts: 36s}
  unwritten: {consume: unwritten, share-group: leader-writes-lost-share-state, starts: 18s}
  older-p: {produce: older, rate: 2/s, count: 36, starts: 6s}
  older: {consume: older, share-group: share-state-returns-to-an-older-one}
steps:
  - {id: place, at: 7s, reassign: {partition: __transaction_state-0, to: [b2, b1]}}
  - {id: prefer, at: 9s, elect: {preferred: __transaction_state-0}, optional: true}
  - {id: lag, at: 11s, hold: b2 -> b1, apis: [Fetch], for: 22s}
  - {id: crash, at: 26s, kill: b2, for: 30s}
  - {id: crash-unread, at: 34s, kill: unread, for: 2s}
  - {id: crash-older, at: 34s, kill: older, for: 2s}
  - {id: empty-input, at: 55s, delete-records: {partition: input-0}}
