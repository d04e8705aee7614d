# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 3.8
scenario:
  lab: v2
  name: groups-followers-by-reading
  duration: 38s
  cluster:
    brokers:
    - {id: b1, rack: a}
    - {id: b2, rack: b}
    - {id: b3, rack: c}
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, log.cleaner.backoff.ms: 1000,
      log.dirs: '/disk1,/disk2', log.initial.task.delay.ms: 1000, log.retention.check.interval.ms: 1000, offsets.topic.num.partitions: 1,
      replica.lag.time.max.ms: 4000, replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector, transaction.state.log.num.partitions: 1}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b2]
        config: {cleanup.policy: compact, min.insync.replicas: 1}
      __transaction_state: *id001
      missed-tombstone: &id002
        replicas:
        - [b2, b3]
        config: {cleanup.policy: compact, segment.ms: 1000, delete.retention.ms: 1000, min.cleanable.dirty.ratio: '0.01'}
      missed-marker: *id002
      moved:
        replicas:
        - [b2]
        config: {cleanup.policy: 'compact,delete', segment.ms: 3000, min.cleanable.dirty.ratio: '0.01'}
      nearby: &id003
        replicas:
        - [b3, b1]
        config: {unclean.leader.election.enable: true}
      late-retry:
        replicas:
        - [b2]
        config: {message.timestamp.before.max.ms: 4000}
      mixed-ages:
        replicas:
        - [b2]
        config: {cleanup.policy: compact, segment.ms: 2000, min.compaction.lag.ms: 10000, min.cleanable.dirty.ratio: '0.01'}
      overtaken:
        replicas:
        - [b2, b3]
      lost-marker: *id003
      compacted-away:
        replicas:
        - [b3, b1]
        config: {unclean.leader.election.enable: true, cleanup.policy: compact, segment.ms: 1000, min.cleanable.dirty.ratio: '0.01'}
      no-latest:
        replicas:
        - [b3, b1]
        config: {min.insync.replicas: 2}
  clients:
    missed-tombstone-old:
      produce: missed-tombstone
      rate: 2/s
      count: 12
      keys: &id004 [a, b, c, d, e, f, g, h, i, j, k, l]
    missed-tombstone-t:
      produce: missed-tombstone
      rate: 3/s
      count: 12
      keys: *id004
      tombstones: 100%
      starts: 11s
    missed-tombstone-p:
      produce: missed-tombstone
      rate: 2/s
      count: 56
      keys: [z]
    missed-tombstone:
      consume: missed-tombstone
      starts: 33s
      config: &id005 {auto.offset.reset: earliest}
    missed-marker-t: {produce: missed-marker, rate: 2/s, count: 28, keys: 100000, transactional-id: missed-marker, transaction: 14s,
      abort-every: 1}
    missed-marker-p: {produce: missed-marker, rate: 2/s, count: 56, keys: 100000}
    missed-marker:
      consume: missed-marker
      starts: 33s
      config: &id006 {auto.offset.reset: earliest, isolation.level: read_committed}
    moved-p: {produce: moved, rate: 4/s, count: 100, keys: 40, size: 2KB}
    moved:
      consume: moved
      starts: 34s
      config: *id005
    nearby-p:
      produce: nearby
      rate: 4/s
      count: 120
      acks: 1
      config: &id007 {enable.idempotence: false, request.timeout.ms: 4000}
    nearby:
      consume: nearby
      config: {auto.offset.reset: earliest, client.rack: a, request.timeout.ms: 4000}
    late-retry-p:
      produce: late-retry
      rate: 4/s
      count: 100
      config: {request.timeout.ms: 6000}
    late-retry:
      consume: late-retry
      config: *id005
    mixed-ages-old:
      produce: mixed-ages
      rate: 2/s
      count: 60
      keys: [a]
      timestamp: -1h
    mixed-ages-p:
      produce: mixed-ages
      rate: 2/s
      count: 30
      keys: [b]
      starts: 10s
    mixed-ages:
      consume: mixed-ages
      starts: 30s
      config: *id005
    overtaken-t: {produce: overtaken, rate: 2/s, count: 40, transactional-id: overtaken, transaction: 22s, abort-every: 1}
    overtaken-p: {produce: overtaken, rate: 2/s, count: 60}
    overtaken:
      consume: overtaken
      starts: 33s
      config: *id006
    lost-marker-t:
      produce: lost-marker
      rate: 4/s
      count: 120
      transactional-id: lost-marker
      transaction: 5s
      config: {request.timeout.ms: 4000}
    lost-marker:
      consume: lost-marker
      starts: 33s
      config: *id006
    compacted-away-p:
      produce: compacted-away
      rate: 4/s
      count: 120
      keys: 20
      acks: 1
      config: *id007
    compacted-away:
      consume: compacted-away
      starts: 33s
      config: *id005
    no-latest-p:
      produce: no-latest
      rate: 4/s
      count: 140
      acks: 1
      config: *id007
    no-latest:
      consume: no-latest
      starts: 19s
      config: {auto.offset.reset: latest, request.timeout.ms: 4000}
  steps:
  - id: slow-moves
    at: 1s
    config:
      broker: b2
      set: {replica.alter.log.dirs.io.max.bytes.per.second: 12000}
  - id: lag
    at: 4s
    hold: b1 -> b3
    apis: [Fetch]
    for: 16s
  - id: no-response
    at: 6s
    hold: b2 -> late-retry-p
    apis: [Produce]
    for: 10s
  - id: move-1
    at: 8s
    move-replica: {partition: moved-0, to: /disk1}
    optional: true
  - {id: freeze, at: 12s, pause: b3, for: 13s}
  - id: move-2
    at: 14s
    move-replica: {partition: moved-0, to: /disk2}
  - id: trim-moved
    at: 16s
    delete-records: {partition: moved-0, before: 20}
    optional: true
  - id: trim-overtaken
    at: 20s
    delete-records: {partition: overtaken-0, before: 56}
    optional: true
  - id: hand-over-1
    at: 29s
    reassign:
      partition: missed-tombstone-0
      to: [b3]
  - id: hand-over-2
    at: 29s
    reassign:
      partition: missed-marker-0
      to: [b3]
  - id: hand-over-3
    at: 29s
    reassign:
      partition: overtaken-0
      to: [b3]
  - id: hand-over-4
    at: 29s
    reassign:
      partition: compacted-away-0
      to: [b3]
