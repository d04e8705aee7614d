lab: v2
name: truncation-by-epoch
duration: 36s
lesson:
  chapter: Leader election
  title: Why followers truncate by leader epoch
  teaches: >-
    Leader epochs show where two logs diverge. A follower's high watermark does not, because it lags behind the
    leader's.
  details: [controllers, isr, min-isr, high-watermark, log-end, epochs]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    Before Kafka 0.11, a follower truncated its log to its own high watermark when the leader changed. With that rule, a
    leader crashes, and so does its successor just after the election. Can a record that all replicas had be lost?
  choices:
    - Yes, if the follower that truncated becomes the leader
    - No, because the follower fetches it again from the leader
    - No, because every replica had the record
  answer: Yes, if the follower that truncated becomes the leader
  answer-check: [durable, no-unclean-election]
  observations: [led]
  moments:
    - after: first + 2s
      view: partition
      focus: orders-0
      point: b3
      text: b1 has crashed. b3 has every acknowledged record, but never learned that the last ones were committed.
      check: [view(b3).hw(orders-0) < acked(p1), view(b3).leo(orders-0) >= acked(p1)]
    - after: second + 1s
      view: partition
      focus: orders-0
      point: b3
      text: >-
        When b2 was elected, b3 truncated to its own high watermark. b2 crashed before b3 could fetch those records
        again.
      check: [view(b3).leo(orders-0) < acked(p1), leader(orders-0) == none]
    - after: last + 1s
      view: partition
      focus: orders-0
      point: b3
      text: b3 is still in the ISR, so it is elected. The acknowledged records that it truncated are lost.
      check: [leader(orders-0) == b3, durable]
  explains: >-
    A follower learns the high watermark from the next fetch response, so its own value is always slightly old.
    Truncating to it removes committed records until they are fetched again. Since KIP-101, each log stores where every
    leader epoch begins, and a follower removes only what the leader lacks. This run enables the old rule on purpose.
  change:
    variant: epoch
    after: last + 1s
    view: partition
    focus: orders-0
    point: b3
    text: Truncate by leader epoch, as Kafka does today.
    result: >-
      With leader epochs, b3 keeps every acknowledged record through the same two crashes. New writes wait for a second
      replica.
    check: [leader(orders-0) == b3, durable]
  in-production:
    metric: No metric shows this loss. UncleanLeaderElectionsPerSec stays at 0.
    check: [no-unclean-election]
    config: Nothing to configure. Every broker since Kafka 0.11 truncates by leader epoch.
  mistakes:
    - Assuming that all replicas share one high watermark. Each follower has its own, older value.
  read: ["Kafka documentation: Design, Replication", KIP-101]
cluster:
  brokers: 3
  controllers: 1
  legacy: {truncation: high-watermark}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: lag, at: 4s, slow: followers(orders-0) -> brokers, apis: [Fetch], latency: 400ms, direction: backward, for: 30s}
  - {id: first, at: 8s, kill: leader(orders-0), as: old}
  - {id: moved, after: first, when: leader(orders-0) != $old, timeout: 20s}
  - {id: second, after: moved + 200ms, kill: leader(orders-0), as: heir}
  - {id: last, after: second, when: leader(orders-0) != $heir, timeout: 20s}
  - {id: back, after: second + 15s, start: $old}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: led, sometimes: leader(orders-0) == none}
  - {id: no-unclean-election, always: metric(UncleanLeaderElectionsPerSec) == 0, optional: true}
variants:
  epoch:
    patch: {cluster: {legacy: null}}
    verdicts: {durable: holds}
