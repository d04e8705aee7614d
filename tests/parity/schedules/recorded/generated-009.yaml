# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.9
scenario:
  lab: v2
  name: generated-009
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
  - {id: fault-1, at: 2s, kill: b3, for: 11s, optional: true}
  - {id: fault-2, at: 4s, pause: active-controller, for: 11s, optional: true}
  - id: fault-3
    at: 6s
    slow: brokers - b1 -> b1
    apis: [Fetch]
    latency: 10s
    for: 11s
    optional: true
  - id: operator
    at: 12.5s
    elect: {preferred: orders-0}
    optional: true
returns: {fault-1: 14.3}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [10.1, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [10.2, 'leader none, elr b1 b3, replicas b1 b2 b3']
    - [10.4, 'leader b2, isr b2, replicas b1 b2 b3']
    - [15.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [20.6, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [10.1, 'leader b3, isr b3, replicas b2 b3']
    - [10.2, 'leader none, elr b3, replicas b2 b3']
    - [15.2, 'leader none, replicas b2 b3']
    - [15.5, 'leader b3, isr b3, replicas b2 b3']
    - [16.6, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 76
      lost: 0
      duplicates: 3
      errors: {}
    acks-all:
      acknowledged: 21
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 21, NotLeaderOrFollowerException: 24, TimeoutException: 10}
    acks-1:
      acknowledged: 75
      lost: 16
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
