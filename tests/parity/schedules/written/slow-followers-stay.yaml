lab: v2
name: slow-followers-stay
description: The followers' fetches take 6 s.
duration: 51s
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 2/s, acks: 1, count: 100}
steps:
  - {id: slow, at: 1s, slow: "b2,b3 -> b1", apis: [Fetch], latency: 6s, for: 49s}
