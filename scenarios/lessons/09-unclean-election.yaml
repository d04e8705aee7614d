lab: v2
name: unclean-election
duration: 82s
lesson:
  chapter: Leader election
  title: Unclean leader election
  teaches: When every in-sync replica is down, you must choose between availability and durability.
  terms:
    unclean election: Electing a replica that is out of sync and may lack committed records.
  details: [controllers, isr, min-isr, high-watermark, epochs]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    Both followers drop out of the ISR, and then the leader crashes. The followers are running and reachable. Unclean
    elections are disabled, which is the default. What happens?
  choices:
    - There is no leader until the old one returns, and nothing is lost
    - A follower becomes the leader, and a few records are lost
    - There is no leader until an operator intervenes
  answer: There is no leader until the old one returns, and nothing is lost
  answer-check: [follower-leads, durable, old-leader-returns]
  observations: [follower-leads, offline, only-clean-elections, old-leader-returns]
  moments:
    - after: alone + 4s
      view: partition
      focus: orders-0
      point: leader
      text: The leader is alone in the ISR. It acknowledges records that neither follower has.
      check: [isr(orders-0).size == 1, rate(acked(p1)) > 0]
    - after: heal + 15s
      decides: true
      view: partition
      focus: orders-0
      text: The leader has crashed. Two followers are running, but neither may be elected, so the partition is offline.
      check: [metric(OfflinePartitionsCount) == 1, metric(ActiveBrokerCount) == 2, rate(acked(p1)) == 0]
    - after: rejoined + 5250ms
      view: partition
      focus: orders-0
      point: leader
      text: The old leader is back with every record, and the followers have caught up.
      check: [leader(orders-0) == $victim, isr-full, durable]
  explains: >-
    A replica outside the ISR may lack committed records, so by default Kafka keeps the partition offline.
    unclean.leader.election.enable makes the opposite choice: the partition becomes available, and whatever the new
    leader lacks is lost, even if consumers have already read it.
  change:
    variant: unclean
    after: heal + 15s
    view: partition
    focus: orders-0
    point: leader
    text: Enable unclean leader election.
    result: A follower takes over and writes resume, but the acknowledged records that it lacks are lost.
    check: [leader(orders-0) != $victim, rate(acked(p1)) > 0, durable]
  in-production:
    metric: OfflinePartitionsCount shows the outage. UncleanLeaderElectionsPerSec shows that records may have been lost.
    check: [offline, only-clean-elections]
    config: unclean.leader.election.enable (false), per topic.
  mistakes:
    - Treating an unclean election as a repair. It restores a partition by giving up records.
  read: ["Kafka documentation: Design, Replication, Unclean leader election", KIP-106, KIP-320]
  questions:
    - ask: When does a running follower leave the ISR?
      subject: The ISR
      answer: >-
        When it has not caught up with the leader for replica.lag.time.max.ms, 30 seconds since Kafka 2.5. The leader
        then has it removed, up to half that time later. What counts is time, not the number of records.
      also:
        - Why does the ISR keep shrinking and expanding?
        - How far can a replica lag before it is out of sync?
        - Who decides which replicas are in sync, and maintains that list?
        - Why is a slow replica dropped or kicked out of the ISR?
        - What does it mean if a replica stays out of the ISR for a long time?
      view: partition
      focus: orders-0
      evidence:
        - {at: 48s, check: [isr(orders-0).size == 1, metric(FencedBrokerCount) == 0, metric(IsrShrinksPerSec) > 0]}
        - {after: cut + 29s, check: [isr(orders-0).size == 3, lag(orders-0) > 0]}
    - ask: What happens when all in-sync replicas are down?
      subject: Leaders
      answer: >-
        By default, the partition stays offline until a replica that is known to have every committed record returns,
        or the last leader if no such replica is left. With unclean.leader.election.enable=true, an out-of-sync replica
        takes over, and the records that it lacks are lost.
      also:
        - Can a replica outside the ISR become the leader?
        - Why is a partition leaderless, with leader -1 or none?
        - Should I enable unclean leader election, and what is the risk?
        - What if the ISR is empty?
        - Does unclean leader election override min.insync.replicas?
        - Why is there no leader for my topic's partition?
        - How do I recover an offline partition?
        - Is consistency or availability preferred?
      view: partition
      focus: orders-0
      evidence:
        - {at: 65s, check: [metric(OfflinePartitionsCount) == 1, metric(ActiveBrokerCount) == 2], verdicts: {follower-leads: violated, old-leader-returns: holds}}
        - {variant: unclean, verdicts: {follower-leads: holds, durable: violated}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: cut, at: 5s, partition: {leading: [leader(orders-0)], following: [followers(orders-0)]}, note: Only the links between the leader and its followers fail}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 45s, note: Two followers are out of sync}
  - {id: dead, after: alone + 5s, kill: leader(orders-0), as: victim}
  - {id: heal, after: dead + 1s, heal: cut}
  - {id: back, after: heal + 20s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 30s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: available, eventually: rate(acked(p1)) > 0, between: [heal, back], verdict: violated}
  - {id: follower-leads, eventually: leader(orders-0) != $victim, between: [heal, back], verdict: violated}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: offline, always: metric(OfflinePartitionsCount) == 1, between: [heal + 12s, back], optional: true}
  - {id: only-clean-elections, always: metric(UncleanLeaderElectionsPerSec) == 0, between: [dead, back], optional: true}
  - {id: old-leader-returns, eventually: leader(orders-0) == $victim, within: 10s, of: back}
variants:
  unclean:
    patch: {cluster: {topics: {orders: {config: {unclean.leader.election.enable: true}}}}}
    verdicts: {durable: violated, available: holds, follower-leads: holds, offline: violated, only-clean-elections: violated, old-leader-returns: violated}
