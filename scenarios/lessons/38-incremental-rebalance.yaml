lab: v2
name: incremental-rebalance
duration: 38s
lesson:
  chapter: Consumer groups
  title: Rebalancing without stopping
  teaches: With group.protocol=consumer, a rebalance pauses only the partitions that move.
  terms:
    KIP: A Kafka Improvement Proposal, the design document for a change to Kafka.
    group.protocol: "A consumer setting: classic (the default) or consumer, the protocol of KIP-848."
  opening: {at: 12s, view: group, focus: g1}
  predict: >-
    w1 and w2 share six partitions, with group.protocol=consumer. w2 freezes for 16 seconds, and meanwhile w3 joins.
    What happens to w1?
  choices:
    - It stops until w2 responds, because a rebalance needs every member
    - It takes over the partitions of w2
    - It hands one partition to w3, and keeps reading the other two
  answer: It hands one partition to w3, and keeps reading the other two
  answer-check: [w1-keeps-reading, hands-over]
  moments:
    - at: 12500ms
      view: group
      focus: g1
      text: Each member has three partitions. The broker runs the assignor, and sends the result with heartbeats.
      terms:
        assignor: The algorithm that divides the partitions among the members.
      check: [assigned(w1) == 3, assigned(w2) == 3]
    - after: freeze + 13s
      decides: true
      view: group
      focus: g1
      point: w3
      text: >-
        w1 has released one partition to w3 and kept reading. A second one must wait until the frozen w2 releases it.
      check: [assigned(w1) == 2, assigned(w3) == 1, rate(consumed(w1)) > 0, group-state(g1) == Reconciling]
    - after: freeze.end
      when: assigned(w3) == 2
      view: group
      focus: g1
      point: w2
      text: w2 has resumed and released that partition. Only two of the six partitions have moved.
      check: [assigned(w1) == 2, assigned(w2) == 2, one-owner]
  explains: >-
    The broker computes a target assignment, and each member approaches it at its own pace. A partition goes to its new
    owner once the previous one has released it. No member waits for the whole group, so a slow member delays only its
    own partitions. The classic protocol waits for every member. With its default, eager assignor, all members stop
    meanwhile. With the cooperative assignor they keep reading, but no partition moves.
  change:
    variant: cooperative
    after: freeze + 13s
    view: group
    focus: g1
    point: w1
    text: Use the classic protocol with its cooperative assignor.
    result: >-
      w1 keeps reading, but w3 gets nothing until w2 responds. w1 cannot commit during the rebalance, so w3 later
      repeats records that w1 has processed.
    check: [rate(consumed(w1)) > 0, assigned(w1) == 3, assigned(w3) == 0, group-state(g1) == PreparingRebalance]
  in-production:
    metric: The group's lag grows only on the partitions of the slow member.
    check: [lag-clears]
    config: group.protocol=consumer, with brokers of Kafka 4.0 or later. Its timeouts are set on the brokers.
  mistakes:
    - Assuming that Kafka 4 consumers use the new protocol, or rebalance cooperatively, by default.
    - Giving up a partition without committing in onPartitionsRevoked. Its next owner repeats the uncommitted records.
  read: ["Kafka documentation: Operations, Consumer Rebalance Protocol", KIP-848, KIP-429]
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 6}}
clients:
  p1: {produce: orders, rate: 4/s, starts: 7s}
  w1: {consume: orders, group: g1, commit: after, config: {group.protocol: consumer}}
  w2: {consume: orders, group: g1, commit: after, config: {group.protocol: consumer}}
  w3: {consume: orders, group: g1, commit: after, starts: 14s, config: {group.protocol: consumer}}
steps:
  - {id: freeze, at: 13s, pause: w2, for: 16s}
expect:
  - {id: w1-keeps-reading, always: rate(consumed(w1)) > 0, between: [freeze, freeze.end]}
  - {id: hands-over, eventually: consumed(w3) > 0, between: [freeze, freeze + 15s]}
  - {id: one-owner, always: one-owner-at-a-time, optional: true}
  - {id: lag-clears, eventually: "metric(lag, group:g1) < 25", within: 8s, of: freeze.end, optional: true}
variants:
  cooperative:
    patch:
      clients:
        w1: &cooperative
          config:
            group.protocol: classic
            partition.assignment.strategy: org.apache.kafka.clients.consumer.CooperativeStickyAssignor
        w2: *cooperative
        w3: *cooperative
    verdicts: {hands-over: violated}
  classic:
    patch:
      clients:
        w1: {config: {group.protocol: classic}}
        w2: {config: {group.protocol: classic}}
        w3: {config: {group.protocol: classic}}
    verdicts: {w1-keeps-reading: violated, hands-over: violated}
