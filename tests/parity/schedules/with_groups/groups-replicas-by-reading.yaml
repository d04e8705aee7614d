# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 3.6
scenario:
  lab: v2
  name: groups-replicas-by-reading
  duration: 40s
  cluster:
    brokers: 3
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, log.cleaner.backoff.ms: 1000,
      log.initial.task.delay.ms: 1000, log.retention.check.interval.ms: 1000, offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1,
      replica.fetch.max.bytes: 20000, replica.lag.time.max.ms: 4000}
    topics:
      throttled:
        replicas:
        - [b1]
        records: 400
        record-size: 1KB
        config: {leader.replication.throttled.replicas: '*'}
      sized:
        replicas:
        - [b1]
        config: {cleanup.policy: 'compact,delete', internal.segment.bytes: 500, retention.bytes: 5000, min.cleanable.dirty.ratio: '0.01'}
      merged:
        replicas:
        - [b1]
        config: {cleanup.policy: 'compact,delete', segment.ms: 2000, retention.ms: 12000, min.cleanable.dirty.ratio: '0.01'}
      below-start: &id001
        replicas:
        - [b3, b1]
        config: {unclean.leader.election.enable: true, retention.bytes: -1}
      deleted-epoch: *id001
      rejected:
        replicas:
        - [b1]
      moved-back:
        replicas:
        - [b2, b3]
        config: {retention.bytes: -1}
      own-retention:
        replicas:
        - [b2, b3]
        config: {internal.segment.bytes: 30000}
      gaps:
        replicas:
        - [b2]
        config: {cleanup.policy: compact, segment.ms: 2000, delete.retention.ms: 1000, min.cleanable.dirty.ratio: '0.01'}
      recompressed:
        replicas:
        - [b1]
        config: {compression.type: zstd, internal.segment.bytes: 500, retention.bytes: 8000}
  clients:
    throttled-p: {produce: throttled, rate: 4/s, count: 100, size: 2KB}
    sized-p: {produce: sized, rate: 4/s, count: 100, keys: 200, size: 60B}
    sized:
      consume: sized
      starts: 30s
      config: &id002 {auto.offset.reset: earliest}
    merged-old: {produce: merged, rate: 2/s, count: 16, keys: 100000}
    merged-p:
      produce: merged
      rate: 2/s
      count: 60
      keys: [a]
    merged:
      consume: merged
      starts: 32s
      config: *id002
    below-start-p:
      produce: below-start
      rate: 4/s
      count: 120
      acks: 1
      config: &id003 {enable.idempotence: false}
    below-start:
      consume: below-start
      config: *id002
    below-start-late:
      consume: below-start
      starts: 36s
      config: *id002
    deleted-epoch-p:
      produce: deleted-epoch
      rate: 4/s
      count: 120
      acks: 1
      config: *id003
    deleted-epoch:
      consume: deleted-epoch
      config: *id002
    deleted-epoch-late:
      consume: deleted-epoch
      starts: 36s
      config: *id002
    rejected-p:
      produce: rejected
      rate: 4/s
      count: 100
      size: 300B
      config: {linger.ms: 1000}
    rejected:
      consume: rejected
      starts: 30s
      config: *id002
    moved-back-p: {produce: moved-back, rate: 2/s, count: 60}
    moved-back:
      consume: moved-back
      starts: 36s
      config: *id002
    own-retention-p: {produce: own-retention, rate: 4/s, count: 40, size: 5KB}
    own-retention:
      consume: own-retention
      starts: 36s
      config: *id002
    gaps-t: {produce: gaps, rate: 4/s, count: 80, keys: 100000, transactional-id: gaps, transaction: 3s, abort-every: 2}
    gaps-p:
      produce: gaps
      rate: 2/s
      count: 50
      keys: [a]
    gaps:
      consume: gaps
      starts: 36s
      config: *id002
    recompressed-p: {produce: recompressed, rate: 4/s, count: 120, size: 500B}
    recompressed:
      consume: recompressed
      starts: 35s
      config: *id002
  steps:
  - id: limit
    at: 1s
    config:
      broker: b1
      set: {leader.replication.throttled.rate: 30000}
  - id: keep-less
    at: 2s
    config:
      broker: b3
      set: {log.retention.bytes: 60000}
  - id: copy
    at: 3s
    reassign:
      partition: throttled-0
      to: [b1, b2]
  - id: lag
    at: 4s
    hold: b1 -> b3
    apis: [Fetch]
    for: 16s
  - id: lower
    at: 6s
    config:
      topic: rejected
      set: {max.message.bytes: 800}
  - id: trim-old-leader
    at: 12s
    delete-records: {partition: below-start-0, before: 36}
    optional: true
  - id: lower-more
    at: 12s
    config:
      topic: rejected
      set: {max.message.bytes: 200}
  - {id: crash, at: 14s, kill: b3, for: 9s}
  - id: raise
    at: 18s
    config:
      topic: rejected
      set: {max.message.bytes: null}
  - id: away
    at: 19s
    reassign:
      partition: moved-back-0
      to: [b2]
  - id: trim-away
    at: 21s
    delete-records: {partition: moved-back-0, before: 34}
  - id: back
    at: 23s
    reassign:
      partition: moved-back-0
      to: [b3]
  - id: trim-new-leader
    at: 22s
    delete-records: {partition: deleted-epoch-0, before: 30}
    optional: true
  - id: copy-gaps
    at: 27s
    reassign:
      partition: gaps-0
      to: [b1]
  - id: hand-over
    at: 34s
    reassign:
      partition: own-retention-0
      to: [b3]
  - id: return-1
    at: 34s
    reassign:
      partition: below-start-0
      to: [b3]
  - id: return-2
    at: 34s
    reassign:
      partition: deleted-epoch-0
      to: [b3]
  - id: give-up
    at: 39s
    reassign:
      partition: deleted-epoch-0
      to: [b1]
