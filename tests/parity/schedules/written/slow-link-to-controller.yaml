lab: v2
name: slow-link-to-controller
description: A leader's requests take 2.5 s to reach the controller.
duration: 25s
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]], records: 10, config: {min.insync.replicas: 2}}}
steps:
  - {id: slow, at: 1s, slow: b1 -> controllers, latency: 2500ms, for: 23s}
