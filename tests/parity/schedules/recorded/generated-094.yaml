# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.0
scenario:
  lab: v2
  name: generated-094
  duration: 18s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 2, unclean.leader.election.enable: true}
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
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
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
  - {id: fault-1, at: 2s, kill: b1, for: 14s, optional: true}
  - {id: fault-2, at: 4s, kill: b2, for: 2s, optional: true}
returns: {fault-1: 18.1, fault-2: 7.7}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [7.7, 'leader b3, isr b3, replicas b1 b2 b3']
    - [8.5, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [18.9, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [7.7, 'leader b3, isr b3, replicas b2 b3']
    - [8.4, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 47
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 25}
    acks-1:
      acknowledged: 72
      lost: 0
      duplicates: 0
      errors: {}
