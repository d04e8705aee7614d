# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.5
scenario:
  lab: v2
  name: groups-lost-offsets-by-reading
  duration: 52s
  cluster:
    brokers: 2
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 2000,
      group.consumer.min.heartbeat.interval.ms: 1000, group.consumer.heartbeat.interval.ms: 1000, group.consumer.min.session.timeout.ms: 10000,
      group.consumer.session.timeout.ms: 10000, group.share.min.heartbeat.interval.ms: 1000, group.share.heartbeat.interval.ms: 1000,
      group.share.min.session.timeout.ms: 10000, group.share.session.timeout.ms: 10000, offsets.topic.num.partitions: 1, share.coordinator.state.topic.num.partitions: 1,
      transaction.state.log.num.partitions: 1}
    topics:
      __consumer_offsets:
        replicas:
        - [b2, b1]
        config: {cleanup.policy: compact, min.insync.replicas: 1, unclean.leader.election.enable: true}
      __transaction_state: &id001
        replicas:
        - [b1]
        config: {cleanup.policy: compact, min.insync.replicas: 1}
      __share_group_state: *id001
      classic: &id002
        replicas:
        - [b1]
      modern: *id002
      behind: *id002
      lost: *id002
      input: *id002
      output: *id002
  clients:
    classic-p: {produce: classic, rate: 2/s, count: 76, starts: 4s}
    classic-a:
      consume: classic
      group: generation-is-lost
      commit: after
      config: &id003 {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    classic-b:
      consume: classic
      group: generation-is-lost
      commit: after
      config: *id003
      starts: 16s
    modern-p: {produce: modern, rate: 2/s, count: 76, starts: 4s}
    modern-a:
      consume: modern
      group: member-epoch-is-lost
      commit: after
      config: &id004 {auto.offset.reset: earliest, group.protocol: consumer}
    modern-b:
      consume: modern
      group: member-epoch-is-lost
      commit: after
      config: *id004
      starts: 16s
    behind-p: {produce: behind, rate: 2/s, count: 68, starts: 8s}
    behind-a: {consume: behind, share-group: share-member-epoch-is-lost}
    behind-b: {consume: behind, share-group: share-member-epoch-is-lost, starts: 16s}
    lost-p: {produce: lost, rate: 2/s, count: 42, starts: 21s}
    lost: {consume: lost, share-group: share-group-is-lost-but-not-its-state, starts: 15s}
    input-p: {produce: input, rate: 2/s, count: 76, starts: 4s}
    transactional-offsets-are-lost:
      transact: input
      to: output
      rate: 4/s
      abort-every: 1000
      config: {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
  steps:
  - id: lag
    at: 9s
    hold: b2 -> b1
    apis: [Fetch]
    for: 20s
  - {id: crash, at: 25s, kill: b2, for: 23s}
  - {id: crash-member, at: 32s, kill: lost, for: 4s}
  - id: empty-classic
    at: 46s
    delete-records: {partition: classic-0}
  - id: empty-modern
    at: 46s
    delete-records: {partition: modern-0}
  - id: empty-behind
    at: 46s
    delete-records: {partition: behind-0}
  - id: empty-lost
    at: 46s
    delete-records: {partition: lost-0}
  - id: empty-input
    at: 46s
    delete-records: {partition: input-0}
returns: {crash: 49.0}
outcome:
  partitions:
    classic-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    modern-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    behind-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    lost-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    input-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    output-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    classic-p:
      acknowledged: 76
      lost: 76
      duplicates: 0
      errors: {}
    modern-p:
      acknowledged: 76
      lost: 76
      duplicates: 0
      errors: {}
    behind-p:
      acknowledged: 68
      lost: 68
      duplicates: 0
      errors: {}
    lost-p:
      acknowledged: 42
      lost: 42
      duplicates: 0
      errors: {}
    input-p:
      acknowledged: 76
      lost: 76
      duplicates: 0
      errors: {}
  groups:
    generation-is-lost: {classic-p: '1111111111122222222222222222222222222222222211111111111111111111111111111111'}
    member-epoch-is-lost: {modern-p: '1111111111122222222222222222222222222222222221111111111111111111111111111111'}
    share-member-epoch-is-lost: {behind-p: '11111111111111111111111111111111111111111111111111111111111111111111'}
    share-group-is-lost-but-not-its-state: {lost-p: '111111111111111111000111111111111111111111'}
    transactional-offsets-are-lost: {input-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111'}
