lab: v2
name: the-last-one-lost-power
duration: 26s
lesson:
  chapter: Disks and power loss
  title: The last replica loses power
  teaches: Surviving a power loss on the last in-sync replica takes two settings.
  exercise:
    task: >-
      Both followers are disconnected. Then the leader loses power, and restarts with only the data that had reached its
      disk. Change the topic's config and the cluster's features so that no acknowledged record is lost, without an
      unclean election.
    yours: [cluster/topics/orders/config, cluster/features]
    runs: 10
    view: partition
    focus: orders-0
    hints:
      - While the leader is alone, it acknowledges records that no other replica has. Which setting prevents that?
      - The last follower to leave the ISR has every acknowledged record. Which feature lets the controller elect it?
    solution:
      cluster:
        features: {eligible.leader.replicas.version: 1}
        topics: {orders: {config: {min.insync.replicas: 2}}}
    wrong:
      only-the-minimum: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
      only-the-feature: {cluster: {features: {eligible.leader.replicas.version: 1}}}
      unclean-election: {cluster: {topics: {orders: {config: {min.insync.replicas: 2, unclean.leader.election.enable: true}}}}}
      reject-all-records: {cluster: {topics: {orders: {config: {max.message.bytes: 1}}}}}
  explains: >-
    min.insync.replicas=2 stops the leader from acknowledging alone. eligible.leader.replicas.version=1 lets a follower
    that has every acknowledged record replace it. Neither is enough by itself. flush.messages=1 also works, at the cost
    of an fsync for every write.
cluster:
  brokers: 3
  controllers: 1
  storage: {writeback: 60s}
  features: {eligible.leader.replicas.version: 0}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 1}}}
clients:
  p1: {produce: orders, rate: 4/s, count: 52, acks: all}
steps:
  - {id: cut, at: 3s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 11s}
  - {id: outage, after: alone + 1s, power-off: leader(orders-0), for: 2s}
  - {id: reconnect, after: outage + 100ms, heal: cut}
expect:
  - {id: no-acknowledged-record-is-lost, finally: no-lost-acks}
  - {id: the-topic-accepts-records, sometimes: acked(p1) > 8, within: 1s, of: cut}
  - {id: no-election-is-unclean, never: metric(UncleanLeaderElectionsPerSec) > 0}
