# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 0.9
scenario:
  lab: v2
  name: generated-032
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
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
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
  - {id: fault-1, at: 2s, stop: b1, for: 14s, optional: true}
  - {id: fault-2, at: 4s, kill: b3, for: 11s, optional: true}
  - {id: fault-3, at: 10s, kill: b2, for: 14s, optional: true}
  - id: operator
    at: 18.5s
    reassign:
      partition: archive-0
      to: [b3, b1]
    optional: true
returns: {fault-1: 18.5, fault-2: 16.0, fault-3: 25.3}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [2.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [8.3, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [14.3, 'leader none, elr b2 b3, replicas b1 b2 b3']
    - [16.0, 'leader none, elr b2, replicas b1 b2 b3']
    - [25.3, 'leader none, replicas b1 b2 b3']
    - [25.5, 'leader b2, isr b2, replicas b1 b2 b3']
    - [25.7, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [25.9, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [8.3, 'leader b2, isr b2, replicas b2 b3']
    - [14.3, 'leader none, elr b2, replicas b2 b3']
    - [18.9, 'leader none, elr b2, replicas b3 b1 b2']
    - [25.3, 'leader none, replicas b3 b1 b2']
    - [25.5, 'leader b2, isr b2, replicas b3 b1 b2']
    - [25.7, 'leader b2, isr b2 b3, replicas b3 b1 b2']
    - [25.8, 'leader b3, isr b1 b3, replicas b3 b1']
  producers:
    retrying:
      acknowledged: 94
      lost: 0
      duplicates: 3
      errors: {}
    acks-all:
      acknowledged: 65
      lost: 0
      duplicates: 0
      errors: {NetworkException: 5, NotLeaderOrFollowerException: 1, TimeoutException: 5}
    acks-1:
      acknowledged: 90
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
