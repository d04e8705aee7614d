# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.4
scenario:
  lab: v2
  name: generated-025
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
  - {id: fault-1, at: 2s, kill: b1, for: 11s, optional: true}
  - id: fault-2
    at: 4s
    lose-reply: brokers
    apis: [Produce]
    clients: [retrying]
    for: 2s
    optional: true
  - {id: fault-3, at: 6s, kill: b3, for: 11s, optional: true}
  - id: operator
    at: 4.5s
    reassign:
      partition: archive-0
      to: [b3, b1]
    optional: true
returns: {fault-1: 14.1, fault-3: 18.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [10.1, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [14.6, 'leader b2, isr b1 b2, replicas b1 b2 b3']
    - [18.6, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [4.6, 'leader b2, isr b2 b3, replicas b3 b1 b2']
    - [10.1, 'leader b2, isr b2, replicas b3 b1 b2']
    - [14.5, 'leader b2, isr b1 b2, replicas b3 b1 b2']
    - [18.5, 'leader b3, isr b1 b3, replicas b3 b1']
  producers:
    retrying:
      acknowledged: 76
      lost: 0
      duplicates: 3
      errors: {}
    acks-all:
      acknowledged: 26
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 40, TimeoutException: 10}
    acks-1:
      acknowledged: 76
      lost: 0
      duplicates: 0
      errors: {}
