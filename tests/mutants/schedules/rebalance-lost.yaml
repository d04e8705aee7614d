# A KIP-848 group rebalances twice while the coordinator's followers receive nothing, and then the coordinator crashes.
lab: v2
name: rebalance-lost
duration: 10s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, min.insync.replicas: 2, group.consumer.heartbeat.interval.ms: 100}
  topics: {orders: {partitions: 4, replication-factor: 3}}
clients:
  w1: {consume: orders, group: g1, config: {group.protocol: consumer}}
  w2: {consume: orders, group: g1, starts: 3100ms, config: {group.protocol: consumer}}
  w3: {consume: orders, group: g1, starts: 3500ms, config: {group.protocol: consumer}}
steps:
  - {id: late, at: 3s, hold: leader(__consumer_offsets-0) -> followers(__consumer_offsets-0), apis: [Fetch], for: 3s}
  - {id: crash, at: 4200ms, kill: [leader(__consumer_offsets-0), w2, w3], for: 5s}
expect:
  - {id: member-epochs-never-go-back, always: member-epochs-never-go-back}
  - {id: one-owner-at-a-time, always: one-owner-at-a-time}
