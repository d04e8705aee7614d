# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.7
scenario:
  lab: v2
  name: slow-link-to-controller
  description: A leader's requests take 2.5 s to reach the controller.
  duration: 25s
  cluster:
    brokers: 3
    controllers: 1
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        records: 10
        config: {min.insync.replicas: 2}
  steps:
  - {id: slow, at: 1s, slow: b1 -> controllers, latency: 2500ms, for: 23s}
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
    - [14.3, 'leader b2, isr b2 b3, replicas b1 b2 b3']
    - [24.3, 'leader b2, isr b1 b2 b3, replicas b1 b2 b3']
  producers: {}
