lab: v2
name: latency-of-the-slowest
duration: 25s
lesson:
  chapter: Replication
  title: The slowest replica sets the pace
  teaches: acks=all waits for every replica in the ISR, so a partition is as slow as its slowest replica.
  details: [controllers, isr, high-watermark, log-end, follower-progress]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    Two replicas respond within a millisecond, and the third needs half a second. min.insync.replicas is 2. When is a
    record with acks=all acknowledged?
  choices:
    - After a millisecond, because two replicas are enough
    - After half a second or more, because the third replica is in the ISR
    - After a millisecond, and the third replica leaves the ISR
  answer: After half a second or more, because the third replica is in the ISR
  answer-check: [slow-acknowledgements, stays-in-sync]
  symptoms: [slow-acknowledgements]
  observations: [stays-in-sync, waits-for-followers]
  moments:
    - at: 5s
      view: metrics
      focus: Produce latency of p1
      text: Once the producer has started up, a record is acknowledged within milliseconds. All replicas are fast.
      check: ["latency(p1, p50, 2s) < 10ms"]
    - after: slow-link + 5250ms
      when: hw(orders-0) < leo(orders-0)
      decides: true
      view: partition
      focus: orders-0
      point: high-watermark
      text: >-
        The high watermark waits until the slow follower's next fetch request reports the newest records. That follower
        stays in the ISR, because it is far less than 30 seconds behind.
      check: [isr(orders-0).size == 3, hw(orders-0) < leo(orders-0)]
    - after: slow-link + 10s
      view: metrics
      focus: RemoteTimeMs
      text: >-
        Each Produce request now waits half a second for the slow follower. Requests queue behind each other, so the
        producer waits even longer.
      check: ["metric(RemoteTimeMs, Produce, p99) > 400ms"]
    - after: slow-link.end + 6s
      view: metrics
      focus: Produce latency of p1
      text: The link is fast again, and so are the acknowledgements.
      check: ["latency(p1, p50, 2s) < 10ms"]
  explains: >-
    min.insync.replicas sets how many replicas must be in sync for the leader to accept acks=all. It does not set how
    many the leader waits for: that is always the whole ISR. A slow follower leaves the ISR after it has failed to catch
    up for replica.lag.time.max.ms. A follower also leaves when its broker shuts down, or is fenced for missing its
    heartbeats.
  change:
    variant: all-links-fast
    after: slow-link + 10s
    view: metrics
    focus: Produce latency of p1
    text: Make the third replica fast too.
    result: With three fast replicas, acknowledgements take milliseconds instead of half a second or more.
    check: ["latency(p1, p50, 2s) < 20ms"]
  in-production:
    metric: RemoteTimeMs for Produce requests is the time spent waiting for followers.
    check: [waits-for-followers]
    config: replica.lag.time.max.ms (30 s). One slow disk or link can slow every partition with a replica there.
  mistakes:
    - Reading min.insync.replicas=2 as "wait for two replicas".
  read: ["Kafka documentation: Configuration, Producer Configs, acks", "Kafka documentation: Design, Replication"]
  questions:
    - ask: Does acks=all wait for all replicas, or only for min.insync.replicas?
      subject: Acknowledgements
      answer: >-
        It waits for every replica that is in the ISR, even if that is more than min.insync.replicas. So one slow
        follower delays every write while it stays in sync.
      also:
        - How many replicas must acknowledge a write?
        - How do acks and min.insync.replicas interact?
        - Is a majority enough for acks=all?
        - Can I set acks=2 to wait for two replicas?
        - Does one slow broker affect the producer?
      view: partition
      focus: orders-0
      evidence:
        - {at: 16s, check: [isr(orders-0).size == 3, "latency(p1, p50, 3s) >= 500ms"], verdicts: {stays-in-sync: holds}}
        - {variant: all-links-fast, verdicts: {slow-acknowledgements: violated}}
    - ask: Do more replicas slow a producer?
      subject: Replicas
      answer: >-
        With acks=all, they can: each write waits for the slowest in-sync replica, so one more replica matters if it is
        slower than the others. With acks=1, the producer does not wait for followers.
      also:
        - Does a higher replication factor hurt performance or throughput?
        - Why is latency higher with acks=all?
        - Is acks=1 faster than acks=all?
        - What is the cost of replication?
        - What impact does the number of replicas have on write speed?
      view: metrics
      focus: Produce latency of p1
      evidence:
        - {at: 16s, check: ["latency(p1, p50, 3s) >= 500ms"]}
        - {variant: two-replicas, at: 16s, check: ["latency(p1, p50, 3s) < 20ms"]}
        - {variant: all-links-fast, at: 16s, check: ["latency(p1, p50, 3s) < 20ms"]}
        - {variant: acks-1, at: 16s, check: ["latency(p1, p50, 3s) < 20ms"]}
    - ask: Is replication synchronous or asynchronous?
      subject: Acknowledgements
      answer: >-
        The producer chooses: with acks=all it waits for the followers, and with acks=1 it does not. Followers copy
        every record either way.
      also:
        - Are messages still replicated with acks=1 or acks=0?
        - Does acks change the number of copies?
        - Does the leader wait for its followers before it responds?
        - Is replication sync or async?
      view: partition
      focus: orders-0
      evidence:
        - {variant: acks-1, at: 16s, check: [acked(p1) > hw(orders-0)]}
        - {variant: acks-1, at: 24100ms, check: [lag(orders-0) == 0, hw(orders-0) >= acked(p1)]}
        - {at: 16s, check: [acked(p1) <= hw(orders-0), hw(orders-0) < leo(orders-0)]}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: slow-link, at: 6s, slow: one(followers(orders-0)) -> leader(orders-0), apis: [Fetch], latency: 500ms, for: 12s}
expect:
  - {id: stays-in-sync, always: isr(orders-0).size == 3, between: [slow-link, slow-link.end]}
  - {id: others-keep-up, always: lag(orders-0) < 50}
  - {id: waits-for-followers, sometimes: "metric(RemoteTimeMs, Produce, p99) > 400ms", optional: true}
  - {id: slow-acknowledgements, always: "latency(p1, p50, 3s) >= 500ms", between: [slow-link + 6s, slow-link.end]}
variants:
  all-links-fast:
    patch: {steps: {slow-link: {latency: 2ms}}}
    verdicts: {waits-for-followers: violated, slow-acknowledgements: violated}
  two-replicas: # the broker with the slow link has no replica
    patch:
      cluster: {topics: {orders: {replication-factor: 2, replicas: [[b1, b2]]}}}
      steps: {slow-link: {slow: b3 -> b1, optional: true}}
    verdicts: {stays-in-sync: violated, waits-for-followers: violated, slow-acknowledgements: violated}
  acks-1:
    patch: {clients: {p1: {acks: 1}}}
    verdicts: {waits-for-followers: violated, slow-acknowledgements: violated}
