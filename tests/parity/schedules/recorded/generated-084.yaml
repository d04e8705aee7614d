# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 5.9
scenario:
  lab: v2
  name: generated-084
  duration: 26s
  cluster:
    brokers: 3
    controllers: 1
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
      count: 104
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: true}
    acks-all:
      produce: orders
      rate: 4/s
      count: 104
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 104
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - id: fault-1
    at: 2s
    lose-reply: brokers
    apis: [Produce]
    clients: [retrying]
    for: 11s
    optional: true
  - {id: fault-2, at: 8s, wipe: b1, for: 11s, optional: true}
  - id: fault-3
    at: 10s
    hold: b2 -> b1
    apis: [Fetch]
    for: 14s
    optional: true
returns: {fault-2: 22.7}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [11.8, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [24.1, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 104
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 104
      lost: 0
      duplicates: 0
      errors: {}
    acks-1:
      acknowledged: 104
      lost: 0
      duplicates: 0
      errors: {}
