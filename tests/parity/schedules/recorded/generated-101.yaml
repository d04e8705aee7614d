# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 1.5
scenario:
  lab: v2
  name: generated-101
  duration: 24s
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
      count: 96
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
    acks-all:
      produce: orders
      rate: 4/s
      count: 96
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
    acks-1:
      produce: orders
      rate: 4/s
      count: 96
      acks: 1
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false, retries: 0}
  steps:
  - {id: fault-1, at: 2s, slow: controllers -> b1, latency: 1500ms, for: 11s, optional: true}
  - {id: fault-2, at: 8s, slow: controllers -> b1, latency: 6s, for: 14s, optional: true}
  - {id: fault-3, at: 10s, hold: brokers -> clients, for: 11s, optional: true}
  - id: operator
    at: 4.5s
    elect: {unclean: orders-0}
    optional: true
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [6.6, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [22.7, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 96
      lost: 0
      duplicates: 5
      errors: {}
    acks-all:
      acknowledged: 86
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5, TimeoutException: 5}
    acks-1:
      acknowledged: 90
      lost: 6
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1, TimeoutException: 5}
