lab: v2
name: empty-last-leader
description: All brokers crash, and the last leader returns with an empty disk.
duration: 16s
cluster:
  brokers: 3
  controllers: 1
  config: {broker.session.timeout.ms: 4000, broker.heartbeat.interval.ms: 1000}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all, count: 40}
steps:
  - {id: crash-b2, at: 4s, kill: b2, for: 11s}
  - {id: crash-b3, at: 4s, kill: b3, for: 11s}
  - {id: disk, at: 10s, wipe: b1, for: 5s}
