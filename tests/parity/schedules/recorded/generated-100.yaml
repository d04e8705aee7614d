# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.9
scenario:
  lab: v2
  name: generated-100
  duration: 26s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 2, unclean.leader.election.enable: false}
      archive:
        replicas:
        - [b2, b3]
        records: 100
        record-size: 1KB
  clients:
    retrying:
      produce: orders
      rate: 4/s
      count: 104
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 104
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 104
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, kill: b2, for: 11s, optional: true}
  - {id: fault-2, at: 8s, wipe: b3, for: 14s, optional: true}
  - {id: fault-3, at: 10s, pause: b1, for: 14s, optional: true}
  - id: operator
    at: 7.5s
    elect: {preferred: orders-0}
    optional: true
returns: {fault-1: 15.2, fault-2: 23.7}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.9, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [11.9, 'leader b1, isr b1, elr b3, replicas b1 b2 b3']
    - [13.9, 'leader none, elr b1 b3, replicas b1 b2 b3']
    - [23.7, 'leader none, elr b1, replicas b1 b2 b3']
    - [24.1, 'leader b1, isr b1, replicas b1 b2 b3']
    - [24.5, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [25.5, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [5.9, 'leader b3, isr b3, replicas b2 b3']
    - [11.9, 'leader none, elr b3, replicas b2 b3']
    - [23.7, 'leader none, replicas b2 b3']
    - [24.0, 'leader b3, isr b3, replicas b2 b3']
    - [24.4, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 104
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 94
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 10}
    acks-1:
      acknowledged: 95
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 4, TimeoutException: 5}
