# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.7
scenario:
  lab: v2
  name: empty-last-leader
  description: All brokers crash, and the last leader returns with an empty disk.
  duration: 16s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.session.timeout.ms: 4000, broker.heartbeat.interval.ms: 1000}
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 2}
  clients:
    p1: {produce: orders, rate: 20/s, acks: all, count: 40}
  steps:
  - {id: crash-b2, at: 4s, kill: b2, for: 11s}
  - {id: crash-b3, at: 4s, kill: b3, for: 11s}
  - {id: disk, at: 10s, wipe: b1, for: 5s}
returns: {crash-b3: 23.0, crash-b2: 23.5, disk: 26.1}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [8.3, 'leader b1, isr b1, elr b2, replicas b1 b2 b3']
    - [13.9, 'leader none, elr b1 b2, replicas b1 b2 b3']
    - [23.5, 'leader none, elr b1, replicas b1 b2 b3']
    - [26.2, 'leader none, replicas b1 b2 b3']
    - [27.2, 'leader b1, isr b1, replicas b1 b2 b3']
    - [27.7, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [28.2, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
  producers:
    p1:
      acknowledged: 40
      lost: 40
      duplicates: 0
      errors: {}
