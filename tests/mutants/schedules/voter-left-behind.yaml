# A voter that the active controller cannot reach is the first to campaign when the other two restart.
lab: v1
name: voter-left-behind
duration: 9s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: cut, at: 1s, partition: {one: [active-controller], other: [one(controllers - active-controller)]}, for: 5s, as: split}
  - {id: changes, at: 2s, restart: one(brokers)}
  - {id: crash, at: 4s, kill: controllers - $split.other, for: 100ms}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
