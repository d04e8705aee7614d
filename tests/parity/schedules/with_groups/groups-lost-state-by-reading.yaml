# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 0.4
scenario:
  lab: v2
  name: groups-lost-state-by-reading
  duration: 60s
  cluster:
    brokers: 2
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, request.timeout.ms: 6000,
      replica.lag.time.max.ms: 3000, unclean.leader.election.enable: true, group.share.min.heartbeat.interval.ms: 1000, group.share.heartbeat.interval.ms: 1000,
      group.share.min.session.timeout.ms: 10000, group.share.session.timeout.ms: 10000, group.share.record.lock.duration.ms: 15000,
      offsets.topic.num.partitions: 1, share.coordinator.state.topic.num.partitions: 1, transaction.state.log.num.partitions: 1,
      transaction.state.log.replication.factor: 2, transaction.state.log.min.isr: 1}
    topics:
      __consumer_offsets:
        replicas:
        - [b1]
        config: &id001 {cleanup.policy: compact, min.insync.replicas: 1}
      __share_group_state:
        replicas:
        - [b2, b1]
        config: *id001
      input: &id002
        replicas:
        - [b1]
      output: *id002
      unread: *id002
      unwritten: *id002
      older: *id002
  clients:
    writes-the-log: {produce: output, rate: 2/s, count: 32, transactional-id: first, transaction: 1s}
    input-p: {produce: input, rate: 2/s, count: 24, starts: 34s}
    transaction-log-has-no-clean-successor:
      transact: input
      to: output
      rate: 2/s
      starts: 32s
      config: {request.timeout.ms: 4000, session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
    unread-p: {produce: unread, rate: 2/s, count: 30, starts: 43s}
    unread: {consume: unread, share-group: leader-reads-lost-share-state, starts: 18s}
    unwritten-p: {produce: unwritten, rate: 2/s, count: 30, starts: 36s}
    unwritten: {consume: unwritten, share-group: leader-writes-lost-share-state, starts: 18s}
    older-p: {produce: older, rate: 2/s, count: 36, starts: 6s}
    older: {consume: older, share-group: share-state-returns-to-an-older-one}
  steps:
  - id: place
    at: 7s
    reassign:
      partition: __transaction_state-0
      to: [b2, b1]
  - id: prefer
    at: 9s
    elect: {preferred: __transaction_state-0}
    optional: true
  - id: lag
    at: 11s
    hold: b2 -> b1
    apis: [Fetch]
    for: 22s
  - {id: crash, at: 26s, kill: b2, for: 30s}
  - {id: crash-unread, at: 34s, kill: unread, for: 2s}
  - {id: crash-older, at: 34s, kill: older, for: 2s}
  - id: empty-input
    at: 55s
    delete-records: {partition: input-0}
returns: {crash: 57.1}
outcome:
  partitions:
    input-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    output-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    unread-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    unwritten-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    older-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    writes-the-log:
      acknowledged: 32
      lost: 0
      duplicates: 0
      errors: {}
    input-p:
      acknowledged: 24
      lost: 24
      duplicates: 0
      errors: {}
    unread-p:
      acknowledged: 30
      lost: 0
      duplicates: 0
      errors: {}
    unwritten-p:
      acknowledged: 30
      lost: 0
      duplicates: 0
      errors: {}
    older-p:
      acknowledged: 36
      lost: 0
      duplicates: 0
      errors: {}
  groups:
    transaction-log-has-no-clean-successor: {input-p: '000000000000000000000000'}
    leader-reads-lost-share-state: {unread-p: '000000000000000000000000000000'}
    leader-writes-lost-share-state: {unwritten-p: '222222222222222222111111111111'}
    share-state-returns-to-an-older-one: {older-p: '111111111112222222222222222222222222'}
