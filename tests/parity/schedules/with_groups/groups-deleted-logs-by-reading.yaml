# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 0.6
scenario:
  lab: v2
  name: groups-deleted-logs-by-reading
  duration: 42s
  cluster:
    brokers: 1
    controllers: 1
    config: {auto.create.topics.enable: false, group.consumer.min.heartbeat.interval.ms: 1000, group.consumer.heartbeat.interval.ms: 1000,
      group.share.min.heartbeat.interval.ms: 1000, group.share.heartbeat.interval.ms: 1000, group.share.record.lock.duration.ms: 15000,
      offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 1, share.coordinator.state.topic.num.partitions: 1,
      share.coordinator.state.topic.replication.factor: 1, share.coordinator.state.topic.min.isr: 1, transaction.state.log.num.partitions: 1,
      transaction.state.log.replication.factor: 1, transaction.state.log.min.isr: 1, transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b1]
        config: {cleanup.policy: compact}
      __transaction_state: *id001
      __share_group_state: *id001
      classic: &id002
        replicas:
        - [b1]
      modern: *id002
      shared: *id002
      open: *id002
      input: *id002
      output: *id002
  clients:
    classic-p: {produce: classic, rate: 2/s, count: 56, starts: 6s}
    classic:
      consume: classic
      group: classic-group-loses-its-topic
      commit: after
      config: &id003 {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    modern-p: {produce: modern, rate: 2/s, count: 56, starts: 6s}
    modern:
      consume: modern
      group: consumer-group-loses-its-topic
      commit: after
      config: {auto.offset.reset: earliest, group.protocol: consumer}
    shared-p: {produce: shared, rate: 2/s, count: 56, starts: 6s}
    shared: {consume: shared, share-group: share-group-loses-both-topics}
    open-t:
      produce: open
      rate: 2/s
      count: 56
      starts: 6s
      transactional-id: open
      transaction: 8s
      config: {transaction.timeout.ms: 12000}
    open-p: {produce: open, rate: 2/s, count: 56, starts: 6s}
    open:
      consume: open
      group: open-transaction-loses-its-log
      starts: 22s
      config: {isolation.level: read_committed, auto.offset.reset: earliest}
    input-p: {produce: input, rate: 2/s, count: 56, starts: 6s}
    copier-loses-both-topics:
      transact: input
      to: output
      rate: 4/s
      abort-every: 1000
      config: {auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
  steps:
  - {id: delete-offsets, at: 18s, delete-topic: __consumer_offsets}
  - {id: delete-transactions, at: 18s, delete-topic: __transaction_state}
  - {id: delete-shares, at: 18s, delete-topic: __share_group_state}
  - id: empty-classic
    at: 40s
    delete-records: {partition: classic-0}
  - id: empty-modern
    at: 40s
    delete-records: {partition: modern-0}
  - id: empty-shared
    at: 40s
    delete-records: {partition: shared-0}
  - id: empty-open
    at: 40s
    delete-records: {partition: open-0}
  - id: empty-input
    at: 40s
    delete-records: {partition: input-0}
returns: {}
outcome:
  partitions:
    classic-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    modern-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    shared-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    open-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    input-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    output-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    classic-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    modern-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    shared-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    open-t:
      acknowledged: 40
      lost: 40
      duplicates: 0
      errors: {InvalidPidMappingException: 16}
    open-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    input-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
  groups:
    classic-group-loses-its-topic: {classic-p: '22222222222222222222222222211111111111111111111111111111'}
    consumer-group-loses-its-topic: {modern-p: '22222222222222222222222222211111111111111111111111111111'}
    share-group-loses-both-topics: {shared-p: '11111111111111111111111111000000111111111111111111111111'}
    open-transaction-loses-its-log: {open-p: '11111111111111111000000000000000000000000000000000000000', open-t: 1111111111111111----------------000000000000000000000000}
    copier-loses-both-topics: {input-p: '11111111111111111111111100000000000000000000000000000000'}
