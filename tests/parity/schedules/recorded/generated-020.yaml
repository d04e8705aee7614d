# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.9
scenario:
  lab: v2
  name: generated-020
  duration: 20s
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
      count: 80
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 80
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 80
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, kill: b2, for: 2s, optional: true}
  - {id: fault-2, at: 4s, isolate: active-controller, for: 14s, optional: true}
  - {id: fault-3, at: 6s, pause: b3, for: 11s, optional: true}
returns: {fault-1: 5.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [11.4, 'leader none, elr b2 b3, replicas b1 b2 b3']
    - [12.2, 'leader none, elr b3, replicas b1 b2 b3']
    - [19.1, 'leader b3, isr b3, replicas b1 b2 b3']
    - [19.3, 'leader b3, isr b1 b3, replicas b1 b2 b3']
    - [19.5, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [11.4, 'leader none, elr b2, replicas b2 b3']
    - [12.2, 'leader none, replicas b2 b3']
    - [12.3, 'leader b2, isr b2, replicas b2 b3']
    - [19.3, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 80
      lost: 0
      duplicates: 3
      errors: {}
    acks-all:
      acknowledged: 39
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 26, TimeoutException: 15}
    acks-1:
      acknowledged: 77
      lost: 22
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 3}
