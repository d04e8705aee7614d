# An isolated voter returns. With PreVote, it causes no election.
lab: v1
name: returning-voter
duration: 10s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: led, when: active-controller != none}
  - {id: away, at: 2s, isolate: one(controllers - active-controller), for: 3s}
  - {id: later, after: away.end + 3s, note: It has been back for long}
expect:
  - {id: leader-undisturbed, never: controller-epoch > 1, between: [led, later]}
