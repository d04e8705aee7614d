lab: v2
name: retention
duration: 28s
lesson:
  chapter: Retention and compaction
  title: Records expire, read or not
  teaches: Kafka deletes records by their age. It does not wait for consumers.
  terms:
    retention.ms: How long a topic keeps a record.
  opening: {at: 4500ms, view: records, focus: orders}
  predict: >-
    This topic keeps records for ten seconds. Billing reads three records and is then stopped, while more arrive. What
    happens to the records that it has not read in time?
  choices:
    - They are deleted, and Billing continues without them
    - They are kept until Billing has read them
    - They are deleted, and Billing fails with an error
  answer: They are deleted, and Billing continues without them
  answer-check: [reads-everything, reaches-the-end]
  observations: [overtaken]
  moments:
    - when: log-start(orders-0) == 3
      view: records
      focus: orders
      point: orders-0@2
      text: The oldest segment has expired, and its three records are deleted together. The others keep their offsets.
      terms:
        segment: One file of a partition's log. It expires when its newest record does.
      check: [committed(billing) == 3]
    - when: log-start(orders-0) == 6
      view: records
      focus: orders
      point: orders-0@3
      text: Records 3 to 5 are deleted too, although Billing has not read them. The log start offset is now 6.
      terms:
        log start offset: The offset of the oldest record that a partition still has.
      check: [committed(billing) == 3, consumed(Billing) == 3]
    - when: consumed(Billing) == 9
      view: records
      focus: orders
      point: Billing
      text: >-
        Billing is back. Its committed offset no longer exists, so auto.offset.reset made it continue at record 6,
        without an error. It has read only 9 of the 12 records.
      check: [log-start(orders-0) == 6, leo(orders-0) == 12]
  explains: >-
    A broker regularly deletes the segments whose records are all older than retention.ms, whatever consumers have read.
    A consumer whose offset is gone applies auto.offset.reset. With latest, the default, it also skips the records that
    still exist. With none, it gets an error.
  change:
    variant: seven-days
    at: 26s
    view: records
    focus: orders
    point: Billing
    text: Keep records for seven days, which is the default.
    result: With seven days of retention, the records wait for Billing, and it reads all 12.
    check: [consumed(Billing) == 12, log-start(orders-0) == 0]
  in-production:
    metric: LogStartOffset above a group's committed offset means that the group has missed records.
    check: [overtaken]
    config: Keep retention.ms well above the longest time that a consumer can be down.
  mistakes:
    - Expecting Kafka to keep a record until every consumer has read it.
  read: ["Kafka documentation: Configuration, Topic Configs, retention.ms"]
cluster:
  brokers: 1
  controllers: 1
  config:
    offsets.topic.replication.factor: 1
    offsets.topic.num.partitions: 1
    log.retention.check.interval.ms: 500
    log.initial.task.delay.ms: 0
  topics: {orders: {config: {retention.ms: 10000, segment.ms: 5000}}}
clients:
  Shop: {produce: orders, rate: 0.5/s, count: 12, values: [tea, salt, jam, eggs, rice, soap, milk, corn, figs, nuts, oats, kale]}
  Billing: {consume: orders, group: billing, config: {auto.offset.reset: earliest}}
steps:
  - {id: away, at: 5500ms, stop: Billing, for: 15500ms}
expect:
  - {id: reads-everything, sometimes: consumed(Billing) == 12, verdict: violated}
  - {id: reaches-the-end, sometimes: consumed(Billing) >= 9}
  - {id: overtaken, sometimes: "metric(LogStartOffset, orders-0) > committed(billing)", optional: true}
variants:
  seven-days:
    patch: {cluster: {topics: {orders: {config: {retention.ms: 604800000}}}}}
    verdicts: {reads-everything: holds, overtaken: violated}
