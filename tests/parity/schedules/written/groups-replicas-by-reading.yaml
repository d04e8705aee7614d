# Independent cases on one cluster, chosen by reading the code of fetchers, truncation, retention and the cleaner.
# b1 cannot fetch from b3 from 4 s on, and b3 crashes once. Late consumers show what each log has kept.
lab: v2
name: groups-replicas-by-reading
duration: 40s
cluster:
  brokers: 3
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    log.cleaner.backoff.ms: 1000
    log.initial.task.delay.ms: 1000
    log.retention.check.interval.ms: 1000
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    replica.fetch.max.bytes: 20000
    replica.lag.time.max.ms: 4000
  topics:
    throttled: {replicas: [[b1]], records: 400, record-size: 1KB, config: {leader.replication.throttled.replicas: "*"}}
    sized:
      replicas: [[b1]]
      config: {cleanup.policy: "compact,delete", internal.segment.bytes: 500, retention.bytes: 5000, min.cleanable.dirty.ratio: 0.01}
    merged:
      replicas: [[b1]]
      config: {cleanup.policy: "compact,delete", segment.ms: 2000, retention.ms: 12000, min.cleanable.dirty.ratio: 0.01}
    below-start: &unclean {replicas: [[b3, b1]], config: {unclean.leader.election.enable: true, retention.bytes: -1}}
    deleted-epoch: *unclean
    rejected: {replicas: [[b1]]}
    moved-back: {replicas: [[b2, b3]], config: {retention.bytes: -1}}
    own-retention: {replicas: [[b2, b3]], config: {internal.segment.bytes: 30000}}
    gaps:
      replicas: [[b2]]
      config: {cleanup.policy: compact, segment.ms: 2000, delete.retention.ms: 1000, min.cleanable.dirty.ratio: 0.01}
    recompressed: {replicas: [[b1]], config: {compression.type: zstd, internal.segment.bytes: 500, retention.bytes: 8000}}
clients:
  throttled-p: {produce: throttled, rate: 4/s, count: 100, size: 2KB}
  sized-p: {produce: sized, rate: 4/s, count: 100, keys: 200, size: 60B}
  sized: {consume: sized, starts: 30s, config: &earliest {auto.offset.reset: earliest}}
  merged-old: {produce: merged, rate: 2/s, count: 16, keys: 100000}
  merged-p: {produce: merged, rate: 2/s, count: 60, keys: [a]}
  merged: {consume: merged, starts: 32s, config: *earliest}
  below-start-p: {produce: below-start, rate: 4/s, count: 120, acks: 1, config: &plain {enable.idempotence: false}}
  below-start: {consume: below-start, config: *earliest}
  below-start-late: {consume: below-start, starts: 36s, config: *earliest}
  deleted-epoch-p: {produce: deleted-epoch, rate: 4/s, count: 120, acks: 1, config: *plain}
  deleted-epoch: {consume: deleted-epoch, config: *earliest}
  deleted-epoch-late: {consume: deleted-epoch, starts: 36s, config: *earliest}
  rejected-p: {produce: rejected, rate: 4/s, count: 100, size: 300B, config: {linger.ms: 1000}}
  rejected: {consume: rejected, starts: 30s, config: *earliest}
  moved-back-p: {produce: moved-back, rate: 2/s, count: 60}
  moved-back: {consume: moved-back, starts: 36s, config: *earliest}
  own-retention-p: {produce: own-retention, rate: 4/s, count: 40, size: 5KB}
  own-retention: {consume: own-retention, starts: 36s, config: *earliest}
  gaps-t: {produce: gaps, rate: 4/s, count: 80, keys: 100000, transactional-id: gaps, transaction: 3s, abort-every: 2}
  gaps-p: {produce: gaps, rate: 2/s, count: 50, keys: [a]}
  gaps: {consume: gaps, starts: 36s, config: *earliest}
  recompressed-p: {produce: recompressed, rate: 4/s, count: 120, size: 500B}
  recompressed: {consume: recompressed, starts: 35s, config: *earliest}
steps:
  - {id: limit, at: 1s, config: {broker: b1, set: {leader.replication.throttled.rate: 30000}}}
  - {id: keep-less, at: 2s, config: {broker: b3, set: {log.retention.bytes: 60000}}}
  - {id: copy, at: 3s, reassign: {partition: throttled-0, to: [b1, b2]}}
  - {id: lag, at: 4s, hold: b1 -> b3, apis: [Fetch], for: 16s}
  - {id: lower, at: 6s, config: {topic: rejected, set: {max.message.bytes: 800}}}
  - {id: trim-old-leader, at: 12s, delete-records: {partition: below-start-0, before: 36}, optional: true}
  - {id: lower-more, at: 12s, config: {topic: rejected, set: {max.message.bytes: 200}}}
  - {id: crash, at: 14s, kill: b3, for: 9s}
  - {id: raise, at: 18s, config: {topic: rejected, set: {max.message.bytes: null}}}
  - {id: away, at: 19s, reassign: {partition: moved-back-0, to: [b2]}}
  - {id: trim-away, at: 21s, delete-records: {partition: moved-back-0, before: 34}}
  - {id: back, at: 23s, reassign: {partition: moved-back-0, to: [b3]}}
  - {id: trim-new-leader, at: 22s, delete-records: {partition: deleted-epoch-0, before: 30}, optional: true}
  - {id: copy-gaps, at: 27s, reassign: {partition: gaps-0, to: [b1]}}
  - {id: hand-over, at: 34s, reassign: {partition: own-retention-0, to: [b3]}}
  - {id: return-1, at: 34s, reassign: {partition: below-start-0, to: [b3]}}
  - {id: return-2, at: 34s, reassign: {partition: deleted-epoch-0, to: [b3]}}
  # b3 cannot follow, because it has truncated to an offset within one of the leader's batches.
  - {id: give-up, at: 39s, reassign: {partition: deleted-epoch-0, to: [b1]}}
