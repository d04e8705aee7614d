# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.7
scenario:
  lab: v2
  name: generated-074
  duration: 19s
  cluster:
    brokers: 3
    controllers: 3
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
      count: 76
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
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
  - {id: fault-1, at: 2s, stop: b1, for: 14s, optional: true}
  - {id: fault-2, at: 4s, kill: b2, for: 2s, optional: true}
  - {id: fault-3, at: 6s, pause: active-controller, for: 11s, optional: true}
returns: {fault-1: 19.1, fault-2: 7.0}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [2.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [12.2, 'leader b3, isr b3, elr b2, replicas b1 b2 b3']
    - [13.0, 'leader b3, isr b3, replicas b1 b2 b3']
    - [17.2, 'leader b3, isr b2 b3, replicas b1 b2 b3']
    - [19.9, 'leader b3, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [12.2, 'leader b3, isr b3, replicas b2 b3']
    - [17.2, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 76
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 23
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 52, NotLeaderOrFollowerException: 1}
    acks-1:
      acknowledged: 75
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
