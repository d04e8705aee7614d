lab: v2
name: isr-change-waits-for-old-controller
description: An ISR change goes to the paused controller that its connection leads to, although the broker knows the new one.
duration: 60s
cluster:
  brokers: 2
  controllers: 3
  config:
    broker.session.timeout.ms: 20000
    controller.socket.timeout.ms: 20000
    replica.lag.time.max.ms: 3000
  topics:
    orders: {replicas: [[b1, b2]]}
clients:
  p1: {produce: orders, rate: 2/s, acks: 1}
steps:
  - {id: freeze, at: 5s, pause: active-controller}
  - {id: cut, after: freeze + 20s, partition: {one: [b1], other: [b2]}}
expect:
  - {id: change-waits, always: isr(orders-0).size == 2, between: [cut, cut + 18s]}
  - {id: change-is-resent, eventually: isr(orders-0).size == 1, within: 30s, of: cut}
