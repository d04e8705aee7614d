lab: v2
name: follower-misses-tombstone
description: A follower is away until a tombstone has expired. When it leads, the deleted key has its old value again.
duration: 60s
cluster:
  brokers: 2
  controllers: 1
  config: {log.cleaner.backoff.ms: 500}
  topics:
    orders:
      replicas: [[b1, b2]]
      config: {cleanup.policy: compact, delete.retention.ms: 500, segment.ms: 1000, min.cleanable.dirty.ratio: "0.01"}
clients:
  writer: {produce: orders, keys: [tea], count: 1}
  deleter: {produce: orders, keys: [tea], values: [null], count: 1, joins-later: true}
  other: {produce: orders, keys: [milk], rate: 1/s}
steps:
  - {id: away, at: 5s, stop: b2, for: 20s}
  - {id: delete, after: away + 3s, start: deleter}
  - {id: hand-over, after: away.end, when: isr(orders-0).size == 2, reassign: {partition: orders-0, to: [b2]}}
expect:
  - {id: stays-deleted, finally: compaction-keeps-the-latest, verdict: violated}
