# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.3
scenario:
  lab: v2
  name: generated-105
  duration: 20s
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
      count: 80
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 80
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 80
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, slow: b3 -> b1, latency: 2s, for: 2s, optional: true}
  - {id: fault-2, at: 4s, pause: b1, for: 14s, optional: true}
  - {id: fault-3, at: 6s, wipe: b3, for: 11s, optional: true}
returns: {fault-3: 19.2}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [10.1, 'leader b2, isr b2, replicas b1 b2 b3']
    - [18.5, 'leader b2, isr b1 b2, replicas b1 b2 b3']
    - [19.9, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [10.1, 'leader b2, isr b2, replicas b2 b3']
    - [19.8, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 80
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 75
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
    acks-1:
      acknowledged: 75
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