returns: {crash: 29.7}
outcome:
  partitions:
    throttled-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    - [4.0, 'leader b1, isr b1, replicas b1 b2']
    - [29.6, 'leader b1, isr b1 b2, replicas b1 b2']
    sized-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    merged-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    below-start-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [8.5, 'leader b3, isr b3, replicas b3 b1']
    - [18.1, 'leader b1, isr b1, replicas b3 b1']
    - [32.0, 'leader b1, isr b1 b3, replicas b3 b1']
    - [34.3, 'leader b3, isr b3, replicas b3']
    deleted-epoch-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [9.0, 'leader b3, isr b3, replicas b3 b1']
    - [18.1, 'leader b1, isr b1, replicas b3 b1']
    - [39.2, 'leader b1, isr b1, replicas b1']
    rejected-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    moved-back-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [18.1, 'leader b2, isr b2, replicas b2 b3']
    - [19.2, 'leader b2, isr b2, replicas b2']
    - [23.2, 'leader b2, isr b2, replicas b3 b2']
    - [32.2, 'leader b3, isr b3, replicas b3']
    own-retention-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [18.1, 'leader b2, isr b2, replicas b2 b3']
    - [32.2, 'leader b2, isr b2 b3, replicas b2 b3']
    - [34.2, 'leader b3, isr b3, replicas b3']
    gaps-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    - [27.1, 'leader b2, isr b2, replicas b1 b2']
    - [27.7, 'leader b1, isr b1, replicas b1']
    recompressed-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    throttled-p:
      acknowledged: 100
      lost: 0
      duplicates: 0
      errors: {}
    sized-p:
      acknowledged: 100
      lost: 66
      duplicates: 0
      errors: {}
    merged-old:
      acknowledged: 16
      lost: 16
      duplicates: 0
      errors: {}
    merged-p:
      acknowledged: 60
      lost: 56
      duplicates: 0
      errors: {}
    below-start-p:
      acknowledged: 120
      lost: 38
      duplicates: 0
      errors: {}
    deleted-epoch-p:
      acknowledged: 120
      lost: 68
      duplicates: 0
      errors: {}
    rejected-p:
      acknowledged: 77
      lost: 0
      duplicates: 0
      errors: {RecordTooLargeException: 23}
    moved-back-p:
      acknowledged: 60
      lost: 34
      duplicates: 0
      errors: {}
    own-retention-p:
      acknowledged: 40
      lost: 25
      duplicates: 0
      errors: {}
    gaps-t:
      acknowledged: 44
      lost: 0
      duplicates: 0
      errors: {aborted: 36}
    gaps-p:
      acknowledged: 50
      lost: 49
      duplicates: 0
      errors: {}
    recompressed-p:
      acknowledged: 120
      lost: 53
      duplicates: 0
      errors: {}
  groups:
    sized: {sized-p: '0000000000000000000000000000000000000000000000000000000000000101111111010110111101111111111111111111'}
    merged: {merged-old: '1111111111111111', merged-p: '000000000000000000000000000000000000000000000000000000011111'}
    below-start: {below-start-p: '111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    below-start-late: {below-start-p: '111111111111111111000000000000000000000000000000000000001111111111111111111111111111111111111111111111111111111111111111'}
    deleted-epoch: {deleted-epoch-p: '111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    deleted-epoch-late: {deleted-epoch-p: '000000000000000000000000000000000000000000000000000000000000000000001111111111111111111111111111111111111111111111111111'}
    rejected: {rejected-p: 1111111111111111111111111111111111111111111111-----------------------1111111111111111111111111111111}
    moved-back: {moved-back-p: '000000000000000000000000000000000011111111111111111111111111'}
    own-retention: {own-retention-p: '0000000000000000000000000111111111111111'}
    gaps: {gaps-p: '00000000000000000000000000000000000000000000000001', gaps-t: 111111111111------------111111111111------------111111111111------------11111111}
    recompressed: {recompressed-p: '000000000000000000000000000000000000000000000000000001111111111111111111111111111111111111111111111111111111111111111111'}
reactions: {trim-old-leader: OFFSET_OUT_OF_RANGE}
