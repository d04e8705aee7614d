# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.6
scenario:
  lab: v2
  name: generated-002
  duration: 27s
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
  - id: fault-1
    at: 2s
    lose-reply: brokers
    apis: [Produce]
    clients: [retrying]
    for: 2s
    optional: true
  - {id: fault-2, at: 8s, kill: b1, for: 14s, optional: true}
  - {id: fault-3, at: 14s, wipe: b2, for: 11s, optional: true}
  - id: operator
    at: 17.5s
    reassign:
      partition: orders-0
      to: [b3, b2]
    optional: true
returns: {fault-2: 24.1, fault-3: 26.4}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [12.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [17.6, 'leader b3, isr b3, replicas b3 b2']
    - [27.4, 'leader b3, isr b2 b3, replicas b3 b2']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [17.6, 'leader b3, isr b3, replicas b2 b3']
    - [27.3, 'leader b3, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 108
      lost: 0
      duplicates: 5
      errors: {}
    acks-all:
      acknowledged: 108
      lost: 0
      duplicates: 0
      errors: {}
    acks-1:
      acknowledged: 108
      lost: 0
      duplicates: 0
      errors: {}