returns: {}
outcome:
  partitions:
    missed-tombstone-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.5, 'leader b2, isr b2, replicas b2 b3']
    - [25.9, 'leader b2, isr b2 b3, replicas b2 b3']
    - [29.5, 'leader b3, isr b3, replicas b3']
    missed-marker-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.5, 'leader b2, isr b2, replicas b2 b3']
    - [25.9, 'leader b2, isr b2 b3, replicas b2 b3']
    - [29.5, 'leader b3, isr b3, replicas b3']
    moved-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    nearby-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [9.2, 'leader b3, isr b3, replicas b3 b1']
    - [15.5, 'leader b1, isr b1, replicas b3 b1']
    - [26.4, 'leader b1, isr b1 b3, replicas b3 b1']
    late-retry-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    mixed-ages-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    overtaken-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.5, 'leader b2, isr b2, replicas b2 b3']
    - [25.8, 'leader b2, isr b2 b3, replicas b2 b3']
    - [29.4, 'leader b3, isr b3, replicas b3']
    lost-marker-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [9.2, 'leader b3, isr b3, replicas b3 b1']
    - [15.5, 'leader b1, isr b1, replicas b3 b1']
    - [26.5, 'leader b1, isr b1 b3, replicas b3 b1']
    compacted-away-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [9.1, 'leader b3, isr b3, replicas b3 b1']
    - [15.5, 'leader b1, isr b1, replicas b3 b1']
    - [26.5, 'leader b1, isr b1 b3, replicas b3 b1']
    - [29.2, 'leader b3, isr b3, replicas b3']
    no-latest-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [9.2, 'leader b3, isr b3, elr b1, replicas b3 b1']
    - [15.5, 'leader b1, isr b1, elr b3, replicas b3 b1']
    - [26.2, 'leader b1, isr b1 b3, replicas b3 b1']
  producers:
    missed-tombstone-old:
      acknowledged: 12
      lost: 4
      duplicates: 0
      errors: {}
    missed-tombstone-t:
      acknowledged: 12
      lost: 12
      duplicates: 0
      errors: {}
    missed-tombstone-p:
      acknowledged: 56
      lost: 52
      duplicates: 0
      errors: {}
    missed-marker-t:
      acknowledged: 0
      lost: 0
      duplicates: 0
      errors: {aborted: 28}
    missed-marker-p:
      acknowledged: 56
      lost: 54
      duplicates: 0
      errors: {}
    moved-p:
      acknowledged: 100
      lost: 73
      duplicates: 0
      errors: {}
    nearby-p:
      acknowledged: 120
      lost: 31
      duplicates: 0
      errors: {}
    late-retry-p:
      acknowledged: 60
      lost: 0
      duplicates: 0
      errors: {InvalidTimestampException: 40}
    mixed-ages-old:
      acknowledged: 60
      lost: 59
      duplicates: 0
      errors: {}
    mixed-ages-p:
      acknowledged: 30
      lost: 29
      duplicates: 0
      errors: {}
    overtaken-t:
      acknowledged: 0
      lost: 0
      duplicates: 0
      errors: {aborted: 40}
    overtaken-p:
      acknowledged: 60
      lost: 28
      duplicates: 0
      errors: {}
    lost-marker-t:
      acknowledged: 100
      lost: 19
      duplicates: 0
      errors: {OutOfOrderSequenceException: 20}
    compacted-away-p:
      acknowledged: 120
      lost: 97
      duplicates: 0
      errors: {}
    no-latest-p:
      acknowledged: 140
      lost: 32
      duplicates: 0
      errors: {}
  groups:
    missed-tombstone: {missed-tombstone-old: '000011111111', missed-tombstone-p: '00000000000000000000000000000000000000000000000000001111',
      missed-tombstone-t: '000000000000'}
    missed-marker: {missed-marker-p: '11000000000000000000000000000000000000000000000000000000', missed-marker-t: '----------------------------'}
    moved: {moved-p: '0000000000000000000000100100001000100001000100000000101000101100011100110010000000101010111011111111'}
    nearby: {nearby-p: '111111111111111100000000000000000000000000000001111111111111111111111111111111111111111111111111111111111111111111111111'}
    late-retry: {late-retry-p: 1111111111111111111111111111-----------------------------------1111111111111111111111111111111111111}
    mixed-ages: {mixed-ages-old: '000000000000000000000000000000000000001111111111111111111111', mixed-ages-p: '000000000000000000111111111111'}
    overtaken: {overtaken-p: '000000000000000000000000000011111111111111111111111111111111', overtaken-t: '----------------------------------------'}
    lost-marker: {lost-marker-t: 0000000000000000000--------------------111111111111111111111111111111111111111111111111111111111111111111111111111111111}
    compacted-away: {compacted-away-p: '000000000000000000000000000000000000000000000000000000010000000000000100101000100000000001110011010010010110010010111111'}
    no-latest: {no-latest-p: '00000000000000000000000000000000000000000000000011111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
reactions: {move-1: moved-0}
