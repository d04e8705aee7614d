# Describe your cluster and clients, and state your limits. Fencepost brings the failures.
lab: v2
name: game-day
description: Tries the standard failures of brokers, zones and consumers against limits on how long records wait.

cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}, {id: c2, rack: b}, {id: c3, rack: c}]
  topics:
    orders: {partitions: 6, replication-factor: 3, config: {min.insync.replicas: 2}}

clients:  # add the configs that your applications set, such as config: {request.timeout.ms: 10000}
  shop: {produce: orders, rate: 2/s, instances: 3, rack: [a, b, c]}
  worker: {consume: orders, group: billing, committed: end, instances: 3, rack: [a, b, c], work: 20ms}

failures: all  # or a list, such as [broker-silent, deploy]

expect:  # Kafka's default timeouts need limits as long as these: write your own
  - {id: writes, finally: delay(shop) < 45s}
  - {id: reads, finally: "delay(group:billing) < 75s"}
  - {id: durable, finally: no-lost-acks}
