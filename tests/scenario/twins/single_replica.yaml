lab: v2
name: single-replica
description: A partition loses its only replica. In the twin, no controller is left to elect a leader for the other one.
duration: 5s
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  topics: {orders: {replicas: [[b1, b2]]}, refunds: {replicas: [[b1]]}}
steps:
  - {id: crash, at: 1s, kill: b1}
variants:
  twin: {patch: {steps: {crash: {kill: [b1, c1]}}}}
expect:
  - {always: electable-partitions-led, between: [crash + 3s, crash + 3500ms]}
