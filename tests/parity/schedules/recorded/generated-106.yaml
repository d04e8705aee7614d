# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.1
scenario:
  lab: v2
  name: generated-106
  duration: 23s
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
      count: 92
      acks: all
      config: {batch.size: 0, request.timeout.ms: 3000, enable.idempotence: false}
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
  - {id: fault-1, at: 2s, hold: brokers -> clients, for: 11s, optional: true}
  - {id: fault-2, at: 4s, wipe: b3, for: 11s, optional: true}
  - {id: fault-3, at: 10s, slow: b1 -> controllers, latency: 1500ms, for: 11s, optional: true}
returns: {fault-2: 17.0}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [7.7, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [16.7, 'leader b2, isr b2, elr b1, replicas b1 b2 b3']
    - [17.9, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [23.3, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [7.7, 'leader b2, isr b2, replicas b2 b3']
    - [18.0, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 5
      errors: {}
    acks-all:
      acknowledged: 82
      lost: 0
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 5, TimeoutException: 5}
    acks-1:
      acknowledged: 86
      lost: 4
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1, TimeoutException: 5}
