# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.1
scenario:
  lab: v2
  name: generated-107
  duration: 23s
  cluster:
    brokers: 3
    controllers: 3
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
  - {id: fault-1, at: 2s, slow: b1 -> controllers, latency: 1500ms, for: 11s, optional: true}
  - {id: fault-2, at: 8s, drop: controllers -> b1, for: 2s, optional: true}
  - {id: fault-3, at: 10s, isolate: active-controller, for: 11s, optional: true}
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.1, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [16.1, 'leader b2, isr b2, elr b3, replicas b1 b2 b3']
    - [21.3, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [21.6, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
    archive-0:
    - [0.0, 'leader b2, isr b2 b3, replicas b2 b3']
    - [16.1, 'leader b2, isr b2, replicas b2 b3']
    - [21.2, 'leader b2, isr b2 b3, replicas b2 b3']
  producers:
    retrying:
      acknowledged: 92
      lost: 0
      duplicates: 0
      errors: {}
    acks-all:
      acknowledged: 66
      lost: 0
      duplicates: 0
      errors: {NotEnoughReplicasException: 21, TimeoutException: 5}
    acks-1:
      acknowledged: 91
      lost: 43
      duplicates: 0
      errors: {NotLeaderOrFollowerException: 1}
