# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 4.5
scenario:
  lab: v2
  name: generated-085
  duration: 23s
  cluster:
    brokers: 3
    controllers: 1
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
  - id: fault-1
    at: 2s
    lose-reply: brokers
    apis: [Produce]
    clients: [retrying]
    for: 14s
    optional: true
  - {id: fault-2, at: 4s, slow: b1 -> b2, latency: 10s, for: 11s, optional: true}
  - {id: fault-3, at: 10s, pause: b2, for: 11s, optional: true}
  - id: operator
    at: 15.5s
    elect: {preferred: orders-0}
    optional: true
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [12.4, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [21.4, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [13.5, 'leader b3, isr b3, replicas b2 b3']
    - [21.3, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 82
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 10}
    acks-1:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
