lab: v1
name: flapping-isr
duration: 60s
lesson:
  chapter: Replication
  title: No room for failure
  teaches: If min.insync.replicas equals the replication factor, a pause of any replica stops all acks=all writes.
  predict: >-
    A topic has three replicas and min.insync.replicas=3. From time to time, a follower freezes for 8 seconds. What does
    a producer with acks=all see?
  choices:
    - Records are lost each time
    - Nothing, because two replicas still have every record
    - Writes stop each time, until the follower is back in the ISR
  answer: Writes stop each time, until the follower is back in the ISR
  answer-check: [writers-stop, durable]
  moments:
    - at: 7s
      view: partition
      focus: orders-0
      text: Everything is healthy, but the ISR is already at its minimum of three.
      check: [isr(orders-0).size == 3, metric(AtMinIsrPartitionCount) == 1]
    - after: freeze + 6s
      view: cluster
      focus: orders
      point: p1
      text: The frozen follower has left the ISR. The leader rejects writes with NOT_ENOUGH_REPLICAS.
      check: [isr(orders-0).size == 2, "errors(p1, NOT_ENOUGH_REPLICAS) > 0", rate(acked(p1)) == 0]
    - after: freeze.end + 4s
      view: partition
      focus: orders-0
      text: The follower has caught up, and writes continue.
      check: [isr(orders-0).size == 3, rate(acked(p1)) > 3]
    - at: 50s
      view: metrics
      focus: UnderMinIsrPartitionCount
      text: Every pause causes another outage. This is the third.
      check: [metric(UnderMinIsrPartitionCount) == 1, metric(IsrExpandsPerSec) >= 2]
  explains: >-
    min.insync.replicas is the minimum number of copies of each acknowledged record. If it equals the replication
    factor, no broker can be down, even for an upgrade. Three replicas with a minimum of two tolerate one failure
    without losing records or rejecting writes.
  change:
    variant: min-isr-2
    text: Lower min.insync.replicas to 2.
    result: Writes continue as soon as the frozen follower has left the ISR.
  in-production:
    metric: UnderMinIsrPartitionCount counts the partitions that reject writes.
    check: [under-min-isr]
    config: A replication factor of 3 with min.insync.replicas=2.
  mistakes:
    - >-
      Assuming that a higher minimum is always better. The third copy costs availability, and helps only if two replicas
      fail together.
  read: ["Kafka documentation: Configuration, Topic Configs, min.insync.replicas"]
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 3}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all, config: {enable.idempotence: true}}
  r1: {consume: orders}
steps:
  - {id: freeze, at: 8s, every: {period: 18s, count: 3}, pause: one(followers(orders-0)), for: 8s}
expect:
  - {id: shrinks, sometimes: isr(orders-0).size == 2}
  - {id: writers-stop, sometimes: "rate(acked(p1)) < 1", between: [freeze, freeze.end]}
  - {id: durable, finally: no-lost-acks}
  - {id: under-min-isr, sometimes: metric(UnderMinIsrPartitionCount) > 0, optional: true}
variants:
  min-isr-2:
    patch: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
    verdicts: {writers-stop: violated, under-min-isr: violated}
