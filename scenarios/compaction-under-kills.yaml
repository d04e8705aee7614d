lab: v2
name: compaction-under-kills
duration: 40s
lesson:
  teaches: Compaction keeps the latest value of every key on every replica, even when brokers crash during it.
  predict: Leaders crash during compaction, and a follower loses power. Does any key lose its latest value?
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config: {log.cleaner.backoff.ms: 200, log.retention.check.interval.ms: 500}
  topics:
    prices:
      partitions: 1
      replication-factor: 3
      config:
        cleanup.policy: compact
        min.insync.replicas: 2
        segment.bytes: 1024
        min.cleanable.dirty.ratio: "0.1"
        delete.retention.ms: 20000
clients:
  p1: {produce: prices, rate: 10/s, acks: all, keys: 64, tombstones: 30%}
  p2: {produce: prices, rate: 10/s, acks: all, keys: 64, tombstones: 30%}
  r1: {consume: prices, config: {auto.offset.reset: earliest}}
  r2: {consume: prices, starts: 12s, config: {auto.offset.reset: earliest}}
  r3: {consume: prices, starts: 22s, config: {auto.offset.reset: earliest}}
steps:
  - {id: warm, at: 6s, note: Many keys have been overwritten}
  - id: leader-dies
    after: warm
    when: leader(prices-0) in compacting(prices-0)
    kill: leader(prices-0)
    for: 4s
    note: During a compaction
  - {id: dark, at: 11500ms, power-off: one(followers(prices-0)), for: 4s, note: Its unsynced data is lost}
  - {id: compacting, after: dark + 5s, when: leader(prices-0) in compacting(prices-0)}
  - {id: next-dies, after: compacting + 4ms, kill: leader(prices-0), for: 4s, note: Later in a compaction}
  - {id: away, at: 24s, kill: one(followers(prices-0)), for: 15500ms, note: It misses the records that are compacted meanwhile}
expect:
  - {id: latest, finally: compaction-keeps-the-latest}
  - {id: durable, finally: no-lost-acks}
  - {id: once, finally: no-duplicates}
  - {id: same-replicas, finally: replicas-identical-below-high-watermark}
  - {id: compacted, sometimes: compactions(prices-0) >= 30}
variants:
  delete:  # without compaction, the leaders crash at fixed times
    patch:
      cluster: {topics: {prices: {config: {cleanup.policy: delete, retention.ms: 3000}}}}
      steps: {leader-dies: {when: null, note: null}, compacting: {when: null, note: The second crash is due}}
    verdicts: {latest: violated, compacted: any}
  compact-and-delete:
    patch: {cluster: {topics: {prices: {config: {cleanup.policy: "compact,delete", retention.ms: 3000}}}}}
    verdicts: {latest: violated, compacted: any}
  brief-tombstones:  # a replica that is down for longer misses the tombstone and keeps the old value
    patch: {cluster: {topics: {prices: {config: {delete.retention.ms: 100}}}}}
    verdicts: {latest: violated}
