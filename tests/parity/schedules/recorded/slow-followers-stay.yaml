# Recorded on Apache Kafka by `python -m tests.parity.schedules`. Do not edit.
kafka: 4.2.0
load: 2.3
scenario:
  lab: v2
  name: slow-followers-stay
  description: The followers' fetches take 6 s.
  duration: 51s
  cluster:
    brokers: 3
    controllers: 1
    topics:
      orders:
        replicas:
        - [b1, b2, b3]
        config: {min.insync.replicas: 2}
  clients:
    p1: {produce: orders, rate: 2/s, acks: 1, count: 100}
  steps:
  - id: slow
    at: 1s
    slow: b2,b3 -> b1
    apis: [Fetch]
    latency: 6s
    for: 49s
returns: {}
outcome:
  partitions:
    orders-0:
    - [0.0, 'leader b1, isr b1 b2 b3, replicas b1 b2 b3']
  producers:
    p1:
      acknowledged: 100
      lost: 0
      duplicates: 0
      errors: {}
