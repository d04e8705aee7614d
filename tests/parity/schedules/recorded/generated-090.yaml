# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 13.0
scenario:
  lab: v2
  name: generated-090
  duration: 15s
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
      count: 60
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 60
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 60
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, slow: b1 -> controllers, latency: 500ms, for: 11s, optional: true}
  - {id: fault-2, at: 4s, wipe: b3, for: 2s, optional: true}
  - {id: fault-3, at: 10s, slow: clients -> brokers, latency: 1s, for: 2s, optional: true}
  - id: operator
    at: 12.5s
    elect: {unclean: archive-0}
    optional: true
returns: {fault-2: 8.8}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.4, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [11.7, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [8.4, 'leader b2, isr b2, replicas b2 b3']
    - [10.4, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 60
      lost: 0
      duplicates: 2
      errors: {}
    acks-all:
      acknowledged: 55
      lost: 0
      duplicates: 0
      errors: {TimeoutException: 5}
    acks-1:
      acknowledged: 60
      lost: 0
      duplicates: 0
      errors: {}
