# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 0.6
scenario:
  lab: v2
  name: generated-059
  duration: 26s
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
  - {id: fault-1, at: 2s, slow: b3 -> controllers, latency: 6s, for: 11s, optional: true}
  - {id: fault-2, at: 8s, kill: b2, for: 14s, optional: true}
  - {id: fault-3, at: 10s, kill: b1, for: 14s, optional: true}
returns: {fault-2: 23.1, fault-3: 25.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.8, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [8.5, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [11.8, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [12.8, 'leader b1, isr b1, replicas b1 b2 b3']
    - [13.8, 'leader none, elr b1, replicas b1 b2 b3']
    - [25.1, 'leader none, replicas b1 b2 b3']
    - [25.3, 'leader b1, isr b1, replicas b1 b2 b3']
    - [25.4, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [25.9, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [5.8, 'leader b2, isr b2, replicas b2 b3']
    - [11.8, 'leader none, elr b2, replicas b2 b3']
    - [23.1, 'leader none, replicas b2 b3']
    - [23.3, 'leader b2, isr b2, replicas b2 b3']
    - [23.4, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 102
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 99
      lost: 0
      duplicates: 0
      errors: {NetworkException: 5}
    acks-1:
      acknowledged: 104
      lost: 0
      duplicates: 0
      errors: {}
