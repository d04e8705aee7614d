# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.4
scenario:
  lab: v2
  name: generated-097
  duration: 19s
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
  - id: fault-2
    at: 4s
    lose-reply: brokers
    apis: [Produce]
    clients: [retrying]
    for: 11s
    optional: true
  - {id: fault-3, at: 6s, pause: b3, for: 11s, optional: true}
  - id: operator
    at: 3.5s
    reassign:
      partition: archive-0
      to: [b1]
    optional: true
returns: {fault-1: 20.0}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [2.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [10.2, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [17.4, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [20.9, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [3.9, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [10.2, 'leader b2, isr b2, replicas b1 b2 b3']
    - [17.3, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [21.0, 'leader b1, isr b1, replicas b1']
  producers:
    retrying:
      acknowledged: 76
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 30
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 35, NotLeaderOrFollowerException: 1, TimeoutException: 10}
    acks-1:
      acknowledged: 75
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
