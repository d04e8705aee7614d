lab: v2
name: read-from-follower
duration: 10s
lesson:
  chapter: Replication
  title: Reading from a follower
  teaches: A consumer can read from a follower in its own rack. It gets only committed records, and may get them later.
  terms:
    rack: A broker's or client's location, such as an availability zone.
  details: [controllers, isr, high-watermark, racks]
  opening: {at: 1300ms, view: partition, focus: orders-0}
  predict: >-
    The leader is b1, but r1 is configured to read from the follower b3, which is in its rack. b3 has just fetched a
    record. When can r1 read it?
  choices:
    - At once, because b3 has it
    - Only after b3 has become the leader
    - When b3 learns from b1 that it is committed
  answer: When b3 learns from b1 that it is committed
  answer-check: [follower-serves, below-its-watermark]
  observations: [follower-serves, below-its-watermark]
  moments:
    - at: 2900ms
      view: partition
      focus: orders-0
      point: r1
      text: b1 has directed r1 to b3, the in-sync replica in its rack. p1 still writes to the leader.
      check: [leader(orders-0) == b1, consumed(r1) > 0, "metric(BytesOutPerSec, b3) > 0", "metric(BytesOutPerSec, b1) == 0"]
    - after: slow-link + 1s
      when: view(b3).hw(orders-0) < acked(p1)
      decides: true
      view: partition
      focus: orders-0
      point: b3
      text: >-
        The link to b3 is now slow. b3 has the newest record, and b1 has committed it. But b3 does not know that yet, so
        r1 waits.
      check: [view(b3).leo(orders-0) == leo(orders-0), hw(orders-0) == leo(orders-0), consumed(r1) < hw(orders-0)]
    - when: consumed(r1) == hw(orders-0)
      view: partition
      focus: orders-0
      point: r1
      messages: nodes=b1,b3,r1 apis=Fetch from=-5ms
      text: b1's next fetch response brings the new high watermark, and b3 serves the record.
      check: [view(b3).hw(orders-0) == hw(orders-0)]
  explains: >-
    By default, consumers read from the leader. With a replica selector, the leader directs a consumer to an in-sync
    replica in its rack, if there is one. That saves traffic between zones. A follower serves records only below its
    own high watermark, which trails the leader's. Producers always write to the leader.
  change:
    variant: no-client-rack
    after: slow-link + 1s
    when: view(b3).hw(orders-0) < consumed(r1)
    view: partition
    focus: orders-0
    point: r1
    text: Remove client.rack from the consumer.
    result: r1 reads from b1. It does not wait for b3's high watermark, but every record comes from another rack.
    check: ["metric(BytesOutPerSec, b3) == 0", consumed(r1) == hw(orders-0)]
  in-production:
    metric: BytesOutPerSec shows which brokers serve the consumers.
    check: [follower-serves]
    config: broker.rack and replica.selector.class on the brokers, and client.rack on the consumer.
  mistakes:
    - Setting only client.rack. Without a replica selector, the leader serves every consumer.
    - Expecting more replicas to spread the reads by themselves.
  read: [KIP-392, "Kafka documentation: Configuration, Broker Configs, replica.selector.class"]
  questions:
    - ask: Can a consumer read from a follower?
      subject: Clients
      answer: >-
        By default, a consumer reads from the leader. Since Kafka 2.4, it can read from a follower if it sets
        client.rack, and the brokers set broker.rack and a rack-aware replica.selector.class. A follower serves only
        committed records, and may serve them later.
      also:
        - Do consumers always read from the leader?
        - Can I fetch from the closest or nearest replica?
        - Do more replicas improve read throughput?
        - Can a read from a replica be stale?
      view: partition
      focus: orders-0
      evidence:
        - {at: 2900ms, check: [leader(orders-0) == b1, "metric(BytesOutPerSec, b1) == 0"], verdicts: {follower-serves: holds, below-its-watermark: holds}}
        - {variant: no-client-rack, at: 2900ms, check: [consumed(r1) > 0], verdicts: {follower-serves: violated}}
    - ask: Can a producer write to a follower?
      subject: Clients
      answer: >-
        A producer sends each record only to the partition's leader, even if it can reach nothing but followers.
      also:
        - Does the producer send a message to every replica?
        - Do all writes go through the leader?
        - Does a broker forward writes to the leader?
        - What if the producer cannot reach the leader?
      view: partition
      focus: orders-0
      evidence:
        - {variant: leader-out-of-reach, at: 9s, check: [isr(orders-0).size == 3, sent(p1) > leo(orders-0), rate(acked(p1)) == 0, "metric(MessagesInPerSec, b1) == leo(orders-0)"]}
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  config: {replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  p1: {produce: orders, rate: 0.5/s, acks: all}
  r1: {consume: orders, rack: c, config: {client.rack: c}}
steps:
  - {id: slow-link, at: 3s, slow: b1 -> b3, latency: 300ms}
expect:
  - {id: follower-serves, sometimes: "metric(BytesOutPerSec, b3) > 0", optional: true}
  - {id: below-its-watermark, always: consumed(r1) <= view(b3).hw(orders-0), optional: true}
variants:
  no-client-rack:
    patch: {clients: {r1: {config: {client.rack: null}}}}
    verdicts: {follower-serves: violated, below-its-watermark: violated}
  leader-out-of-reach:
    patch: {steps: {slow-link: null, cut: {at: 3s, drop: p1 -> b1}}}
