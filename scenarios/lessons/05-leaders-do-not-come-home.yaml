lab: v2
name: leaders-do-not-come-home
duration: 45s
lesson:
  chapter: Replication
  title: Leadership after a restart
  teaches: A restarted broker is a follower. It leads again only after another election.
  terms:
    preferred leader: >-
      The first broker in a partition's replica list. Kafka spreads preferred leaders evenly over the brokers.
  details: [controllers, isr, epochs]
  opening: {at: 3s, view: cluster, focus: orders}
  predict: >-
    A leader is restarted for an upgrade, and soon rejoins the ISR. Which broker most likely leads its partition 20
    seconds later?
  choices:
    - The broker that took over; the restarted one is a follower
    - The restarted broker, as soon as it is in sync
    - Both brokers, each for half of the records
  answer: The broker that took over; the restarted one is a follower
  answer-check: [comes-home]
  observations: [imbalance-reported]
  moments:
    - at: 4s
      view: cluster
      focus: orders
      text: Each broker leads one of the three partitions.
      check: ["metric(LeaderCount, b1) == 1", "metric(LeaderCount, b2) == 1", "metric(LeaderCount, b3) == 1"]
    - after: update + 3s
      view: cluster
      focus: orders
      text: One broker has shut down gracefully and handed over its partition.
      check: [leader(orders-0) != $updated, all-partitions-led]
    - after: in-sync + 20s
      view: cluster
      focus: orders
      text: The restarted broker is in sync but leads nothing. Another broker still leads two partitions.
      check: [isr-full, leader(orders-0) != $updated, metric(PreferredReplicaImbalanceCount) == 1]
  explains: >-
    Rejoining the ISR does not trigger an election, so the load is uneven after a rolling restart. With
    auto.leader.rebalance.enable, the controller checks every five minutes and returns each partition to its preferred
    leader, if that is in the ISR. The next check can be seconds or minutes away. An operator can request the election
    sooner.
  change:
    variant: preferred-election
    after: later + 3s
    view: cluster
    focus: orders
    text: Request a preferred leader election after the restart.
    result: After the election, the restarted broker leads its partition again, and the load is even.
    check: [leader(orders-0) == $updated, metric(PreferredReplicaImbalanceCount) == 0]
  in-production:
    metric: PreferredReplicaImbalanceCount counts the partitions that their preferred leader does not lead.
    check: [imbalance-reported]
    config: >-
      leader.imbalance.check.interval.seconds (300), or kafka-leader-election.sh --election-type preferred
      --all-topic-partitions.
  mistakes:
    - Assuming that a broker without client traffic after a restart is broken.
  read: ["Kafka documentation: Operations, Basic Kafka Operations, Balancing leadership"]
  questions:
    - ask: Does a restarted broker become the leader again?
      subject: Leaders
      answer: >-
        It returns as a follower if another replica has taken over. It gets its partitions back in a preferred leader
        election, which the controller runs every five minutes by default, and which you can request.
      also:
        - Why are all leaders on one broker?
        - How do I rebalance uneven or skewed leadership?
        - Does the old leader take over when it comes back?
        - Can I manually change or force the leader of a partition?
        - Why did the leader change without a failure?
        - What is the preferred replica for?
      view: overview
      focus: orders
      evidence:
        - {at: 30s, check: [$updated in isr(orders-0), leader(orders-0) != $updated]}
        - {variant: preferred-election, verdicts: {comes-home: holds}}
        - {variant: frequent-rebalance, verdicts: {comes-home: holds}}
    - ask: Is there one leader for the whole cluster?
      subject: Leaders
      answer: >-
        Each partition has its own leader. Partitions split a topic's records, and replicas copy each partition, so a
        broker leads some partitions and follows others.
      also:
        - Is the leader per topic, per broker or per partition?
        - Can a broker be both a leader and a follower?
        - How do partitions differ from replicas?
        - Is there a master node with slaves?
        - Can one broker lead multiple partitions?
        - What are the roles of leader and follower replicas?
      view: overview
      focus: orders
      evidence:
        - {at: 4s, check: ["metric(LeaderCount, b1) == 1", "metric(LeaderCount, b2) == 1", "metric(LeaderCount, b3) == 1", "metric(PartitionCount, b1) == 3", leo(orders-0) < acked(p1)]}
    - ask: Can I restart brokers without downtime?
      subject: Leaders
      answer: >-
        With three replicas and min.insync.replicas=2, a rolling restart needs no downtime. Stop one broker at a time,
        gracefully, and wait until it is back in the ISR. Its leaders move first, and clients follow them.
      also:
        - How do I do a rolling restart or upgrade safely?
        - What happens to clients when I take a node down for maintenance?
        - Does a graceful shutdown interrupt producers?
        - Can I upgrade with zero downtime?
      view: cluster
      focus: orders
      evidence:
        - {variant: rolling-restart, at: 8s, check: [all-partitions-led, isr(orders-0).size == 2], verdicts: {no-pause: holds, no-error: holds, durable: holds}}
        - {variant: rolling-restart, after: third.end + 7s, check: [isr-full]}
    - ask: Which events change a leader?
      subject: Leaders
      answer: >-
        Its broker shuts down or fails, or a reassignment removes its replica. A preferred election, which is periodic or
        requested by an operator, also moves leadership. A broker's return alone does not, unless the partition has no
        leader.
      also:
        - When does a partition get a new leader?
        - What causes a leader change?
        - Why did the leader change although no broker failed?
      view: partition
      focus: orders-0
      evidence:
        - {variant: preferred-election, at: 25s, check: [leader(orders-0) == $updated, leader-epoch(orders-0) == 2]}
        - {after: update + 2s, check: [leader(orders-0) != $updated], verdicts: {comes-home: violated}}
        - {variant: frequent-rebalance, verdicts: {comes-home: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 3, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 3/s, keys: 12}
steps:
  - {id: update, at: 5s, stop: preferred(orders-0), as: updated, for: 5s}
  - {id: in-sync, after: update.end, when: isr(orders-0).size == 3, timeout: 20s}
  - {id: later, after: in-sync + 5s, note: The restarted broker has been in sync for a while}
expect:
  - {id: comes-home, eventually: leader(orders-0) == $updated, within: 20s, of: in-sync, verdict: violated}
  - {id: durable, finally: no-lost-acks}
  - {id: imbalance-reported, sometimes: metric(PreferredReplicaImbalanceCount) > 0, optional: true}
variants:
  preferred-election:
    patch: {steps: {later: {elect: {preferred: orders-0}}}}
    verdicts: {comes-home: holds}
  frequent-rebalance:
    patch: {cluster: {config: {leader.imbalance.check.interval.seconds: 15}}}
    verdicts: {comes-home: holds}
  rolling-restart:
    patch:
      steps:
        second: {after: in-sync + 1s, when: isr-full, stop: preferred(orders-1), for: 5s}
        third: {after: second.end, when: isr-full, stop: preferred(orders-2), for: 5s}
      expect:
        comes-home: null
        no-pause: {always: "latency(p1, max) < 1s"}
        no-error: {finally: failed == 0}
