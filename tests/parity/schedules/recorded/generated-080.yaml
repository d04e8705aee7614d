# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 4.7
scenario:
  lab: v2
  name: generated-080
  duration: 15s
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
      count: 60
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 60
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 60
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, drop: controllers -> b1, for: 11s, optional: true}
  - {id: fault-2, at: 8s, kill: b3, for: 2s, optional: true}
  - id: operator
    at: 12.5s
    reassign:
      partition: orders-0
      to: [b2, b1]
    optional: true
returns: {fault-2: 14.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.6, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [11.6, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [12.6, 'leader b2, isr b2, elr b3, replicas b2 b1 b3']
    - [14.1, 'leader b2, isr b2, replicas b2 b1 b3']
    - [14.7, 'leader b2, isr b1 b2, replicas b2 b1']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [11.6, 'leader b2, isr b2, replicas b2 b3']
    - [15.4, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 60
      lost: 0
      duplicates: 1
      errors: {}
    acks-all:
      acknowledged: 28
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 17, TimeoutException: 15}
    acks-1:
      acknowledged: 59
      lost: 29
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
