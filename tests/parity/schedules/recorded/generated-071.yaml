# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.3
scenario:
  lab: v2
  name: generated-071
  duration: 27s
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
      count: 108
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 108
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 108
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, kill: b3, for: 14s, optional: true}
  - {id: fault-2, at: 8s, slow: b1 -> b3, latency: 500ms, for: 2s, optional: true}
  - {id: fault-3, at: 14s, stop: b2, for: 11s, optional: true}
  - id: operator
    at: 16.5s
    elect: {preferred: orders-0}
    optional: true
returns: {fault-1: 21.6, fault-3: 30.2}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.4, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [14.1, 'leader b1, isr b1, replicas b1 b2 b3']
    - [22.7, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [31.1, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [5.4, 'leader b2, isr b2, replicas b2 b3']
    - [14.1, 'leader none, elr b2, replicas b2 b3']
    - [30.8, 'leader b2, isr b2, replicas b2 b3']
    - [32.1, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 108
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 103
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
    acks-1:
      acknowledged: 108
      lost: 0
      duplicates: 0
      errors: {}
