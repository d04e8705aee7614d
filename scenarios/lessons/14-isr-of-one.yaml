lab: v2
name: isr-of-one
duration: 38s
seed: 2
only: [sim] # on real processes, a power loss destroys all unsynced data, however old
lesson:
  chapter: Acknowledgements
  title: When "all" means one
  teaches: acks=all means all in-sync replicas. With min.insync.replicas=1, that can be a single copy.
  terms:
    page cache: Memory where the operating system holds written data before it reaches the disk. A power loss erases it.
  details: [controllers, isr, min-isr, high-watermark, page-cache]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    min.insync.replicas is 1, and both followers leave the ISR. The leader keeps serving acks=all, and then loses power.
    Its page cache reaches the disk within five seconds. Which acknowledged records can be lost?
  choices:
    - None, because acks=all waits for all three replicas
    - All of them since the followers left
    - Those from the last few seconds before the power loss
  answer: Those from the last few seconds before the power loss
  answer-check: [durable, only-the-last-seconds]
  observations: [alone-seen, writable-alone, at-min-isr, meets-the-minimum]
  moments:
    - after: cut + 4s
      view: partition
      focus: orders-0
      point: high-watermark
      text: The followers are disconnected but still in the ISR, so acks=all waits for them.
      check: [isr(orders-0).size == 3, rate(acked(p1)) == 0]
    - after: alone + 8s
      decides: true
      view: partition
      focus: orders-0
      point: page-cache
      text: >-
        The ISR is now just the leader. It acknowledges acks=all writes with a single copy, of which the newest part may
        be only in its page cache.
      check: [isr(orders-0).size == 1, rate(acked(p1)) > 8]
    - after: back
      when: leo(orders-0) < acked(p1)
      view: partition
      focus: orders-0
      point: leader
      text: >-
        After the power loss, the leader returns with a shorter log. The records that had not reached its disk are lost.
      check: [leader(orders-0) == $victim, durable]
  explains: >-
    acks=all waits for the ISR, and the ISR can shrink to the leader alone. min.insync.replicas sets the lower limit,
    and its default is 1. With 2, a lone leader rejects acks=all writes, so the same failure costs availability instead
    of records.
  change:
    variant: min-isr-2
    after: back + 4s
    view: partition
    focus: orders-0
    text: Raise min.insync.replicas to 2.
    result: With a minimum of two, the lone leader acknowledges nothing, so the power loss takes no acknowledged record.
    check: [acked(p1) <= leo(orders-0), durable]
  in-production:
    metric: AtMinIsrPartitionCount rises. UnderMinIsrPartitionCount stays at 0, because one replica meets the minimum.
    check: [at-min-isr, meets-the-minimum]
    config: min.insync.replicas=2 with a replication factor of 3.
  mistakes:
    - Reading acks=all as "all replicas". It means all replicas in the ISR, which may be one.
  read: ["Kafka documentation: Design, Replication, Availability and Durability Guarantees", KIP-966, "Vanlightly: Kafka data replication and the page cache"]
  questions:
    - ask: Can acks=all still lose records?
      subject: Acknowledgements
      answer: >-
        acks=all alone can lose records. The ISR can shrink to the leader alone, and with the default
        min.insync.replicas=1, one copy is then enough. With three replicas and a minimum of two, a lone leader
        acknowledges nothing.
      also:
        - Does acks=all guarantee durability?
        - Is data loss possible with acks=all?
        - Which settings prevent or avoid data loss?
        - Why do I need min.insync.replicas if I use acks=all?
        - Why does a write succeed with only one broker up?
        - What if only the leader is in sync?
        - How do I make sure that I never lose a message?
      view: partition
      focus: orders-0
      evidence:
        - {at: 20s, check: [isr(orders-0).size == 1, rate(acked(p1)) > 8], verdicts: {durable: violated}}
        - {variant: min-isr-2, verdicts: {writable-alone: violated, durable: holds}}
    - ask: Where is min.insync.replicas set?
      subject: The ISR
      answer: >-
        On the topic, and not on the producer, which sets acks. A topic without its own value uses the cluster's, which
        is 1 by default.
      also:
        - Is min.insync.replicas a topic, broker or producer config?
        - Where do I configure the minimum ISR?
        - What is the default of min.insync.replicas?
      view: partition
      focus: orders-0
      evidence:
        - {variant: min-isr-2, at: 20s, check: [isr(orders-0).size == 1, rate(acked(p1)) == 0], verdicts: {meets-the-minimum: violated}}
        - {at: 20s, check: [isr(orders-0).size == 1, rate(acked(p1)) > 0], verdicts: {at-min-isr: holds}}
cluster:
  brokers: 3
  controllers: 1
  storage: {writeback: 5s}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: cut, at: 5s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 45s, note: Only the leader is left in the ISR}
  - {id: dark, after: alone + 10s, power-off: leader(orders-0), as: victim}
  - {id: heal, after: dark + 1s, heal: cut}
  - {id: back, after: heal + 5s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 20s}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: alone-seen, sometimes: isr(orders-0).size == 1}
  - {id: writable-alone, eventually: rate(acked(p1)) > 2, between: [alone, dark]}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: at-min-isr, always: metric(AtMinIsrPartitionCount) == 1, between: [alone + 1s, alone + 9s]}
  - {id: meets-the-minimum, always: metric(UnderMinIsrPartitionCount) == 0, between: [alone, dark]}
  - {id: only-the-last-seconds, finally: lost < 60}
variants:
  min-isr-2:
    patch: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
    verdicts: {durable: holds, writable-alone: violated, at-min-isr: violated, meets-the-minimum: violated}
