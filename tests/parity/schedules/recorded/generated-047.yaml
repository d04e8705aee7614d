# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.3
scenario:
  lab: v2
  name: generated-047
  duration: 30s
  cluster:
    brokers: 3
    controllers: 3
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
      count: 120
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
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
  - {id: fault-1, at: 2s, stop: b2, for: 14s, optional: true}
  - {id: fault-2, at: 8s, wipe: b1, for: 14s, optional: true}
  - {id: fault-3, at: 14s, kill: active-controller, for: 14s, optional: true}
  - id: operator
    at: 5.5s
    reassign:
      partition: archive-0
      to: [b1, b2, b3]
    optional: true
returns: {fault-1: 18.7, fault-2: 23.2, fault-3: 29.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [2.1, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [11.8, 'leader b3, isr b3, elr b1, replicas b1 b2 b3']
    - [19.3, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [23.6, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [2.1, 'leader b3, isr b3, replicas b2 b3']
    - [5.6, 'leader b3, isr b3, replicas b1 b2 b3']
    - [5.8, 'leader b3, isr b1 b3, replicas b1 b2 b3']
    - [11.8, 'leader b3, isr b3, replicas b1 b2 b3']
    - [19.3, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [23.5, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
  producers:
    retrying:
      acknowledged: 120
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 75
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 45}
    acks-1:
      acknowledged: 120
      lost: 0
      duplicates: 0
      errors: {}
