"""A design with two kinds of failure, of which one breaks its limit. A run takes a fraction of a second."""

SMALL_FAILURES = """
lab: v2
name: small
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.min.session.timeout.ms: 1000, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {}}
clients:
  shop: {produce: orders, rate: 1/s}
  worker: {consume: orders, group: billing, committed: end, config: {session.timeout.ms: 14000}}
failures: {kinds: [broker-pause, consumer-crash], broker-pause: {for: 1s}}
expect:
  - {id: reads, finally: "delay(group:billing) < 9s"}
"""
