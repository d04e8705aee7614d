# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.0
scenario:
  lab: v2
  name: generated-109
  duration: 22s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 1, unclean.leader.election.enable: true}
      archive:
        replicas:
        - [b2, b3]
        records: 100
        record-size: 1KB
  clients:
    retrying:
      produce: orders
      rate: 4/s
      count: 88
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 88
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 88
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, throttle: b2 -> b3, bandwidth: 400B/s, for: 11s, optional: true}
  - {id: fault-2, at: 4s, pause: b1, for: 11s, optional: true}
  - {id: fault-3, at: 6s, wipe: b2, for: 14s, optional: true}
  - id: operator
    at: 14.5s
    reassign:
      partition: archive-0
      to: [b1, b2, b3]
    optional: true
returns: {fault-3: 21.9}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [7.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [9.9, 'leader b3, isr b3, replicas b1 b2 b3']
    - [15.5, 'leader b3, isr b1 b3, replicas b1 b2 b3']
    - [23.3, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [9.9, 'leader b3, isr b3, replicas b2 b3']
    - [14.6, 'leader b3, isr b3, replicas b1 b2 b3']
    - [15.5, 'leader b3, isr b1 b3, replicas b1 b2 b3']
    - [23.3, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
  producers:
    retrying:
      acknowledged: 88
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 78
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5, TimeoutException: 5}
    acks-1:
      acknowledged: 83
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
