lab: v2
name: histories-compared-once
duration: 44s
lesson:
  chapter: Leader election
  title: Finding where two logs diverge
  teaches: >-
    A follower must go back through its leader epochs until it finds one that the leader also has. One comparison is not
    enough.
  details: [controllers, isr, high-watermark, epochs]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    Two brokers lead in turn, and each writes records that the other never receives. When both are running again, are
    their logs identical?
  choices:
    - Yes, because the latest leader's log always replaces the other
    - No, an operator has to choose one of the logs
    - Only if the follower compares epochs until it finds a shared one
  answer: Only if the follower compares epochs until it finds a shared one
  answer-check: [same-log]
  observations: [unclean-election]
  moments:
    - after: first + 1s
      view: partition
      focus: orders-0
      point: b1
      text: b1 has crashed with records from leader epoch 0 that b2 never fetched.
      check: [view(b2).leo(orders-0) < acked(p1)]
    - after: first + 13500ms
      view: partition
      focus: orders-0
      point: b2
      text: b2 leads in leader epoch 1 and writes other records at the same offsets.
      check: [leader(orders-0) == b2, leader-epoch(orders-0) == 1, acked(p2) == 9]
    - after: led + 1s
      view: partition
      focus: orders-0
      point: b1
      text: b2 has crashed, and b1 leads after an unclean election. It has nothing from leader epoch 1.
      check: [leader(orders-0) == b1, metric(UncleanLeaderElectionsPerSec) == 1]
    - after: rejoined + 1s
      view: partition
      focus: orders-0
      point: b2
      text: b2 compared leader epochs only once and truncated too little. Both are in the ISR, yet their logs do not match.
      check: [isr-full, same-log]
  explains: >-
    A follower asks the leader where its own last leader epoch ends. If the leader never had that epoch, it responds with the
    end of an earlier one, and the logs may diverge before that offset. Since Kafka 2.0 (KIP-279), the follower
    continues until it reaches an epoch that both have. This run enables the old rule on purpose.
  change:
    variant: iterative
    after: rejoined + 1s
    view: partition
    focus: orders-0
    point: b2
    text: Compare leader epochs as Kafka does today.
    result: b2 now truncates all of leader epoch 1, so the logs are identical. Its acks=1 records are lost either way.
    check: [isr-full, same-log]
  in-production:
    metric: UncleanLeaderElectionsPerSec shows the elections that make logs diverge.
    check: [unclean-election]
    config: unclean.leader.election.enable=false prevents most divergence.
  mistakes:
    - Comparing offsets instead of leader epochs. Two logs can hold unrelated records at the same offset.
  read: ["Kafka documentation: Design, Replication", KIP-279]
cluster:
  brokers: 2
  controllers: 1
  legacy: {epoch-lookup: once}
  topics:
    orders: {replicas: [[b1, b2]], config: {unclean.leader.election.enable: true}}
clients:
  p1: {produce: orders, rate: 3/s, acks: 1, count: 27}
  p2: {produce: orders, rate: 3/s, acks: 1, count: 9, starts: 19s}
steps:
  - {id: lag, at: 5s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 1500ms, for: 6s}
  - {id: first, at: 9s, kill: leader(orders-0), as: old, note: Its last records are on no other replica}
  - {id: moved, after: first, when: leader(orders-0) != $old, timeout: 20s}
  - {id: second, after: first + 14s, kill: leader(orders-0), as: heir, note: Its records from leader epoch 1 are on no other replica}
  - {id: unclean, after: second + 1s, start: $old}
  - {id: led, after: unclean, when: leader(orders-0) == $old, timeout: 30s}
  - {id: back, after: led + 2s, start: $heir}
  - {id: rejoined, after: back, when: isr(orders-0).size == 2, timeout: 20s}
expect:
  - {id: same-log, finally: replicas-identical-below-high-watermark, verdict: violated}
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: unclean-election, sometimes: metric(UncleanLeaderElectionsPerSec) > 0, optional: true}
variants:
  iterative:
    patch: {cluster: {legacy: null}}
    verdicts: {same-log: holds}
