# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.3
scenario:
  lab: v2
  name: generated-102
  duration: 23s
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
      count: 92
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 92
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 92
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, slow: controllers -> b1, latency: 6s, for: 14s, optional: true}
  - {id: fault-2, at: 4s, wipe: b2, for: 14s, optional: true}
  - {id: fault-3, at: 10s, pause: b1, for: 11s, optional: true}
  - id: operator
    at: 16.5s
    reassign:
      partition: archive-0
      to: [b1, b2]
    optional: true
returns: {fault-2: 19.8}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.7, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [7.7, 'leader b3, isr b3, replicas b1 b2 b3']
    - [21.2, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [21.4, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [7.7, 'leader b3, isr b3, replicas b2 b3']
    - [16.6, 'leader b3, isr b3, replicas b1 b2 b3']
    - [21.2, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [21.4, 'leader b1, isr b1 b2, replicas b1 b2']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 82
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 10}
    acks-1:
      acknowledged: 87
      lost: 14
      duplicates: 0
      errors: {TimeoutException: 5}
