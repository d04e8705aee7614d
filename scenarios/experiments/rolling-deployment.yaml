# Run it with: fencepost run rolling-deployment --all-variants
lab: v2
name: rolling-deployment
description: "Experiment: what a rolling restart of six consumers costs with each way to assign partitions."
duration: 90s
cluster:
  controllers: 1
  topics: {orders: {partitions: 12, replication-factor: 3}}
clients:
  shop: {produce: orders, rate: 12/s}
  worker:
    consume: orders
    group: billing
    committed: end
    instances: 6
    work: 20ms
    config:
      auto.offset.reset: earliest
      partition.assignment.strategy: org.apache.kafka.clients.consumer.RangeAssignor
steps:
  - {id: deploy, at: 5s, rolling-restart: worker, down: 5s, up: 8s}
expect:
  - {id: complete, finally: worked-at-least-once}
variants:
  cooperative:
    patch:
      clients:
        worker: {config: {partition.assignment.strategy: org.apache.kafka.clients.consumer.CooperativeStickyAssignor}}
  static:
    patch: {clients: {worker: {config: {group.instance.id: worker}}}}
  new-protocol:
    patch: {clients: {worker: {config: {group.protocol: consumer, partition.assignment.strategy: null}}}}
sweep:
  vary: {worker/instances: [2, 4, 6]}
  seeds: 1
