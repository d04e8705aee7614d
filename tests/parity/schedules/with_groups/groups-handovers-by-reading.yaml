# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.7
scenario:
  lab: v2
  name: groups-handovers-by-reading
  duration: 52s
  cluster:
    brokers: 2
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 5000, group.consumer.min.heartbeat.interval.ms: 1000,
      group.consumer.heartbeat.interval.ms: 1000, group.consumer.min.session.timeout.ms: 10000, group.consumer.session.timeout.ms: 10000,
      group.share.min.heartbeat.interval.ms: 1000, group.share.heartbeat.interval.ms: 1000, group.share.min.session.timeout.ms: 10000,
      group.share.session.timeout.ms: 10000, group.share.record.lock.duration.ms: 15000, offsets.topic.num.partitions: 1,
      share.coordinator.state.topic.num.partitions: 1, transaction.state.log.num.partitions: 1, transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b1]
        config: &id002 {cleanup.policy: compact, min.insync.replicas: 1}
      __transaction_state: *id001
      __share_group_state:
        replicas:
        - [b2, b1]
        config: *id002
      mixed: &id003
        replicas:
        - [b1]
      downgraded: *id003
      static: *id003
      late: *id003
      throttled: *id003
      limited: *id003
      fenced: *id003
      switched: *id003
      wide:
        replicas:
        - [b1]
        - [b1]
      narrow: *id003
      paused: *id003
  clients:
    mixed-p: {produce: mixed, rate: 2/s, count: 44, starts: 8s}
    mixed-a:
      consume: mixed
      group: classic-member-of-a-mixed-group-dies
      commit: after
      config: &id005 {auto.offset.reset: earliest, session.timeout.ms: 7000, heartbeat.interval.ms: 1000}
    mixed-b:
      consume: mixed
      group: classic-member-of-a-mixed-group-dies
      commit: after
      starts: 9s
      config: &id004 {auto.offset.reset: earliest, group.protocol: consumer}
    downgraded-p: {produce: downgraded, rate: 2/s, count: 44, starts: 8s}
    downgraded-a:
      consume: downgraded
      group: group-is-downgraded-during-a-pause
      config: *id004
    downgraded-b:
      consume: downgraded
      group: group-is-downgraded-during-a-pause
      starts: 7s
      config: *id005
    static-p: {produce: static, rate: 2/s, count: 44, starts: 8s}
    static:
      consume: static
      group: static-member-returns-before-its-session-ends
      commit: after
      config: {auto.offset.reset: earliest, group.protocol: consumer, group.instance.id: one}
    late-p: {produce: late, rate: 2/s, count: 44, starts: 8s}
    late-a:
      consume: late
      group: member-misses-a-cooperative-rebalance
      config: &id006 {auto.offset.reset: earliest, session.timeout.ms: 30000, heartbeat.interval.ms: 1000, max.poll.interval.ms: 8000,
        partition.assignment.strategy: cooperative-sticky}
    late-b:
      consume: late
      group: member-misses-a-cooperative-rebalance
      starts: 14s
      config: *id006
    throttled-p:
      produce: throttled
      rate: 2/s
      count: 40
      size: 2KB
      starts: 6s
      transactional-id: throttled
      transaction: 3s
      config: {transaction.timeout.ms: 6000}
    throttled:
      consume: throttled
      group: quota-delays-a-transaction
      config: &id007 {isolation.level: read_committed, auto.offset.reset: earliest}
    limited-p: {produce: limited, rate: 4/s, count: 80, size: 1KB, starts: 6s}
    limited:
      consume: limited
      group: consumer-falls-behind-its-quota
      config: *id005
    fenced-a: {produce: fenced, rate: 2/s, count: 40, starts: 6s, transactional-id: fenced, transaction: 6s}
    fenced-b: {produce: fenced, rate: 2/s, count: 20, starts: 16s, transactional-id: fenced, transaction: 6s}
    fenced:
      consume: fenced
      group: two-producers-have-one-transactional-id
      config: *id007
    switched-p: {produce: switched, rate: 2/s, count: 40, starts: 6s, transactional-id: switched, transaction: 10s, abort-every: 1}
    switched: {consume: switched, share-group: isolation-level-changes-in-a-transaction}
    wide-p: {produce: wide, rate: 2/s, count: 40, starts: 8s}
    wide-a: {consume: wide, share-group: members-subscribe-to-different-topics}
    wide-b: {consume: wide, share-group: members-subscribe-to-different-topics}
    wide-c: {consume: narrow, share-group: members-subscribe-to-different-topics}
    paused-p: {produce: paused, rate: 2/s, count: 40, starts: 28s}
    paused-a: {consume: paused, share-group: share-coordinator-is-replaced-while-paused}
    paused-b: {consume: paused, share-group: share-coordinator-is-replaced-while-paused}
  steps:
  - id: limit-writes
    at: 2s
    quota: {client: throttled-p, producer-byte-rate: 1KB/s}
  - id: limit-reads
    at: 2s
    quota: {client: limited, consumer-byte-rate: 2KB/s}
  - id: switch
    at: 11s
    config:
      group: isolation-level-changes-in-a-transaction
      set: {share.isolation.level: read_committed}
  - {id: freeze-owner, at: 12s, pause: downgraded-a, for: 15s}
  - {id: freeze-member, at: 12s, pause: late-a, for: 15s}
  - {id: crash-static, at: 13s, kill: static, for: 2s}
  - {id: crash-wide, at: 13s, kill: wide-a, for: 16s}
  - {id: crash-classic, at: 15s, kill: mixed-a, for: 14s}
  - id: empty-mixed
    at: 13s
    every: &id008 {period: 1s, count: 16}
    delete-records: {partition: mixed-0}
  - id: empty-downgraded
    at: 13s
    every: *id008
    delete-records: {partition: downgraded-0}
  - id: empty-static
    at: 13s
    every: *id008
    delete-records: {partition: static-0}
  - id: empty-late
    at: 13s
    every: *id008
    delete-records: {partition: late-0}
  - id: empty-wide-0
    at: 13s
    every: *id008
    delete-records: {partition: wide-0}
  - id: empty-wide-1
    at: 13s
    every: *id008
    delete-records: {partition: wide-1}
  - id: empty-limited
    at: 27s
    delete-records: {partition: limited-0}
  - {id: freeze-coordinator, at: 32s, pause: b2, for: 19s}
