# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 4.1
scenario:
  lab: v2
  name: generated-077
  duration: 23s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 1, unclean.leader.election.enable: true}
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
  - {id: fault-1, at: 2s, stop: b1, for: 2s, optional: true}
  - {id: fault-2, at: 4s, kill: b2, for: 11s, optional: true}
  - {id: fault-3, at: 10s, pause: b3, for: 11s, optional: true}
  - id: operator
    at: 21.5s
    reassign:
      partition: archive-0
      to: [b1]
    optional: true
returns: {fault-1: 10.4, fault-2: 17.8}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [2.2, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [7.6, 'leader b3, isr b3, replicas b1 b2 b3']
    - [13.7, 'leader b1, isr b1, replicas b1 b2 b3']
    - [18.6, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [21.6, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [7.6, 'leader b3, isr b3, replicas b2 b3']
    - [13.7, 'leader none, elr b3, replicas b2 b3']
    - [21.1, 'leader b3, isr b3, replicas b2 b3']
    - [21.7, 'leader b3, isr b3, replicas b1 b2 b3']
    - [22.2, 'leader b1, isr b1, replicas b1']
  producers:
    retrying:
      acknowledged: 81
      lost: 31
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 74
      lost: 29
      duplicates: 0
      errors: {NetworkException: 1, NotLeaderOrFollowerException: 1, TimeoutException: 5}
    acks-1:
      acknowledged: 74
      lost: 29
      duplicates: 0
      errors: {NetworkException: 1, NotLeaderOrFollowerException: 1, TimeoutException: 5}
