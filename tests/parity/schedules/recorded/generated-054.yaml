# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.0
scenario:
  lab: v2
  name: generated-054
  duration: 30s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 1, unclean.leader.election.enable: false}
      archive:
        replicas:
        - [b2, b3]
        records: 100
        record-size: 1KB
  clients:
    retrying:
      produce: orders
      rate: 4/s
      count: 120
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 120
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 120
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, kill: b3, for: 11s, optional: true}
  - {id: fault-2, at: 8s, wipe: b1, for: 11s, optional: true}
  - {id: fault-3, at: 14s, drop: controllers -> b3, for: 14s, optional: true}
  - id: operator
    at: 7.5s
    reassign:
      partition: archive-0
      to: [b3, b1]
    optional: true
returns: {fault-1: 14.0, fault-2: 20.4}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.1, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [12.1, 'leader b2, isr b2, replicas b1 b2 b3']
    - [20.8, 'leader b2, isr b1 b2, replicas b1 b2 b3']
    - [28.3, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [6.1, 'leader b2, isr b2, replicas b2 b3']
    - [7.6, 'leader b2, isr b2, replicas b3 b1 b2']
    - [7.7, 'leader b2, isr b1 b2, replicas b3 b1 b2']
    - [12.1, 'leader b2, isr b2, replicas b3 b1 b2']
    - [20.8, 'leader b2, isr b1 b2, replicas b3 b1 b2']
    - [28.3, 'leader b3, isr b1 b3, replicas b3 b1']
  producers:
    retrying:
      acknowledged: 120
      lost: 0
      duplicates: 2
      errors: {}
    acks-all:
      acknowledged: 115
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
    acks-1:
      acknowledged: 120
      lost: 0
      duplicates: 0
      errors: {}
