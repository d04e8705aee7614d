"""A scenario that ends while a client still waits."""

PAUSED_LEADER = """
lab: v2
name: paused-leader
duration: 3s
cluster:
  controllers: 1
  config: {broker.session.timeout.ms: 3000, broker.heartbeat.interval.ms: 500}
  topics: {orders: {replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 2/s, config: {request.timeout.ms: 4000}}
steps:
  - {id: freeze, at: 1s, pause: leader(orders-0)}
"""
