# Independent cases on one cluster, chosen by reading the code of followers, compaction and replica moves.
# b1 cannot fetch from b3 from 4 s on, and b3 is paused from 12 s to 25 s. Late consumers show what each log has kept.
lab: v2
name: groups-followers-by-reading
duration: 38s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    log.cleaner.backoff.ms: 1000
    log.dirs: /disk1,/disk2
    log.initial.task.delay.ms: 1000
    log.retention.check.interval.ms: 1000
    offsets.topic.num.partitions: 1
    replica.lag.time.max.ms: 4000
    replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
    transaction.state.log.num.partitions: 1
  topics:
    __consumer_offsets: &internal {replicas: [[b2]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __transaction_state: *internal
    missed-tombstone: &lagging
      replicas: [[b2, b3]]
      config: &compacted {cleanup.policy: compact, segment.ms: 1000, delete.retention.ms: 1000, min.cleanable.dirty.ratio: 0.01}
    missed-marker: *lagging
    moved: {replicas: [[b2]], config: {cleanup.policy: "compact,delete", segment.ms: 3000, min.cleanable.dirty.ratio: 0.01}}
    nearby: &unclean {replicas: [[b3, b1]], config: {unclean.leader.election.enable: true}}
    late-retry: {replicas: [[b2]], config: {message.timestamp.before.max.ms: 4000}}
    mixed-ages: {replicas: [[b2]], config: {cleanup.policy: compact, segment.ms: 2000, min.compaction.lag.ms: 10000, min.cleanable.dirty.ratio: 0.01}}
    overtaken: {replicas: [[b2, b3]]}
    lost-marker: *unclean
    compacted-away:
      replicas: [[b3, b1]]
      config: {unclean.leader.election.enable: true, cleanup.policy: compact, segment.ms: 1000, min.cleanable.dirty.ratio: 0.01}
    no-latest: {replicas: [[b3, b1]], config: {min.insync.replicas: 2}}
clients:
  missed-tombstone-old: {produce: missed-tombstone, rate: 2/s, count: 12, keys: &keys [a, b, c, d, e, f, g, h, i, j, k, l]}
  missed-tombstone-t: {produce: missed-tombstone, rate: 3/s, count: 12, keys: *keys, tombstones: 100%, starts: 11s}
  missed-tombstone-p: {produce: missed-tombstone, rate: 2/s, count: 56, keys: [z]}
  missed-tombstone: {consume: missed-tombstone, starts: 33s, config: &earliest {auto.offset.reset: earliest}}
  missed-marker-t: {produce: missed-marker, rate: 2/s, count: 28, keys: 100000, transactional-id: missed-marker, transaction: 14s, abort-every: 1}
  missed-marker-p: {produce: missed-marker, rate: 2/s, count: 56, keys: 100000}
  missed-marker: {consume: missed-marker, starts: 33s, config: &committed {auto.offset.reset: earliest, isolation.level: read_committed}}
  moved-p: {produce: moved, rate: 4/s, count: 100, keys: 40, size: 2KB}
  moved: {consume: moved, starts: 34s, config: *earliest}
  nearby-p: {produce: nearby, rate: 4/s, count: 120, acks: 1, config: &plain {enable.idempotence: false, request.timeout.ms: 4000}}
  nearby: {consume: nearby, config: {auto.offset.reset: earliest, client.rack: a, request.timeout.ms: 4000}}
  late-retry-p: {produce: late-retry, rate: 4/s, count: 100, config: {request.timeout.ms: 6000}}
  late-retry: {consume: late-retry, config: *earliest}
  mixed-ages-old: {produce: mixed-ages, rate: 2/s, count: 60, keys: [a], timestamp: -1h}
  mixed-ages-p: {produce: mixed-ages, rate: 2/s, count: 30, keys: [b], starts: 10s}
  mixed-ages: {consume: mixed-ages, starts: 30s, config: *earliest}
  overtaken-t: {produce: overtaken, rate: 2/s, count: 40, transactional-id: overtaken, transaction: 22s, abort-every: 1}
  overtaken-p: {produce: overtaken, rate: 2/s, count: 60}
  overtaken: {consume: overtaken, starts: 33s, config: *committed}
  lost-marker-t:
    {produce: lost-marker, rate: 4/s, count: 120, transactional-id: lost-marker, transaction: 5s, config: {request.timeout.ms: 4000}}
  lost-marker: {consume: lost-marker, starts: 33s, config: *committed}
  compacted-away-p: {produce: compacted-away, rate: 4/s, count: 120, keys: 20, acks: 1, config: *plain}
  compacted-away: {consume: compacted-away, starts: 33s, config: *earliest}
  no-latest-p: {produce: no-latest, rate: 4/s, count: 140, acks: 1, config: *plain}
  no-latest: {consume: no-latest, starts: 19s, config: {auto.offset.reset: latest, request.timeout.ms: 4000}}
steps:
  - {id: slow-moves, at: 1s, config: {broker: b2, set: {replica.alter.log.dirs.io.max.bytes.per.second: 12000}}}
  - {id: lag, at: 4s, hold: b1 -> b3, apis: [Fetch], for: 16s}
  - {id: no-response, at: 6s, hold: b2 -> late-retry-p, apis: [Produce], for: 10s}
  - {id: move-1, at: 8s, move-replica: {partition: moved-0, to: /disk1}, optional: true}
  - {id: freeze, at: 12s, pause: b3, for: 13s}
  - {id: move-2, at: 14s, move-replica: {partition: moved-0, to: /disk2}}
  - {id: trim-moved, at: 16s, delete-records: {partition: moved-0, before: 20}, optional: true}
  - {id: trim-overtaken, at: 20s, delete-records: {partition: overtaken-0, before: 56}, optional: true}
  - {id: hand-over-1, at: 29s, reassign: {partition: missed-tombstone-0, to: [b3]}}
  - {id: hand-over-2, at: 29s, reassign: {partition: missed-marker-0, to: [b3]}}
  - {id: hand-over-3, at: 29s, reassign: {partition: overtaken-0, to: [b3]}}
  - {id: hand-over-4, at: 29s, reassign: {partition: compacted-away-0, to: [b3]}}
