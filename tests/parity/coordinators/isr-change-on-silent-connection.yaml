lab: v2
name: isr-change-on-silent-connection
description: Heartbeats replace their silent connection at once, but an ISR change waits for controller.socket.timeout.ms on its own.
duration: 50s
cluster:
  brokers: 2
  controllers: 1
  config:
    broker.session.timeout.ms: 15000
    controller.socket.timeout.ms: 20000
    replica.lag.time.max.ms: 3000
  topics:
    orders: {replicas: [[b1]]}
clients:
  p1: {produce: orders, rate: 2/s, acks: 1}
steps:
  - {id: grow, at: 1s, reassign: {partition: orders-0, to: [b1, b2]}}
  - {id: grown, when: isr(orders-0).size == 2, timeout: 15s}
  - {id: silence, after: grown + 2s, blackhole: b1 -> controllers}
  - {id: cut, after: silence + 6s, partition: {one: [b1], other: [b2]}}
expect:
  - {id: change-waits, always: isr(orders-0).size == 2, between: [cut, cut + 18s]}
  - {id: change-is-resent, eventually: isr(orders-0).size == 1, within: 30s, of: cut}
  - {id: session-survives, always: leader(orders-0) == b1}
