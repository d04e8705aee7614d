lab: v2
name: power-fails-everywhere
duration: 30s
lesson:
  chapter: Disks and power loss
  title: Power fails everywhere
  teaches: Replication protects against independent failures. Replicas on one power supply fail together.
  terms:
    rack: >-
      A label (broker.rack) for brokers that can fail together, such as an availability zone. Kafka spreads replicas
      over racks.
  details: [controllers, isr, high-watermark, page-cache, racks]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    The producer uses acks=all, and all three replicas are in the ISR. All brokers lose power at once, and then restart.
    Are any acknowledged records lost?
  choices:
    - No, because three replicas had each record
    - Only those that the followers had not fetched yet
    - Yes, the most recent ones, on all three replicas
  answer: Yes, the most recent ones, on all three replicas
  answer-check: [durable]
  observations: [never-flushed]
  moments:
    - at: 11s
      view: partition
      focus: orders-0
      point: page-cache
      text: >-
        Every acknowledged record is on three brokers, but no broker has flushed it. A power loss can erase what is only
        in the page cache.
      check: [isr-full, acked(p1) > 100, metric(LogFlushRateAndTimeMs) == 0]
    - after: blackout + 2s
      view: cluster
      focus: orders
      text: All three racks have lost power.
      check: [metric(PartitionCount) == none]
    - after: light + 10s
      when: isr-full
      view: partition
      focus: orders-0
      point: leader
      text: >-
        The brokers are back, but each has lost the end of its log, and the followers have truncated theirs to match the
        leader. acks=all could not prevent this loss.
      check: [view(b1).leo(orders-0) < acked(p1), view(b2).leo(orders-0) < acked(p1), view(b3).leo(orders-0) < acked(p1), durable]
  explains: >-
    A replica counts a record as stored once it is in the page cache. Linux writes it to disk within about 30 seconds.
    That is safe unless all replicas lose their memory together. Either give them separate power supplies, or flush
    before every acknowledgement.
  change:
    variant: one-rack
    after: light + 10s
    when: isr-full
    view: partition
    focus: orders-0
    point: leader
    text: Cut the power to only one rack.
    result: When only one rack loses power, the other two replicas keep every acknowledged record.
    check: [acked(p1) <= leo(orders-0), durable]
  in-production:
    metric: LogFlushRateAndTimeMs shows whether brokers flush their writes.
    check: [never-flushed]
    config: broker.rack on every broker, or flush.messages=1 if all replicas share a power supply.
  mistakes:
    - Assuming that a replicated record is on several disks. At first it is only in the memory of several machines.
  read: ["Kafka documentation: Operations, Hardware and OS, Application vs. OS Flush Management", "Kafka documentation: Design, Replication"]
  questions:
    - ask: How are replicas placed on brokers?
      subject: Replicas
      answer: >-
        The controller assigns them when a partition is created, each to a different broker. With broker.rack, it
        spreads them over the racks, so the partition survives the loss of one.
      also:
        - Who decides which brokers store a partition?
        - How does rack awareness work?
        - How do I survive the failure of an availability zone?
        - Does every broker have a copy of every partition?
        - Where are replicas stored?
      view: overview
      focus: orders
      evidence:
        - {variant: uneven-racks, at: 11s, check: ["metric(PartitionCount, b3) == 3", metric(PartitionCount) == 6], verdicts: {durable: holds}}
        - {variant: uneven-racks, after: blackout + 12s, check: [all-partitions-led, metric(ActiveBrokerCount) == 1]}
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: writing, at: 1s, note: The producer is writing}
  - {id: blackout, at: 12s, power-off: brokers, as: dark}
  - {id: light, after: blackout + 5s, start: $dark}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: never-flushed, always: metric(LogFlushRateAndTimeMs) == 0, between: [writing, blackout]}
variants:
  one-rack:
    patch: {steps: {blackout: {power-off: rack(a)}}}
    verdicts: {durable: holds}
  sync-first:
    patch: {cluster: {topics: {orders: {config: {flush.messages: 1}}}}}
    verdicts: {durable: holds, never-flushed: violated}
  uneven-racks:
    patch:
      cluster:
        brokers: [{id: b1, rack: a}, {id: b2, rack: a}, {id: b3, rack: b}]
        topics: {orders: {partitions: 3, replication-factor: 2, config: {min.insync.replicas: 1}}}
      steps: {blackout: {power-off: rack(a)}, light: {after: blackout + 13s}}
    verdicts: {durable: holds}
