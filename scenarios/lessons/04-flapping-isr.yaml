lab: v2
name: flapping-isr
duration: 52s
lesson:
  chapter: Replication
  title: No room for failure
  teaches: If min.insync.replicas equals the replication factor, a pause of any replica stops all acks=all writes.
  details: [controllers, isr, min-isr, high-watermark]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    A topic has three replicas and min.insync.replicas=3. From time to time, a follower freezes for 18 seconds. What
    does a producer with acks=all see?
  choices:
    - Records are lost each time
    - Nothing, because two replicas still have every record
    - Writes stop each time, until the follower is back in the ISR
  answer: Writes stop each time, until the follower is back in the ISR
  answer-check: [writers-stop, durable]
  symptoms: [writers-stop]
  observations: [shrinks, under-min-isr]
  moments:
    - at: 4s
      view: partition
      focus: orders-0
      text: Everything is healthy, but the ISR is already at its minimum of three.
      check: [isr(orders-0).size == 3, metric(AtMinIsrPartitionCount) == 1]
    - after: freeze + 15s
      decides: true
      view: partition
      details: [elr]
      focus: orders-0
      point: p1
      text: >-
        After nine seconds without a heartbeat, the frozen follower has left the ISR. Two replicas are too few, so
        writes still wait.
      terms:
        ELR: The eligible leader replicas. They left the ISR, but commits then stopped, so they have every committed record.
      check: [isr(orders-0).size == 2, rate(acked(p1)) == 0]
    - after: freeze.end + 4s
      view: partition
      focus: orders-0
      text: The follower has caught up, and writes continue.
      check: [isr(orders-0).size == 3, rate(acked(p1)) > 3]
    - at: 45s
      view: metrics
      focus: UnderMinIsrPartitionCount
      text: Every pause causes another outage. This is the second.
      check: [metric(UnderMinIsrPartitionCount) == 1, metric(IsrExpandsPerSec) >= 1]
  explains: >-
    While the ISR is smaller than min.insync.replicas, the high watermark stops, and the leader rejects new acks=all
    writes with NOT_ENOUGH_REPLICAS. If the minimum equals the replication factor, no replica can be down, even for an
    upgrade. Three replicas with a minimum of two tolerate one failure without losing records or rejecting writes.
  change:
    variant: min-isr-2
    after: freeze + 15s
    view: partition
    focus: orders-0
    text: Lower min.insync.replicas to 2.
    result: With a minimum of two, writes wait only until the frozen follower has left the ISR.
    check: [isr(orders-0).size == 2, rate(acked(p1)) > 3]
  in-production:
    metric: UnderMinIsrPartitionCount counts the partitions that reject acks=all writes.
    check: [under-min-isr]
    config: A replication factor of 3 with min.insync.replicas=2.
  mistakes:
    - >-
      Assuming that a higher minimum is always better. Requiring the third copy costs availability, and helps only if
      two replicas fail together.
  read: ["Kafka documentation: Configuration, Topic Configs, min.insync.replicas"]
  questions:
    - ask: Which replication factor and min.insync.replicas should I use?
      subject: The ISR
      answer: >-
        The usual choice is three replicas with min.insync.replicas=2, which keeps writing through one failure. If the
        two numbers are equal, one unavailable replica stops all acks=all writes.
      also:
        - Should min.insync.replicas equal the replication factor?
        - What is a good value for min.insync.replicas?
        - Which replication factor is recommended in production?
        - How many replicas do I need?
        - How does the replication factor relate to the minimum ISR?
        - Are two brokers enough for high availability?
        - What is the best number of brokers?
      view: partition
      focus: orders-0
      evidence:
        - {at: 20s, check: [isr(orders-0).size == 2], verdicts: {writers-stop: holds}}
        - {variant: min-isr-2, at: 20s, check: [isr(orders-0).size == 2, rate(acked(p1)) > 3]}
    - ask: What still works when the ISR is below min.insync.replicas?
      subject: The ISR
      answer: >-
        Consumers can still read up to the high watermark, but acks=all writes get NOT_ENOUGH_REPLICAS. acks=1 writes
        are accepted, but since Kafka 3.7 they stay invisible until the ISR is large enough.
      also:
        - Does min.insync.replicas apply to acks=1 or acks=0?
        - Can consumers still read with too few in-sync replicas?
        - What if min.insync.replicas is not met or satisfied?
        - Why is min.insync.replicas ignored or not enforced?
        - What happens when two of three brokers are down?
        - Can I still write with 2 out of 3 brokers down?
      view: partition
      focus: orders-0
      evidence:
        - {variant: two-brokers-crash, at: 22s, check: [isr(orders-0).size == 1, rate(acked(p1)) == 0, "errors(p1, NOT_ENOUGH_REPLICAS) > 0"]}
        - {variant: two-brokers-crash, at: 22s, check: [rate(acked(p2)) > 0, consumed(r1) > 0, rate(consumed(r1)) == 0, hw(orders-0) < leo(orders-0)]}
        - {variant: two-brokers-crash, at: 29s, check: [rate(consumed(r1)) > 0]}
    - ask: How many broker failures can a topic survive?
      subject: Replicas
      answer: >-
        Committed records survive while one in-sync replica does, so a partition with three in sync can lose two.
        acks=all writes need min.insync.replicas of them, so with a minimum of two they tolerate one failure.
      also:
        - How many brokers can go down with replication factor 3?
        - How many nodes can I lose without losing data?
        - How fault tolerant is a cluster of three brokers?
        - Do more replicas make my data safe?
      view: partition
      focus: orders-0
      evidence:
        - {variant: two-brokers-crash, at: 22s, check: [isr(orders-0) == b3, consumed(r1) > 20, rate(acked(p1)) == 0], verdicts: {durable: holds}}
        - {variant: min-isr-2, at: 20s, check: [isr(orders-0).size == 2, rate(acked(p1)) > 3]}
    - ask: What happens when a follower fails?
      subject: The ISR
      answer: >-
        If it crashes or freezes, acks=all writes wait until it leaves the ISR: with KRaft, about nine seconds after its
        last heartbeat. They then continue on an under-replicated partition, if min.insync.replicas is still met.
      also:
        - Can I still produce while one replica is down?
        - Does acks=all wait for a dead or out-of-sync replica?
        - Why is the ISR count smaller or lower than the number of replicas?
        - What causes under-replicated partitions, and are they a problem?
      view: partition
      focus: orders-0
      evidence:
        - {variant: min-isr-2, at: 17s, check: [isr(orders-0).size == 2, metric(UnderReplicatedPartitions) == 1, rate(acked(p1)) > 3]}
        - {variant: min-isr-2, after: freeze + 6s, check: [isr(orders-0).size == 3, rate(acked(p1)) == 0]}
        - {verdicts: {writers-stop: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 3}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: freeze, at: 5s, every: {period: 26s, count: 2}, pause: one(followers(orders-0)), for: 18s}
expect:
  - {id: shrinks, sometimes: isr(orders-0).size == 2}
  - {id: writers-stop, always: rate(acked(p1)) == 0, between: [freeze + 11s, freeze + 17s]}
  - {id: durable, finally: no-lost-acks}
  - {id: under-min-isr, sometimes: metric(UnderMinIsrPartitionCount) > 0, optional: true}
variants:
  min-isr-2:
    patch: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
    verdicts: {writers-stop: violated, under-min-isr: violated}
  two-brokers-crash:
    patch:
      duration: 30s
      cluster: {topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}}
      clients:
        p2: {produce: orders, rate: 1/s, acks: 1, starts: 15s}
        r1: {consume: orders, starts: 15s, config: {auto.offset.reset: earliest}}
      steps: {freeze: {every: null, pause: null, kill: [b1, b2]}}