returns: {}
outcome:
  partitions:
    mixed-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    downgraded-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    static-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    late-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    throttled-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    limited-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    fenced-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    switched-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    wide-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    wide-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    narrow-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    paused-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    mixed-p:
      acknowledged: 44
      lost: 41
      duplicates: 0
      errors: {}
    downgraded-p:
      acknowledged: 44
      lost: 41
      duplicates: 0
      errors: {}
    static-p:
      acknowledged: 44
      lost: 41
      duplicates: 0
      errors: {}
    late-p:
      acknowledged: 44
      lost: 41
      duplicates: 0
      errors: {}
    throttled-p:
      acknowledged: 8
      lost: 0
      duplicates: 0
      errors: {InvalidProducerEpochException: 6, InvalidTxnStateException: 6}
    limited-p:
      acknowledged: 80
      lost: 80
      duplicates: 0
      errors: {}
    fenced-a:
      acknowledged: 12
      lost: 0
      duplicates: 0
      errors: {ProducerFencedException: 10}
    fenced-b:
      acknowledged: 20
      lost: 0
      duplicates: 0
      errors: {}
    switched-p:
      acknowledged: 0
      lost: 0
      duplicates: 0
      errors: {aborted: 40}
    wide-p:
      acknowledged: 40
      lost: 40
      duplicates: 0
      errors: {}
    paused-p:
      acknowledged: 40
      lost: 0
      duplicates: 0
      errors: {}
  groups:
    classic-member-of-a-mixed-group-dies: {mixed-p: '11111111111111100000000000011111111111111111'}
    group-is-downgraded-during-a-pause: {downgraded-p: '11111111110000000000000000000111111111111111'}
    static-member-returns-before-its-session-ends: {static-p: '11111111111000000000000000000111111111111111'}
    member-misses-a-cooperative-rebalance: {late-p: '11111111110000000000000000000111111111111111'}
    quota-delays-a-transaction: {throttled-p: 111111------------11}
    consumer-falls-behind-its-quota: {limited-p: '11111111111111111111111111111111111000000000000000000000000000000000000000000000'}
    two-producers-have-one-transactional-id: {fenced-a: 111111111111----------, fenced-b: '11111111111111111111'}
    isolation-level-changes-in-a-transaction: {switched-p: 11111111111-----------------------------}
    members-subscribe-to-different-topics: {wide-p: '1111111111101010101010101010101111111111'}
    share-coordinator-is-replaced-while-paused: {paused-p: '1111111111110000000000000000000000000000'}
