lab: v2
name: acks-1-loses
duration: 33s
lesson:
  chapter: Acknowledgements
  title: acks=1 can lose records
  teaches: With acks=1, an acknowledged record is lost if the leader fails before its successor has fetched it.
  details: [log-end, controllers, isr, high-watermark, epochs]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    A producer uses acks=1, and the followers are a second behind. The leader crashes, and returns 20 seconds later with
    its disk intact. What happens to the acknowledged records?
  choices:
    - All are kept, because the broker returns with its log
    - The last ones are lost, although they were still on that broker's disk
    - Some are missing until the old leader returns, and then reappear
  answer: The last ones are lost, although they were still on that broker's disk
  answer-check: [durable, same-log]
  moments:
    - after: lag + 1500ms
      when: lag(orders-0) > 5
      view: partition
      focus: orders-0
      point: unreplicated
      text: The leader has acknowledged records that the followers have not fetched yet.
      check: [acked(p1) > hw(orders-0)]
    - after: elected
      decides: true
      view: partition
      focus: orders-0
      point: leader
      text: The leader has crashed. Its successor lacks the last acknowledged records, and will reuse their offsets.
      check: [leader(orders-0) != $victim, leo(orders-0) < acked(p1)]
    - after: rejoined + 1s
      view: partition
      focus: orders-0
      text: >-
        The old leader has returned as a follower and truncated its log to match. The only copy of those records is
        gone.
      terms:
        truncate: To delete records from the end of a log.
      check: [$victim in followers(orders-0), same-log, durable]
  explains: >-
    With acks=1, the leader responds as soon as it has appended a record. If it crashes before the followers fetch, a
    replica without that record is elected. From then on, the new leader's log is authoritative: the old leader uses
    leader epochs to find where its own log diverges, and truncates it there.
  change:
    variant: acks-all
    after: elected + 2s
    view: partition
    focus: orders-0
    point: leader
    text: Use acks=all.
    result: >-
      With acks=all, a record that the followers lack is not acknowledged. The producer resends it, and none is lost.
    check: [acked(p1) <= leo(orders-0), durable]
  in-production:
    metric: >-
      No broker metric shows this loss, and UncleanLeaderElectionsPerSec stays at 0. Compare what was produced with what
      was consumed.
    check: [no-unclean-election]
    config: acks=all (the Java default since Kafka 3.0) with min.insync.replicas=2.
  mistakes:
    - Expecting the records to return with the old leader's disk. A follower keeps only what its leader has.
  read: ["Kafka documentation: Configuration, Producer Configs, acks", KIP-101, KIP-679]
  questions:
    - ask: Can acks=1 lose an acknowledged record?
      subject: Acknowledgements
      answer: >-
        acks=1 waits only for the leader, so an acknowledged record is lost if the leader fails before its successor has
        fetched it. acks=all with min.insync.replicas=2 prevents that.
      also:
        - What if the leader crashes before the followers replicate a message?
        - Why did I lose messages in a failover?
        - Is acks=1 safe?
      view: partition
      focus: orders-0
      evidence:
        - {at: 31s, check: [leader(orders-0) != $victim, leo(orders-0) < acked(p1)], verdicts: {durable: violated}}
        - {variant: acks-all, verdicts: {durable: holds}}
    - ask: Are records lost when leadership is moved?
      subject: Leaders
      answer: >-
        With acks=all, no acknowledged record is lost. With acks=1, even a planned move loses any acknowledged records
        that the new leader has not fetched yet.
      also:
        - Is a preferred leader election safe?
        - Can a leader change or rebalance cause data loss?
        - Can a partition reassignment lose messages?
        - Does a planned switch or transfer of the leader drop messages?
      view: partition
      focus: orders-0
      evidence:
        - {variant: planned-move, at: 12s, check: [leader(orders-0) == b2, metric(ActiveBrokerCount) == 3, leo(orders-0) < acked(p1)], verdicts: {durable: violated}}
        - {variant: planned-move-acks-all, at: 12s, check: [leader(orders-0) == b2], verdicts: {durable: holds}}
    - ask: Which replica becomes the new leader?
      subject: Leaders
      answer: >-
        The controller picks the first live replica in the partition's list that is in the ISR. Replicas do not vote,
        and the longest log does not win.
      also:
        - How is a partition leader elected?
        - Who decides which follower is promoted?
        - Is the most up-to-date follower chosen?
        - Which algorithm does the leader election use?
      view: partition
      focus: orders-0
      evidence:
        - {variant: slow-successor, at: 18s, check: [leader(orders-0) == b3]}
        - {variant: slow-successor, after: crash + 4s, check: [view(b3).leo(orders-0) < view(b2).leo(orders-0), isr(orders-0).size == 3]}
    - ask: What happens to records that only the old leader had?
      subject: Leaders
      answer: >-
        When it returns as a follower, it truncates its log where that diverges from the new leader's. Those records are
        gone, and others take their offsets.
      also:
        - Why does a replica truncate its log?
        - How do replicas stay consistent after a failover?
        - Are unreplicated or uncommitted messages recovered when the old leader comes back?
        - Can a follower be ahead of the new leader?
        - Can an offset be reused?
      view: partition
      focus: orders-0
      evidence:
        - {at: 31s, check: [$victim in followers(orders-0), $victim in isr(orders-0)], verdicts: {same-log: holds, durable: violated}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: 1}
  r1: {consume: orders}
steps:
  - {id: lag, at: 4s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 1s, for: 5s}
  - {id: crash, at: 6800ms, kill: leader(orders-0), as: victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 15s, note: A follower is the new leader}
  - {id: back, after: crash + 20s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 15s, note: The old leader has truncated its log and rejoined the ISR}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: one-leader, always: one-leader-per-epoch}
  - {id: no-unread-reads, always: consumers-below-high-watermark}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: healed, eventually: isr(orders-0).size == 3, within: 15s, of: back}
  - {id: no-unclean-election, always: metric(UncleanLeaderElectionsPerSec) == 0, optional: true}
variants:
  acks-all:
    patch: {clients: {p1: {acks: all}}}
    verdicts: {durable: holds}
  planned-move:
    patch: &planned-move
      cluster: {topics: {orders: {replicas: [[b1, b2, b3]]}}}
      steps:
        crash: null
        elected: null
        back: null
        rejoined: null
        prefer-b2: {at: 2s, reassign: {partition: orders-0, to: [b2, b1, b3]}}
        move: {at: 6800ms, elect: {preferred: orders-0}}
      expect: {healed: null}
  planned-move-acks-all:
    patch: {<<: *planned-move, clients: {p1: {acks: all}}}
    verdicts: {durable: holds}
  slow-successor:
    patch:
      cluster: {topics: {orders: {replicas: [[b1, b3, b2]]}}}
      steps: {lag: {slow: b3 -> b1}}
