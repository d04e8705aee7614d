# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.2
scenario:
  lab: v2
  name: generated-055
  duration: 19s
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
      count: 76
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 76
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 76
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, pause: b1, for: 14s, optional: true}
  - {id: fault-2, at: 4s, kill: b2, for: 11s, optional: true}
  - {id: fault-3, at: 6s, slow: controllers -> controllers, latency: 200ms, for: 11s, optional: true}
  - id: operator
    at: 15.5s
    reassign:
      partition: archive-0
      to: [b1]
    optional: true
returns: {fault-2: 15.9}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [7.8, 'leader b3, isr b3, elr b2, replicas b1 b2 b3']
    - [15.9, 'leader b3, isr b3, replicas b1 b2 b3']
    - [17.2, 'leader b3, isr b1 b3, replicas b1 b2 b3']
    - [17.3, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [7.8, 'leader b3, isr b3, replicas b2 b3']
    - [15.9, 'leader b3, isr b3, replicas b1 b2 b3']
    - [17.0, 'leader b1, isr b1, replicas b1']
  producers:
    retrying:
      acknowledged: 76
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 16
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 55, TimeoutException: 5}
    acks-1:
      acknowledged: 66
      lost: 11
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5, TimeoutException: 5}
