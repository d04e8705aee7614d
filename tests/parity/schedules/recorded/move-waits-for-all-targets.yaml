# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 3.2
scenario:
  lab: v2
  name: move-waits-for-all-targets
  description: A reassignment starts while an existing target replica is down.
  duration: 16s
  cluster:
    brokers: 4
    controllers: 1
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        records: 10
        config: {min.insync.replicas: 2}
  steps:
  - {id: down, at: 1s, stop: b2, for: 12s}
  - id: move
    at: 5s
    reassign:
      partition: orders-0
      to: [b1, b2, b4]
returns: {down: 18.0}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [1.2, 'leader b1, isr b1 b3, replicas b1 b2 b3']
    - [5.2, 'leader b1, isr b1 b3, replicas b1 b2 b4 b3']
    - [5.9, 'leader b1, isr b1 b3 b4, replicas b1 b2 b4 b3']
    - [19.2, 'leader b1, isr b1 b2 b4, replicas b1 b2 b4']
  producers: {}
