# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.1
scenario:
  lab: v2
  name: generated-027
  duration: 27s
  cluster:
    brokers: 3
    controllers: 3
    config: {broker.heartbeat.interval.ms: 1000, broker.session.timeout.ms: 4000, replica.lag.time.max.ms: 6000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 1, unclean.leader.election.enable: false}
      archive:
        replicas:
        - [b2, b3]
        records: 100
        record-size: 1KB
  clients:
    retrying:
      produce: orders
      rate: 4/s
      count: 108
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 108
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 108
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, pause: b1, for: 11s, optional: true}
  - id: fault-2
    at: 8s
    hold: b1 -> b3
    apis: [Fetch]
    for: 11s
    optional: true
  - {id: fault-3, at: 14s, pause: active-controller, for: 11s, optional: true}
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [5.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [13.4, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    - [20.3, 'leader none, elr b1, replicas b1 b2 b3']
    - [22.3, 'leader b1, isr b1, replicas b1 b2 b3']
    - [25.2, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [25.3, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [20.3, 'leader none, elr b3, replicas b2 b3']
    - [22.7, 'leader b3, isr b3, replicas b2 b3']
    - [25.2, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 108
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 100
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 3, TimeoutException: 5}
    acks-1:
      acknowledged: 100
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 3, TimeoutException: 5}
