# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.3
scenario:
  lab: v2
  name: replica-on-thin-link
  description: A new replica copies 2 MB at 128 KB/s.
  duration: 27s
  cluster:
    brokers: 3
    controllers: 1
    topics:
      orders:
        replicas:
        - [b1, b2]
        records: 2000
        record-size: 1KB
  steps:
  - {id: thin, at: 1s, throttle: b1 -> b3, bandwidth: 128KB/s, for: 25s}
  - id: move
    at: 2s
    reassign:
      partition: orders-0
      to: [b1, b2, b3]
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2, replicas b1 b2']
    - [2.1, 'leader b1, isr b1 b2, replicas b1 b2 b3']
    - [18.9, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
  producers: {}
