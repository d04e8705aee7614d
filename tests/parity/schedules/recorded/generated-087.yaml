# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 11.4
scenario:
  lab: v2
  name: generated-087
  duration: 30s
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
  - {id: fault-1, at: 2s, kill: b2, for: 14s, optional: true}
  - {id: fault-2, at: 8s, slow: b2 -> controllers, latency: 6s, for: 2s, optional: true}
  - {id: fault-3, at: 14s, pause: b1, for: 14s, optional: true}
  - id: operator
    at: 13.5s
    reassign:
      partition: orders-0
      to: [b3, b1]
    optional: true
returns: {fault-1: 18.7}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.2, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [13.6, 'leader b1, isr b1 b3, replicas b3 b1']
    - [18.2, 'leader b3, isr b3, elr b1, replicas b3 b1']
    - [29.1, 'leader b3, isr b1 b3, replicas b3 b1']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [6.2, 'leader b3, isr b3, replicas b2 b3']
    - [20.1, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 120
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 55
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 55, TimeoutException: 10}
    acks-1:
      acknowledged: 113
      lost: 2
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 2, TimeoutException: 5}
