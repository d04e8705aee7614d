# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 0.8
scenario:
  lab: v2
  name: generated-051
  duration: 24s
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
      count: 96
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 96
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 96
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, slow: b3 -> b1, latency: 2s, for: 2s, optional: true}
  - {id: fault-2, at: 8s, stop: b3, for: 14s, optional: true}
  - {id: fault-3, at: 10s, kill: b1, for: 2s, optional: true}
  - id: operator
    at: 16.5s
    reassign:
      partition: orders-0
      to: [b2, b1]
    optional: true
returns: {fault-2: 23.8, fault-3: 13.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.1, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [14.0, 'leader b2, isr b2, elr b1, replicas b1 b2 b3']
    - [14.1, 'leader b2, isr b2, replicas b1 b2 b3']
    - [14.5, 'leader b2, isr b1 b2, replicas b1 b2 b3']
    - [16.7, 'leader b2, isr b1 b2, replicas b2 b1']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [8.1, 'leader b2, isr b2, replicas b2 b3']
    - [24.5, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 96
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 78
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 13, NotLeaderOrFollowerException: 5}
    acks-1:
      acknowledged: 91
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5}
