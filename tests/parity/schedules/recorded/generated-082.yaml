# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 14.2
scenario:
  lab: v2
  name: generated-082
  duration: 23s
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
  - {id: fault-1, at: 2s, throttle: b3 -> b1, bandwidth: 400B/s, for: 2s, optional: true}
  - {id: fault-2, at: 4s, kill: b2, for: 14s, optional: true}
  - {id: fault-3, at: 10s, slow: b2 -> b1, latency: 10s, for: 11s, optional: true}
  - id: operator
    at: 13.5s
    reassign:
      partition: orders-0
      to: [b1, b3]
    optional: true
returns: {fault-2: 22.7}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.0, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [13.6, 'leader b1, isr b1 b3, replicas b1 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [8.0, 'leader b3, isr b3, replicas b2 b3']
    - [24.4, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 87
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
    acks-1:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
