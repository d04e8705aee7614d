lab: v1
name: compaction
duration: 20s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {log.cleaner.backoff.ms: 200}
  topics:
    prices:
      partitions: 1
      replication-factor: 3
      config:
        cleanup.policy: compact
        min.insync.replicas: 2
        segment.bytes: 1024
        min.cleanable.dirty.ratio: "0.1"
        delete.retention.ms: 6000
clients:
  p1: {produce: prices, rate: 20/s, keys: 24, tombstones: 15%, config: {enable.idempotence: true}}
  p2: {produce: prices, rate: 20/s, keys: 24, tombstones: 15%, config: {enable.idempotence: true}}
  r1: {consume: prices}
  r2: {consume: prices, starts: 8s}
  r3: {consume: prices, starts: 16s}
steps:
  - {id: lag, at: 4s, slow: followers(prices-0) -> leader(prices-0), apis: [Fetch], latency: 700ms, for: 3s}
  - {id: warm, at: 9s, note: Enough was overwritten}
  - {id: crash, after: warm, when: leader(prices-0) in compacting(prices-0), kill: leader(prices-0), for: 3s}
  - {id: dark, at: 15s, power-off: one(followers(prices-0)), for: 2s}
expect:
  - {id: compaction-keeps-the-latest, finally: compaction-keeps-the-latest}
  - {id: no-lost-acks, finally: no-lost-acks}
  - {id: replicas-identical-below-high-watermark, finally: replicas-identical-below-high-watermark}
  - {id: compacted, sometimes: compactions(prices-0) >= 20}
