# Run it with: fencepost tune zone-loss-and-pause
lab: v2
name: zone-loss-and-pause
description: A consumer's session must be short enough for a lost zone, and long enough for a pause.
duration: 12s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}, {id: c2, rack: b}, {id: c3, rack: c}]
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 500}
  topics: {orders: {replicas: [[b1, b2, b3], [b2, b3, b1]]}}
clients:
  shop: {produce: orders, rate: 2/s, rack: c}
  east: {consume: orders, group: billing, rack: a, commit: after, config: {auto.offset.reset: earliest}}
  west: {consume: orders, group: billing, rack: b, commit: after, config: {auto.offset.reset: earliest}}
variants:
  # With Kafka's defaults, the group waits too long for its lost member. A shorter session.timeout.ms would help.
  zone:
    patch:
      steps: [{at: 4s, kill: rack(a)}]
      expect:
        - {id: writes-resume, finally: delay(shop) < 20s}
        - {id: reads-resume, finally: "delay(group:billing) < 35s"}
    verdicts: {reads-resume: violated}
  # But a session must outlast a garbage collection.
  pause:
    patch:
      steps: [{at: 4s, pause: east, for: 7s}]
      expect: [{id: no-rebalance, finally: rebalances(billing) == 0}]
