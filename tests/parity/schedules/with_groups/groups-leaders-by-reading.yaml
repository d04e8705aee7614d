# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 3.4
scenario:
  lab: v2
  name: groups-leaders-by-reading
  duration: 36s
  cluster:
    brokers:
    - {id: b1, rack: a}
    - {id: b2, rack: b}
    - {id: b3, rack: c}
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, log.dirs: '/disk1,/disk2',
      log.initial.task.delay.ms: 1000, log.retention.check.interval.ms: 1000, offsets.topic.num.partitions: 1, replica.fetch.max.bytes: 8000,
      replica.lag.time.max.ms: 4000, replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector, transaction.state.log.num.partitions: 1}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b2]
        config: {cleanup.policy: compact, min.insync.replicas: 1}
      __transaction_state: *id001
      unanswered:
        replicas:
        - [b3, b2]
      moved-away:
        replicas:
        - [b2, b3]
      raised:
        replicas:
        - [b2, b3]
      inflated:
        replicas:
        - [b2]
        config: {compression.type: uncompressed, max.message.bytes: 3000}
      uneven:
        replicas:
        - [b2, b3]
        config: {internal.segment.bytes: 10000, retention.bytes: 30000}
      widened:
        replicas:
        - [b2]
        config: {min.insync.replicas: 2}
      nearby:
        replicas:
        - [b2, b3]
      starved:
        replicas:
        - [b2, b3]
        config: {min.insync.replicas: 2, leader.replication.throttled.replicas: '*'}
      unstable:
        replicas:
        - [b2]
        config: {segment.ms: 3000}
      moving:
        replicas:
        - [b3, b1]
        config: {unclean.leader.election.enable: true}
  clients:
    unanswered-p:
      produce: unanswered
      rate: 4/s
      count: 120
      acks: 0
      config: &id002 {enable.idempotence: false, request.timeout.ms: 4000}
    unanswered:
      consume: unanswered
      starts: 30s
      config: &id003 {auto.offset.reset: earliest, request.timeout.ms: 4000}
    moved-away-p:
      produce: moved-away
      rate: 4/s
      count: 100
      config: *id002
    moved-away:
      consume: moved-away
      starts: 30s
      config: *id003
    raised-p:
      produce: raised
      rate: 4/s
      count: 100
      config: *id002
    raised:
      consume: raised
      starts: 30s
      config: *id003
    inflated-p:
      produce: inflated
      rate: 4/s
      count: 80
      size: 1KB
      config: {compression.type: gzip, linger.ms: 2000}
    inflated:
      consume: inflated
      starts: 30s
      config: *id003
    uneven-p:
      produce: uneven
      rate: 4/s
      count: 100
      size: 1KB
      acks: 1
      config: *id002
    uneven:
      consume: uneven
      starts: 31s
      config: *id003
    widened-p:
      produce: widened
      rate: 4/s
      count: 110
      config: {delivery.timeout.ms: 4000, request.timeout.ms: 2000}
    widened:
      consume: widened
      starts: 30s
      config: *id003
    nearby-p: {produce: nearby, rate: 4/s, count: 120}
    nearby:
      consume: nearby
      config: {auto.offset.reset: latest, client.rack: c, request.timeout.ms: 20000}
    starved-p:
      produce: starved
      rate: 4/s
      count: 120
      size: 1KB
      acks: 1
      config: *id002
    starved:
      consume: starved
      config: *id003
    unstable-t: {produce: unstable, rate: 2/s, count: 40, transactional-id: unstable, transaction: 5s}
    unstable:
      consume: unstable
      config: {auto.offset.reset: earliest, isolation.level: read_committed, fetch.min.bytes: 500000, fetch.max.wait.ms: 20000}
    moving-p:
      produce: moving
      rate: 4/s
      count: 120
      size: 1KB
      acks: 1
      config: *id002
    moving:
      consume: moving
      starts: 32s
      config: *id003
  steps:
  - id: slow-moves
    at: 1s
    config:
      broker: b3
      set: {replica.alter.log.dirs.io.max.bytes.per.second: 2000}
  - id: throttle
    at: 1s
    config:
      broker: b2
      set: {leader.replication.throttled.rate: 2000}
  - id: lag
    at: 4s
    hold: b1 -> b3
    apis: [Fetch]
    for: 16s
  - id: move-1
    at: 9s
    move-replica: {partition: moving-0, broker: b3, to: /disk1}
    optional: true
  - id: move-2
    at: 9s
    move-replica: {partition: moving-0, broker: b3, to: /disk2}
    optional: true
  - {id: freeze, at: 12s, pause: b3, for: 11s}
  - id: move-away
    at: 13s
    reassign:
      partition: moved-away-0
      to: [b1]
  - id: raise
    at: 13s
    config:
      topic: raised
      set: {min.insync.replicas: 2}
  - id: widen
    at: 13s
    reassign:
      partition: widened-0
      to: [b2, b3]
  - id: trim-unstable
    at: 18s
    delete-records: {partition: unstable-0}
  - id: trim-nearby
    at: 20s
    delete-records: {partition: nearby-0, before: 70}
    optional: true
  - id: fast-moves
    at: 26s
    config:
      broker: b3
      set: {replica.alter.log.dirs.io.max.bytes.per.second: null}
  - id: hand-over-1
    at: 28s
    reassign:
      partition: uneven-0
      to: [b3]
  - id: hand-over-2
    at: 29s
    reassign:
      partition: moving-0
      to: [b3]
  - id: trim-starved
    at: 30s
    delete-records: {partition: starved-0}
    optional: true
  - id: release
    at: 33s
    config:
      broker: b2
      set: {leader.replication.throttled.rate: null}
