lab: v2
name: move-waits-for-all-targets
description: A reassignment starts while an existing target replica is down.
duration: 16s
cluster:
  brokers: 4
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]], records: 10, config: {min.insync.replicas: 2}}}
steps:
  - {id: down, at: 1s, stop: b2, for: 12s}
  - {id: move, at: 5s, reassign: {partition: orders-0, to: [b1, b2, b4]}}
