# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.8
scenario:
  lab: v2
  name: generated-068
  duration: 23s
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
    slow: brokers - b1 -> b1
    apis: [Fetch]
    latency: 10s
    for: 11s
    optional: true
  - {id: fault-2, at: 8s, pause: controllers - active-controller, for: 11s, optional: true}
  - {id: fault-3, at: 10s, stop: b3, for: 11s, optional: true}
returns: {fault-3: 23.9}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [9.7, 'leader b1, isr b1, elr b2 b3, replicas b1 b2 b3']
    - [22.3, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [24.6, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [11.3, 'leader b2, isr b2, replicas b2 b3']
    - [24.6, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 11
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 51, TimeoutException: 30}
    acks-1:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