returns: {}
outcome:
  partitions:
    unanswered-0:
    - [0.0, 'leader b3, isr b2 b3, replicas b3 b2']
    - [15.9, 'leader b2, isr b2, replicas b3 b2']
    - [24.2, 'leader b2, isr b2 b3, replicas b3 b2']
    moved-away-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [13.3, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [13.7, 'leader b1, isr b1, replicas b1']
    raised-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.9, 'leader b2, isr b2, elr b3, replicas b2 b3']
    - [23.3, 'leader b2, isr b2 b3, replicas b2 b3']
    inflated-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    uneven-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.9, 'leader b2, isr b2, replicas b2 b3']
    - [24.1, 'leader b2, isr b2 b3, replicas b2 b3']
    - [28.1, 'leader b3, isr b3, replicas b3']
    widened-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    - [13.2, 'leader b2, isr b2, replicas b2 b3']
    - [24.2, 'leader b2, isr b2 b3, replicas b2 b3']
    nearby-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.9, 'leader b2, isr b2, replicas b2 b3']
    - [23.7, 'leader b2, isr b2 b3, replicas b2 b3']
    starved-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [15.9, 'leader b2, isr b2, elr b3, replicas b2 b3']
    - [23.2, 'leader b2, isr b2 b3, replicas b2 b3']
    - [23.9, 'leader b2, isr b2, elr b3, replicas b2 b3']
    - [24.0, 'leader b2, isr b2 b3, replicas b2 b3']
    unstable-0:
    - [0.0, 'leader b2, isr b2, replicas b2']
    moving-0:
    - [0.0, 'leader b3, isr b1 b3, replicas b3 b1']
    - [10.1, 'leader b3, isr b3, replicas b3 b1']
    - [15.9, 'leader b1, isr b1, replicas b3 b1']
    - [24.4, 'leader b1, isr b1 b3, replicas b3 b1']
    - [29.1, 'leader b3, isr b3, replicas b3']
  producers:
    unanswered-p:
      acknowledged: 120
      lost: 46
      duplicates: 0
      errors: {}
    moved-away-p:
      acknowledged: 100
      lost: 0
      duplicates: 1
      errors: {}
    raised-p:
      acknowledged: 100
      lost: 0
      duplicates: 1
      errors: {}
    inflated-p:
      acknowledged: 80
      lost: 0
      duplicates: 0
      errors: {}
    uneven-p:
      acknowledged: 100
      lost: 72
      duplicates: 0
      errors: {}
    widened-p:
      acknowledged: 74
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 36}
    nearby-p:
      acknowledged: 120
      lost: 70
      duplicates: 0
      errors: {}
    starved-p:
      acknowledged: 120
      lost: 119
      duplicates: 0
      errors: {}
    unstable-t:
      acknowledged: 40
      lost: 32
      duplicates: 0
      errors: {}
    moving-p:
      acknowledged: 120
      lost: 31
      duplicates: 0
      errors: {}
  groups:
    unanswered: {unanswered-p: '111111111111111111111111111111111111111111111110000000000000000000000000000000000000000000000111111111111111111111111111'}
    moved-away: {moved-away-p: '1111111111111111111111111111111111111111111111112111111111111111111111111111111111111111111111111111'}
    raised: {raised-p: '1111111111111111111111111111111111111111111111211111111111111111111111111111111111111111111111111111'}
    inflated: {inflated-p: '11111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    uneven: {uneven-p: '0000000000000000000000000000000000000000000000000000000000000000000000001111111111111111111111111111'}
    widened: {widened-p: 111111111111111111111111111111111111111111111111111------------------------------------11111111111111111111111}
    nearby: {nearby-p: '111111111111111111111111111111111111111111111110000000000000000000000000000000000000000000000111111111111111111111111111'}
    starved: {starved-p: '111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    unstable: {unstable-t: '1111111111111111111111111111110011111111'}
    moving: {moving-p: '111111111111111110000000000000000000000000000000111111111111111111111111111111111111111111111111111111111111111111111111'}
reactions: {move-1: moving-0}
