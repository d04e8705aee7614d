lab: v2
name: available-at-any-price
duration: 35s
lesson:
  chapter: Leader election
  title: Available at any price
  teaches: With unclean elections, ordinary failures in the wrong order lose records.
  exercise:
    task: >-
      This topic allows unclean elections, and its producer uses acks=all. Write steps that lose an acknowledged record
      within 35 seconds. All disks stay intact. The controller takes about 9 seconds to notice that a broker is gone.
    yours: [steps]
    verbs: [kill, isolate, partition, heal, start]
    breaks: true
    runs: 3
    view: partition
    focus: orders-0
    at: 16s
    hints:
      - A crash alone loses nothing, because every replica in the ISR has all acknowledged records.
      - Isolate the followers until the leader is alone in the ISR and has acknowledged more records.
      - Kill the leader before the followers return, and keep it down until one of them is elected.
    solution:
      steps:
        - {id: cut, at: 2s, isolate: followers(orders-0), for: 13s}
        - {id: crash, at: 14s, kill: leader(orders-0), for: 14s}
    wrong:
      kill-everything: {steps: [{id: crash, at: 3s, kill: nodes, for: 12s}]}
      unplug-the-producer: {steps: [{id: cut, at: 3s, isolate: p1}, {id: crash, at: 9s, kill: p1}]}
  explains: >-
    The followers must leave the ISR first, so that the leader acknowledges records alone. When it crashes, a follower
    without those records is elected. The old leader truncates its log when it returns.
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 1, unclean.leader.election.enable: true}}}
clients:
  p1: {produce: orders, rate: 4/s, acks: all}
steps:
  - {id: crash, at: 3s, kill: leader(orders-0), for: 15s}
expect:
  - {id: an-acknowledged-record-is-lost, finally: lost > 0}
  - {id: the-topic-accepts-records, eventually: acked(p1) > 10}
