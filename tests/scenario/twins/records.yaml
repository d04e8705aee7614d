lab: v2
name: records
description: Careful clients meet a split and lost responses. In the twin, they are careless.
duration: 8s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {replicas: [[b1, b2, b3]]}, invoices: {replicas: [[b2]]}}
clients:
  shop: {produce: orders, rate: 10/s}
  billing: {produce: invoices, rate: 10/s}
  worker: {consume: invoices, group: g, commit: after, work: 200ms, config: {session.timeout.ms: 2000, heartbeat.interval.ms: 300}}
steps:
  - {id: retry, at: 1s, lose-reply: b2, apis: [Produce], count: 2, for: 1s}
  - {id: crash, at: 2500ms, kill: worker, for: 1s}
  - {id: split, at: 4s, partition: [[b1, shop], [rest]], for: 100ms}
variants:
  twin:
    patch:
      clients: {shop: {acks: 1}, billing: {config: {enable.idempotence: false}}, worker: {commit: before}}
      steps: {split: {for: 3s}}
expect:
  - {always: zombie-leader(orders-0) == none}
  - {never: commit-lag(worker) < 0}
  - {finally: lost == 0}
  - {finally: duplicates == 0}
  - {finally: no-lost-acks}
  - {finally: no-lost-acks, topic: orders}
  - {finally: no-lost-acks, client: shop}
  - {always: no-lost-acks}
  - {always: no-lost-acks, within: 3s, of: split}
  - {always: no-lost-acks, between: [split, split.end]}
  - {id: undated-loss, always: no-lost-acks, within: 1s, of: split.end + 500ms}
  - {id: undated-duplicate, always: no-duplicates, between: [retry, retry.end]}
  - {finally: no-duplicates, topic: invoices, client: billing}
  - {finally: worked-at-least-once, group: g}
  - {finally: worked-at-least-once, topic: invoices}
  - {finally: worked-at-least-once, client: worker}
  - {id: undated-skip, always: worked-at-least-once, between: [crash, crash + 5s]}
