# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.0
scenario:
  lab: v2
  name: generated-015
  duration: 18s
  cluster:
    brokers: 3
    controllers: 3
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
      count: 72
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 72
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 72
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, pause: b3, for: 2s, optional: true}
  - {id: fault-2, at: 8s, isolate: active-controller, for: 2s, optional: true}
  - {id: fault-3, at: 14s, throttle: b1 -> b3, bandwidth: 400B/s, for: 2s, optional: true}
  - id: operator
    at: 13.5s
    elect: {unclean: archive-0}
    optional: true
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
    acks-1:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
