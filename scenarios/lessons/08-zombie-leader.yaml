lab: v2
name: zombie-leader
duration: 52s
timer-phases: fixed  # otherwise the periodic election of preferred leaders may return the lead to b1
lesson:
  chapter: Leader election
  title: A zombie leader
  teaches: A leader that was replaced without noticing can append records, but cannot acknowledge them under acks=all.
  details: [controllers, isr, high-watermark, epochs]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    The leader and one producer are disconnected from the rest of the cluster, which elects a new leader. That producer
    keeps writing to the old leader with acks=all. What happens to its records?
  choices:
    - They are acknowledged, and lost when the network is repaired
    - The old leader appends them but never acknowledges them
    - The old leader rejects them, because it knows that it was replaced
  answer: The old leader appends them but never acknowledges them
  answer-check: [zombie-appends, no-zombie-acks, durable]
  observations: [zombie-seen, no-zombie-acks, two-leaders, zombie-appends]
  moments:
    - after: split + 5s
      view: partition
      focus: orders-0
      point: high-watermark
      text: >-
        b1 has appended a record from p-cut. No follower fetches it, so the high watermark stops and nothing is
        acknowledged.
      check: [view(b1).leo(orders-0) > view(b1).hw(orders-0), rate(acked(p-cut)) == 0]
    - after: split + 34s
      decides: true
      view: partition
      focus: orders-0
      point: b1
      text: Two brokers now act as leader, each in its own leader epoch. Only the new one acknowledges records.
      check: [zombie-leader(orders-0) == b1, leader-epoch(orders-0) > view(b1).leader-epoch(orders-0), rate(acked(p-main)) > 1]
    - after: rejoined + 5250ms
      view: partition
      focus: orders-0
      point: b1
      text: The network is repaired. b1 has become a follower and truncated the records that it never acknowledged.
      check: [view(b1).role(orders-0) == follower, b1 in isr(orders-0), same-log, durable]
  explains: >-
    A leader learns of its replacement from the metadata log, which a disconnected broker cannot read. It is harmless
    because it depends on others: acks=all needs the followers, and shrinking the ISR needs the controller, which
    rejects an old leader epoch. acks=1 needs neither.
  change:
    variant: acks-1
    after: rejoined + 5250ms
    view: partition
    focus: orders-0
    point: b1
    text: Let the disconnected producer use acks=1.
    result: With acks=1, the zombie acknowledged records, and they were lost when it truncated its log.
    check: [view(b1).role(orders-0) == follower, durable]
  in-production:
    metric: The sum of LeaderCount over all brokers exceeds the number of partitions.
    check: [two-leaders]
    config: acks=all with min.insync.replicas=2.
  mistakes:
    - Expecting the old leader to notice that it was replaced. It cannot while it is disconnected.
  read: ["Kafka documentation: Design, Replication", KIP-101, KIP-279, KIP-497]
  questions:
    - ask: Can a partition have two leaders at once?
      subject: Leaders
      answer: >-
        A leader that is cut off may not know that it was replaced. It cannot acknowledge acks=all writes, but it does
        acknowledge acks=1 writes, which are later lost.
      also:
        - What happens when the leader is isolated by a network partition?
        - Can a stale or zombie leader accept writes?
        - Can two brokers both think that they lead?
        - Can brokers have a split brain?
      view: partition
      focus: orders-0
      evidence:
        - {at: 39s, check: [zombie-leader(orders-0) == b1], verdicts: {two-leaders: holds, no-zombie-acks: holds, durable: holds}}
        - {variant: acks-1, verdicts: {no-zombie-acks: violated, durable: violated}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p-main: {produce: orders, rate: 2/s, acks: all}
  p-cut: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: split, at: 5s, partition: {cut: [leader(orders-0), p-cut], main: [rest]}, as: side, for: 36s}
  - {id: moved, after: split, when: leader(orders-0) in $side.main, timeout: 20s, note: The disconnected leader is now a zombie}
  - {id: rejoined, after: split.end, when: isr(orders-0).size == 3, timeout: 25s, note: The zombie has truncated its log and is a follower}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: zombie-seen, sometimes: zombie-leader(orders-0), optional: true}
  - {id: no-zombie-acks, always: rate(acked(p-cut)) == 0, between: [moved, split.end]}
  - {id: main-writes, eventually: rate(acked(p-main)) > 1, between: [moved, split.end]}
  - {id: one-leader-an-epoch, always: one-leader-per-epoch}
  - {id: healed, eventually: isr(orders-0).size == 3, within: 10s, of: split.end}
  - {id: two-leaders, sometimes: metric(LeaderCount) == 2, between: [moved, split.end], optional: true}
  - {id: zombie-appends, always: view(b1).leo(orders-0) > view(b1).hw(orders-0), between: [moved, moved + 20s], optional: true}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
variants:
  acks-1:
    patch: {clients: {p-cut: {acks: 1}}}
    verdicts: {durable: violated, no-zombie-acks: violated}
