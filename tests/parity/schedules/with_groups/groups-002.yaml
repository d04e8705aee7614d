# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.5
scenario:
  lab: v2
  name: groups-002
  duration: 44s
  cluster:
    brokers: 2
    controllers: 1
    config: {auto.create.topics.enable: false, broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, group.consumer.min.session.timeout.ms: 10000,
      group.consumer.session.timeout.ms: 10000, group.share.min.session.timeout.ms: 10000, group.share.session.timeout.ms: 10000,
      group.share.record.lock.duration.ms: 15000, offsets.topic.num.partitions: 1, share.coordinator.state.topic.num.partitions: 1,
      transaction.state.log.num.partitions: 1}
    topics:
      __consumer_offsets: &id001
        replicas:
        - [b2, b1]
        config: {cleanup.policy: compact, min.insync.replicas: 1}
      __transaction_state: *id001
      __share_group_state: *id001
      classic-0:
        replicas:
        - &id002 [b1]
        - *id002
      consumer-1:
        replicas:
        - &id003 [b1]
        - *id003
      share-2:
        replicas:
        - &id004 [b1]
        - *id004
      share-3:
        replicas: &id018
        - [b1]
      copier-4: &id006
        replicas:
        - &id005 [b1]
        - *id005
      copier-4-out: *id006
      classic-5:
        replicas:
        - &id007 [b1]
        - *id007
      consumer-6:
        replicas:
        - &id008 [b1]
        - *id008
      share-7:
        replicas: &id019
        - [b1]
      share-8:
        replicas:
        - &id009 [b1]
        - *id009
      copier-9: &id011
        replicas:
        - &id010 [b1]
        - *id010
      copier-9-out: *id011
      classic-10:
        replicas:
        - &id012 [b1]
        - *id012
      consumer-11:
        replicas: &id020
        - [b1]
      share-12:
        replicas:
        - [b1]
      share-13:
        replicas:
        - [b1]
      copier-14: &id013
        replicas:
        - [b1]
      copier-14-out: *id013
      classic-15:
        replicas:
        - &id014 [b1]
        - *id014
      consumer-16:
        replicas:
        - &id015 [b1]
        - *id015
      share-17:
        replicas:
        - &id016 [b1]
        - *id016
      share-18:
        replicas:
        - [b1]
      copier-19: &id017
        replicas:
        - [b1]
      copier-19-out: *id017
  clients:
    classic-0-p: {produce: classic-0, rate: 4/s, count: 88}
    classic-0-a:
      consume: classic-0
      group: classic-0
      commit: after
      config: {group.protocol: classic, auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    consumer-1-p: {produce: consumer-1, rate: 4/s, count: 88}
    consumer-1-a:
      consume: consumer-1
      group: consumer-1
      commit: after
      config: {group.protocol: consumer, auto.offset.reset: earliest}
    consumer-1-b:
      consume: consumer-1
      group: consumer-1
      commit: after
      config: {group.protocol: consumer, auto.offset.reset: earliest}
      starts: 13s
    share-2-p: {produce: share-2, rate: 4/s, count: 88}
    share-2-a: {consume: share-2, share-group: share-2}
    share-3-p: {produce: share-3, rate: 4/s, count: 16}
    share-3-a: {consume: share-3, share-group: share-3}
    copier-4-p: {produce: copier-4, rate: 4/s, count: 88}
    copier-4:
      transact: copier-4
      to: copier-4-out
      rate: 1/s
      config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
    classic-5-p: {produce: classic-5, rate: 4/s, count: 88}
    classic-5-a:
      consume: classic-5
      group: classic-5
      commit: after
      config: {group.protocol: classic, auto.offset.reset: latest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    consumer-6-p: {produce: consumer-6, rate: 4/s, count: 88}
    consumer-6-a:
      consume: consumer-6
      group: consumer-6
      commit: after
      config: {group.protocol: consumer, auto.offset.reset: latest}
    share-7-p: {produce: share-7, rate: 4/s, count: 16}
    share-7-a: {consume: share-7, share-group: share-7}
    share-8-p: {produce: share-8, rate: 4/s, count: 88}
    share-8-a: {consume: share-8, share-group: share-8}
    copier-9-p: {produce: copier-9, rate: 4/s, count: 88}
    copier-9:
      transact: copier-9
      to: copier-9-out
      rate: 1/s
      config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
    classic-10-p: {produce: classic-10, rate: 4/s, count: 88}
    classic-10-a:
      consume: classic-10
      group: classic-10
      commit: after
      config: {group.protocol: classic, auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    consumer-11-p: {produce: consumer-11, rate: 4/s, count: 60}
    consumer-11-a:
      consume: consumer-11
      group: consumer-11
      commit: after
      config: {group.protocol: consumer, auto.offset.reset: latest}
    share-12-p: {produce: share-12, rate: 4/s, count: 88, size: 1KB}
    share-12-a: {consume: share-12, share-group: share-12}
    share-13-p: {produce: share-13, rate: 4/s, count: 88}
    share-13-a: {consume: share-13, share-group: share-13}
    share-13-b: {consume: share-13, share-group: share-13, starts: 2s}
    copier-14-p: {produce: copier-14, rate: 4/s, count: 88}
    copier-14:
      transact: copier-14
      to: copier-14-out
      rate: 1/s
      config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
    classic-15-p: {produce: classic-15, rate: 4/s, count: 88}
    classic-15-a:
      consume: classic-15
      group: classic-15
      commit: after
      config: {group.protocol: classic, auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}
    consumer-16-p: {produce: consumer-16, rate: 4/s, count: 88}
    consumer-16-a:
      consume: consumer-16
      group: consumer-16
      commit: after
      config: {group.protocol: consumer, auto.offset.reset: latest}
    share-17-p: {produce: share-17, rate: 4/s, count: 88}
    share-17-a: {consume: share-17, share-group: share-17}
    share-18-p: {produce: share-18, rate: 4/s, count: 88}
    share-18-a: {consume: share-18, share-group: share-18}
    copier-19-p: {produce: copier-19, rate: 4/s, count: 88}
    copier-19:
      transact: copier-19
      to: copier-19-out
      rate: 1/s
      config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}
  steps:
  - {id: coordinators, at: 16s, kill: b2, for: 8s, optional: true}
  - {id: classic-0-step-0, at: 7s, stop: classic-0-a, for: 6s, optional: true}
  - {id: consumer-1-step-0, at: 14s, kill: consumer-1-a, optional: true}
  - {id: share-2-step-0, at: 2s, kill: share-2-a, for: 6s, optional: true}
  - id: share-3-step-0
    at: 1s
    config:
      group: share-3
      set: {share.auto.offset.reset: earliest}
    optional: true
  - {id: share-3-step-1, at: 6s, delete-topic: share-3, optional: true}
  - id: share-3-step-2
    at: 9s
    create-topic:
      topic: share-3
      replicas: *id018
    optional: true
  - id: share-3-step-3
    at: 12s
    produce: {topic: share-3, count: 12}
    optional: true
  - {id: copier-4-step-0, at: 13s, stop: copier-4, for: 6s, optional: true}
  - {id: classic-5-step-0, at: 2s, kill: classic-5-a, for: 6s, optional: true}
  - {id: consumer-6-step-0, at: 7s, stop: consumer-6-a, for: 6s, optional: true}
  - {id: share-7-step-0, at: 6s, delete-topic: share-7, optional: true}
  - id: share-7-step-1
    at: 9s
    create-topic:
      topic: share-7
      replicas: *id019
    optional: true
  - id: share-7-step-2
    at: 12s
    produce: {topic: share-7, count: 12}
    optional: true
  - {id: share-8-step-0, at: 13s, stop: share-8-a, for: 6s, optional: true}
  - {id: copier-9-step-0, at: 13s, stop: copier-9, for: 6s, optional: true}
  - {id: classic-10-step-0, at: 13s, kill: classic-10-a, for: 6s, optional: true}
  - {id: consumer-11-step-0, at: 17s, delete-topic: consumer-11, optional: true}
  - id: consumer-11-step-1
    at: 20s
    create-topic:
      topic: consumer-11
      replicas: *id020
    optional: true
  - id: consumer-11-step-2
    at: 23s
    produce: {topic: consumer-11, count: 12}
    optional: true
  - id: share-12-step-0
    at: 2s
    quota: {client: share-12-a, consumer-byte-rate: 2KB/s}
    optional: true
  - id: share-13-step-0
    at: 1s
    config:
      group: share-13
      set: {share.auto.offset.reset: earliest}
    optional: true
  - {id: share-13-step-1, at: 3s, kill: share-13-a, optional: true}
  - {id: copier-14-step-0, at: 7s, kill: copier-14, for: 6s, optional: true}
  - {id: classic-15-step-0, at: 7s, pause: classic-15-a, for: 13s, optional: true}
  - {id: consumer-16-step-0, at: 13s, pause: consumer-16-a, for: 13s, optional: true}
  - id: share-17-step-0
    at: 1s
    config:
      group: share-17
      set: {share.auto.offset.reset: earliest}
    optional: true
  - {id: share-17-step-1, at: 7s, stop: share-17-a, for: 6s, optional: true}
  - {id: share-18-step-0, at: 2s, pause: share-18-a, for: 13s, optional: true}
  - {id: copier-19-step-0, at: 13s, stop: copier-19, for: 6s, optional: true}
returns: {coordinators: 27.2}
outcome:
  partitions:
    classic-0-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-0-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-1-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-1-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-2-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-2-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-3-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-4-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-4-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-4-out-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-4-out-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-5-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-5-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-6-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-6-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-7-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-8-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-8-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-9-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-9-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-9-out-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-9-out-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-10-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-10-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-11-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-12-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-13-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-14-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-14-out-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-15-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    classic-15-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-16-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    consumer-16-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-17-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-17-1:
    - [0.0, 'leader b1, isr b1, replicas b1']
    share-18-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-19-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
    copier-19-out-0:
    - [0.0, 'leader b1, isr b1, replicas b1']
  producers:
    classic-0-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    consumer-1-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-2-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-3-p:
      acknowledged: 16
      lost: 16
      duplicates: 0
      errors: {}
    copier-4-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    classic-5-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    consumer-6-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-7-p:
      acknowledged: 16
      lost: 16
      duplicates: 0
      errors: {}
    share-8-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    copier-9-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    classic-10-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    consumer-11-p:
      acknowledged: 60
      lost: 60
      duplicates: 0
      errors: {}
    share-12-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-13-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    copier-14-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    classic-15-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    consumer-16-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-17-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    share-18-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    copier-19-p:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
  groups:
    classic-0: {classic-0-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    consumer-1: {consumer-1-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    share-2: {share-2-p: '0000000000000000000000000000000000101010101010101010101111111111111111111111111111111111'}
    share-3: {share-3-p: '0000000000000000', share-3-step-3: '111111111111'}
    copier-4: {copier-4-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    classic-5: {classic-5-p: '0000000000000000000000000000000000000000111111111111111111111111111111111111111111111111'}
    consumer-6: {consumer-6-p: '0000011111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    share-7: {share-7-p: '0000000000000000', share-7-step-2: '000000000000'}
    share-8: {share-8-p: '0000000000000000000000000111111111111111111111111111111111111111111111111111111111111111'}
    copier-9: {copier-9-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    classic-10: {classic-10-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    consumer-11: {consumer-11-p: '000001111111111111111111111111111111111111111111111111111111', consumer-11-step-2: '111111111111'}
    share-12: {share-12-p: '0000000000000000000000000111111111111111111111111111111111111000000000000000000111111111'}
    share-13: {share-13-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    copier-14: {copier-14-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    classic-15: {classic-15-p: '1111111111111111111111111111211111111111111111111111111111111111111111111111111111111111'}
    consumer-16: {consumer-16-p: '0000011111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    share-17: {share-17-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
    share-18: {share-18-p: '0000000000000000000000000000000000000000000000000000000000000111111111111111111111111111'}
    copier-19: {copier-19-p: '1111111111111111111111111111111111111111111111111111111111111111111111111111111111111111'}
