lab: v2
name: high-watermark
duration: 32s
lesson:
  chapter: Replication
  title: The high watermark
  teaches: Consumers read only up to the high watermark, which follows the slowest replica in the ISR.
  details: [controllers, isr]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    A partition has a leader and two followers. One follower's fetch requests are delayed by two seconds. The producer
    uses acks=1 and runs at full speed. When do consumers see a record?
  choices:
    - Immediately, because the leader has it
    - Seconds later, once the slow follower has it too
    - As soon as two of the three replicas have it
  answer: Seconds later, once the slow follower has it too
  answer-check: [always-behind, below]
  observations: [always-behind, log-ends-differ]
  moments:
    - at: 4s
      when: hw(orders-0) == leo(orders-0)
      view: partition
      details: [high-watermark, log-end, follower-progress]
      focus: orders-0
      point: high-watermark
      text: Both followers keep up, so the high watermark equals the leader's log end offset.
      terms:
        log end offset: The offset that a replica will give its next record.
        high watermark: >-
          The lowest log end offset in the ISR that the leader knows of. A follower reports its own with each fetch
          request.
      check: [isr(orders-0).size == 3]
    - after: settled + 1s
      decides: true
      view: partition
      focus: orders-0
      point: high-watermark
      text: >-
        The leader learns of b3's progress late, so the high watermark stays behind. Records above it are acknowledged,
        but not committed: the consumer cannot read them.
      terms:
        committed record: A record below the high watermark. It is unrelated to a group's committed offset.
      check: [lag(orders-0) > 2, isr(orders-0).size == 3, rate(acked(p1)) > 3, consumed(r1) <= hw(orders-0)]
    - after: gone + 5s
      view: partition
      focus: orders-0
      point: high-watermark
      text: The slow follower has crashed but is still in the ISR. The consumer receives nothing.
      check: [rate(consumed(r1)) == 0, isr(orders-0).size == 3]
    - after: shrunk
      when: hw(orders-0) == leo(orders-0)
      view: partition
      focus: orders-0
      point: high-watermark
      text: The dead follower has left the ISR, and the high watermark jumps to the end of the log.
      check: [isr(orders-0).size == 2, jump]
  explains: >-
    A record below the high watermark is on every replica in the ISR, so it survives if another of them becomes the
    leader. A record above it might not, so consumers do not receive it yet. There is no majority vote: one slow replica
    delays all consumers for as long as it stays in the ISR.
  change:
    variant: fast-link
    after: settled + 1s
    when: hw(orders-0) == leo(orders-0)
    view: partition
    focus: orders-0
    point: high-watermark
    text: Reduce the follower's delay to one millisecond.
    result: With a fast follower, the high watermark stays at the end of the log, and the consumer keeps up.
    check: [isr(orders-0).size == 3, rate(consumed(r1)) > 3]
  in-production:
    metric: >-
      Compare LogEndOffset across replicas. UnderReplicatedPartitions stays at 0 while the slow follower is in the ISR.
    check: [log-ends-differ, looks-healthy]
    config: replica.lag.time.max.ms (30 s) is how long a running follower may stay behind before it leaves the ISR.
  mistakes:
    - Assuming that a consumer behind the end of the log is slow. It may not be allowed to read further.
  read: ["Kafka documentation: Design, Replication", KIP-392]
  questions:
    - ask: How do followers get records from the leader?
      subject: Replicas
      answer: >-
        They pull them with Fetch requests, as consumers do. A follower whose requests are delayed falls behind, because
        the leader sends nothing unasked.
      also:
        - Does the leader push messages to the replicas, or do they pull?
        - Which mechanism keeps the copies in sync?
        - How is data replicated between brokers?
        - Why does a follower lag behind its leader?
        - How often does a follower poll the leader?
      view: partition
      focus: orders-0
      evidence:
        - {at: 11s, check: [view(b3).leo(orders-0) < view(b2).leo(orders-0)], verdicts: {always-behind: holds}}
        - {variant: fast-link, verdicts: {always-behind: violated}}
    - ask: Can a consumer read a record before it is replicated?
      subject: Clients
      answer: >-
        Consumers read only below the high watermark, which waits for every in-sync replica. That holds even if the
        producer has its acknowledgement under acks=1.
      also:
        - When does a message become visible to consumers?
        - Why can my consumer not see an acknowledged message yet?
        - Can consumers see uncommitted data?
        - Does acks affect consumers or end-to-end latency?
        - Why is the high watermark behind the log end offset?
      view: partition
      focus: orders-0
      evidence:
        - {at: 11s, check: [acked(p1) > hw(orders-0), consumed(r1) <= view(b3).leo(orders-0)], verdicts: {below: holds, always-behind: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: 1}
  r1: {consume: orders}
steps:
  - {id: crawl, at: 5s, slow: b3 -> leader(orders-0), apis: [Fetch], latency: 2s, for: 25s, as: laggard}
  - {id: settled, after: crawl + 5s, note: Every fetch of the slow follower is now delayed}
  - {id: gone, after: crawl + 10s, kill: $laggard}
  - {id: shrunk, after: gone, when: isr(orders-0).size == 2, timeout: 15s, note: The slow follower has left the ISR}
expect:
  - {id: always-behind, never: hw(orders-0) == leo(orders-0), between: [settled, gone]}
  - {id: writes-go-on, always: rate(acked(p1)) > 3, between: [settled, gone]}
  - {id: jump, eventually: hw(orders-0) == leo(orders-0), within: 1s, of: shrunk}
  - {id: below, always: consumers-below-high-watermark}
  - {id: durable, finally: no-lost-acks}
  - {id: log-ends-differ, sometimes: "metric(LogEndOffset, b1, orders-0) > metric(LogEndOffset, b3, orders-0)", between: [settled, gone], optional: true}
  - {id: looks-healthy, always: metric(UnderReplicatedPartitions) == 0, between: [settled, gone], optional: true}
variants:
  fast-link:
    patch: {steps: {crawl: {latency: 1ms}}}
    verdicts: {always-behind: violated}
