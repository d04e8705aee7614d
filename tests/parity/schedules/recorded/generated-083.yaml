# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 8.5
scenario:
  lab: v2
  name: generated-083
  duration: 21s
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
      count: 84
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 84
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 84
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, wipe: b1, for: 11s, optional: true}
  - {id: fault-2, at: 8s, stop: b3, for: 11s, optional: true}
returns: {fault-1: 15.4, fault-2: 25.3}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.3, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [8.1, 'leader b2, isr b2, replicas b1 b2 b3']
    - [16.1, 'leader b2, isr b1 b2, replicas b1 b2 b3']
    - [26.4, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [8.1, 'leader b2, isr b2, replicas b2 b3']
    - [26.4, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 84
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 84
      lost: 0
      duplicates: 0
      errors: {}
    acks-1:
      acknowledged: 84
      lost: 0
      duplicates: 0
      errors: {}
