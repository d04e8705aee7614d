# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.5
scenario:
  lab: v2
  name: generated-024
  duration: 23s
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
  - {id: fault-1, at: 2s, wipe: b1, for: 14s, optional: true}
  - {id: fault-2, at: 8s, kill: b2, for: 11s, optional: true}
  - {id: fault-3, at: 10s, stop: b3, for: 11s, optional: true}
returns: {fault-1: 16.9, fault-2: 19.9, fault-3: 22.2}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.6, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [10.1, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [11.6, 'leader none, elr b2 b3, replicas b1 b2 b3']
    - [19.9, 'leader none, elr b3, replicas b1 b2 b3']
    - [22.3, 'leader b3, isr b3, replicas b1 b2 b3']
    - [22.5, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [22.6, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [10.1, 'leader b2, isr b2, replicas b2 b3']
    - [11.6, 'leader none, elr b2, replicas b2 b3']
    - [19.9, 'leader none, replicas b2 b3']
    - [20.1, 'leader b2, isr b2, replicas b2 b3']
    - [22.8, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 58
      lost: 0
      duplicates: 0
      errors: {}
    acks-1:
      acknowledged: 59
      lost: 0
      duplicates: 0
      errors: {}
