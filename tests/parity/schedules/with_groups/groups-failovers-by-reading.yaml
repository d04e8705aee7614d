# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.8
scenario:
  lab: v2
  name: groups-failovers-by-reading
  duration: 40s
  cluster:
    brokers: 3
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 5000, group.consumer.min.heartbeat.interval.ms: 1000,
      group.consumer.heartbeat.interval.ms: 1000, group.consumer.min.session.timeout.ms: 10000, group.consumer.session.timeout.ms: 10000,
      group.share.min.heartbeat.interval.ms: 1000, group.share.heartbeat.interval.ms: 1000, offsets.topic.num.partitions: 2,
      share.coordinator.state.topic.num.partitions: 1, transaction.state.log.num.partitions: 2, transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b2, b1, b3]
        - [b2, b1, b3]
        config: &id002 {cleanup.policy: compact, min.insync.replicas: 2}
      __transaction_state: *id001
      __share_group_state:
        replicas:
        - [b2, b1, b3]
        config: *id002
      restarted: &id003
        replicas:
        - [b1]
      orphaned: *id003
      shared: *id003
      copied: *id003
      copies: *id003
      stalled: *id003
      rebalanced: *id003
      inherited: *id003
      static: *id003
      moved:
        replicas:
        - [b2, b1]
        config: {min.insync.replicas: 1}
      abandoned: *id003
  clients:
    restarted-p: {produce: restarted, rate: 2/s, count: 56, starts: 8s}
    restarted:
      consume: restarted
      group: classic-member-restarts-below-min-isr
      commit: after
      config: &id005 {auto.offset.reset: earliest, session.timeout.ms: 10000, heartbeat.interval.ms: 1000}
    orphaned-p: {produce: orphaned, rate: 2/s, count: 56, starts: 8s}
    orphaned-a:
      consume: orphaned
      group: consumer-dies-below-min-isr
      config: &id004 {auto.offset.reset: earliest, group.protocol: consumer}
    orphaned-b:
      consume: orphaned
      group: consumer-dies-below-min-isr
      starts: 8s
      config: *id004
    shared-p: {produce: shared, rate: 2/s, count: 56, starts: 8s}
    shared: {consume: shared, share-group: one-share-member-restarts-below-min-isr}
    copied-p: {produce: copied, rate: 2/s, count: 56, starts: 8s}
    one-copier-commits-below-min-isr:
      transact: copied
      to: copies
      config: {session.timeout.ms: 10000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
    stalled-t:
      produce: stalled
      rate: 1/s
      count: 4
      starts: 9s
      transactional-id: one-stalled
      transaction: 8s
      config: {transaction.timeout.ms: 10000}
    stalled-p: {produce: stalled, rate: 2/s, count: 56, starts: 8s}
    stalled:
      consume: stalled
      group: one-transaction-times-out-below-min-isr
      config: &id006 {isolation.level: read_committed, auto.offset.reset: earliest}
    rebalanced-p: {produce: rebalanced, rate: 2/s, count: 56, starts: 8s}
    rebalanced-a:
      consume: rebalanced
      group: one-failover-in-a-rebalance
      config: *id005
    rebalanced-b:
      consume: rebalanced
      group: one-failover-in-a-rebalance
      starts: 10s
      config: *id005
    inherited-p: {produce: inherited, rate: 2/s, count: 56, starts: 8s}
    inherited-a:
      consume: inherited
      group: consumer-dies-before-a-failover
      config: *id004
    inherited-b:
      consume: inherited
      group: consumer-dies-before-a-failover
      starts: 8s
      config: *id004
    static-p: {produce: static, rate: 2/s, count: 56, starts: 8s}
    static:
      consume: static
      group: static-member-restarts-in-a-failover
      config: {auto.offset.reset: earliest, session.timeout.ms: 10000, heartbeat.interval.ms: 1000, group.instance.id: one}
    moved-p: {produce: moved, rate: 2/s, count: 56, starts: 8s}
    moved: {consume: moved, share-group: leader-and-share-coordinator-die, work: 700ms}
    abandoned-t:
      produce: abandoned
      rate: 1/s
      starts: 8s
      transactional-id: one-abandoned
      transaction: 12s
      config: {transaction.timeout.ms: 16000}
    abandoned-p: {produce: abandoned, rate: 2/s, count: 56, starts: 8s}
    abandoned:
      consume: abandoned
      group: abandoned-transaction-outlives-its-coordinator
      config: *id006
  steps:
  - id: shrink-offsets
    at: 1s
    reassign:
      partition: __consumer_offsets-0
      to: [b2, b1]
  - id: shrink-transactions
    at: 1s
    reassign:
      partition: __transaction_state-0
      to: [b2, b1]
  - {id: crash-leader, at: 9s, kill: rebalanced-a, for: 30s}
  - {id: crash-owner, at: 11s, kill: inherited-a, for: 28s}
  - {id: abandon, at: 11s, kill: abandoned-t, for: 28s}
  - {id: abandon-stalled, at: 11s, kill: stalled-t, for: 28s}
  - {id: crash, at: 13s, kill: b2, for: 26s}
  - {id: crash-static, at: 14s, kill: static, for: 2s}
  - {id: crash-orphaned, at: 14s, kill: orphaned-a, for: 25s}
  - {id: restart, at: 22s, kill: restarted, for: 2s}
  - {id: restart-shared, at: 22s, kill: shared, for: 2s}
  - id: repair-offsets
    at: 30s
    reassign:
      partition: __consumer_offsets-0
      to: [b1, b3]
  - id: repair-transactions
    at: 30s
    reassign:
      partition: __transaction_state-0
      to: [b1, b3]
  - id: empty-orphaned
    at: 16s
    every: &id007 {period: 1s, count: 21}
    delete-records: {partition: orphaned-0}
  - id: empty-shared
    at: 16s
    every: *id007
    delete-records: {partition: shared-0}
  - id: empty-copied
    at: 16s
    every: *id007
    delete-records: {partition: copied-0}
  - id: empty-stalled
    at: 16s
    every: *id007
    delete-records: {partition: stalled-0}
  - id: empty-rebalanced
    at: 16s
    every: *id007
    delete-records: {partition: rebalanced-0}
  - id: empty-inherited
    at: 16s
    every: *id007
    delete-records: {partition: inherited-0}
  - id: empty-static
    at: 16s
    every: *id007
    delete-records: {partition: static-0}
  - id: empty-abandoned
    at: 16s
    every: *id007
    delete-records: {partition: abandoned-0}
returns: {crash: 44.7}
outcome:
  partitions:
    restarted-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    orphaned-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    shared-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copied-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copies-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    stalled-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    rebalanced-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    inherited-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    static-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    moved-0:
    - [0.0, 'leader b2, isr b1 b2, replicas b2 b1']
    - [18.5, 'leader b1, isr b1, replicas b2 b1']
    - [46.6, 'leader b1, isr b1 b2, replicas b2 b1']
    abandoned-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    restarted-p:
      acknowledged: 56
      lost: 0
      duplicates: 0
      errors: {}
    orphaned-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    shared-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    copied-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    stalled-t:
      acknowledged: 1
      lost: 0
      duplicates: 0
      errors: {killed: 3}
    stalled-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    rebalanced-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    inherited-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    static-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
    moved-p:
      acknowledged: 56
      lost: 0
      duplicates: 0
      errors: {}
    abandoned-t:
      acknowledged: 1
      lost: 0
      duplicates: 0
      errors: {killed: 4}
    abandoned-p:
      acknowledged: 56
      lost: 56
      duplicates: 0
      errors: {}
  groups:
    classic-member-restarts-below-min-isr: {restarted-p: '11111111111111111111111111111111111111111111111111111111'}
    consumer-dies-below-min-isr: {orphaned-p: '11111111111100000000000000000000000000000000000011111111'}
    one-share-member-restarts-below-min-isr: {shared-p: '11111111111000000000000000000000000000000000001111111111'}
    one-copier-commits-below-min-isr: {copied-p: '11111111000000000000000000000000000000000000011111111111'}
    one-transaction-times-out-below-min-isr: {stalled-p: '11100000000000000000000000000000000000000000011111111111', stalled-t: '---0'}
    one-failover-in-a-rebalance: {rebalanced-p: '11100000000000000000000000000000000000000111111111111111'}
    consumer-dies-before-a-failover: {inherited-p: '11111110000000000000000000000000000000000001111111111111'}
    static-member-restarts-in-a-failover: {static-p: '11111111111100000000111111111111111111111111111111111111'}
    leader-and-share-coordinator-die: {moved-p: '11122211111111111111111111111111111111111111111111111111'}
    abandoned-transaction-outlives-its-coordinator: {abandoned-p: '11000000000000000000000000000000000111111111111111111111',
      abandoned-t: '----0'}
