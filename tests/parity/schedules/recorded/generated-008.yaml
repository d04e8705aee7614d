# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.6
scenario:
  lab: v2
  name: generated-008
  duration: 20s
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
  - {id: fault-1, at: 2s, isolate: b2, for: 14s, optional: true}
  - id: fault-2
    at: 4s
    slow: brokers - b1 -> b1
    apis: [Fetch]
    latency: 1s
    for: 14s
    optional: true
  - {id: fault-3, at: 10s, blackhole: clients -> brokers, for: 2s, optional: true}
  - id: operator
    at: 13.5s
    reassign:
      partition: orders-0
      to: [b3, b2]
    optional: true
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.2, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [13.6, 'leader b1, isr b1 b3, replicas b3 b2 b1']
    - [18.2, 'leader b3, isr b2 b3, replicas b3 b2']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [6.2, 'leader b3, isr b3, replicas b2 b3']
    - [16.2, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 80
      lost: 0
      duplicates: 5
      errors: {}
    acks-all:
      acknowledged: 50
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5, TimeoutException: 25}
    acks-1:
      acknowledged: 74
      lost: 3
      duplicates: 0
      errors: {NetworkException: 5, NotLeaderOrFollowerException: 1}
