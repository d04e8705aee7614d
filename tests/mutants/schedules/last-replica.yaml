# The ISR shrinks to one replica, which loses its unsynced records in a power loss. Another eligible replica returns first.
lab: v1
name: last-replica
only: [sim]
duration: 20s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  storage: {writeback: 30s}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
steps:
  - {id: cut, at: 3s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 8s}
  - {id: dark, after: alone + 1s, power-off: leader(orders-0), as: victim}
  - {id: back, after: dark + 500ms, start: $victim}
  - {id: mend, after: back + 3s, heal: cut}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
