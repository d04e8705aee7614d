# The only running replica is outside the ISR, and must not be elected.
lab: v1
name: nobody-left
duration: 16s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
steps:
  - {id: lag, at: 1s, hold: b3 -> brokers, apis: [Fetch], for: 8s}
  - {id: other, at: 1s, elect: {preferred: orders-0}}
  - {id: shrunk, after: lag, when: isr(orders-0).size == 2, timeout: 7s}
  - {id: crash, after: shrunk + 1s, kill: isr(orders-0), for: 4s}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
