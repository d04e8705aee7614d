lab: v2
name: where-consumers-start
duration: 24s
lesson:
  chapter: Kafka basics
  title: Where a consumer starts
  teaches: A consumer resumes at its group's committed offset. --from-beginning applies only if there is none.
  terms:
    consumer group: The consumers of one application, identified by group.id.
    committed offset: "A bookmark that a group saves in Kafka: the next offset to read in a partition."
  opening:
    at: 3550ms
    view: group
    focus: shop
    text: A consumer reads orders-0, which is partition 0 of the topic orders.
  predict: >-
    A consumer in the group shop uses --from-beginning. It reads ten records, commits, and stops. Five more records
    arrive. It restarts with the same settings. Which records does it read?
  choices:
    - All 15, because of --from-beginning
    - None, until more records arrive
    - Only the five new ones
  answer: Only the five new ones
  answer-check: [reads-all-fifteen, none-repeated]
  observations: [lag-while-stopped]
  moments:
    - at: 9s
      view: group
      focus: shop
      point: r1
      text: >-
        The group was new, so auto.offset.reset made the consumer start at offset 0. It has read ten records and
        committed offset 10.
      terms:
        auto.offset.reset: >-
          A consumer setting, earliest or latest. The console consumer's --from-beginning flag sets it to earliest.
      check: [consumed(r1) == 10, committed(shop) == 10]
    - after: more + 1s
      view: group
      focus: shop
      point: orders-0
      text: The consumer is stopped, and five records have arrived. Kafka keeps the committed offset, so the lag is 5.
      terms:
        lag: The number of records after the committed offset.
      check: [members(shop) == 0, lag(group:shop) == 5]
    - at: 23s
      view: group
      focus: shop
      point: r1
      text: The consumer resumed at offset 10 and read only the five new records.
      check: [consumed(r1) == 15, committed(shop) == 15, none-repeated]
  explains: >-
    A committed offset takes precedence. auto.offset.reset applies only when the group has none, or when that offset no
    longer exists. Its default is latest, so a new group ignores the records that are already in the topic. To read a
    topic again, use a new group.id or reset the group's offsets.
  change:
    variant: from-latest
    at: 3550ms
    view: group
    focus: shop
    point: r1
    text: Leave out --from-beginning (auto.offset.reset=latest).
    result: >-
      The new group starts at the end, so it never reads the first ten records. It commits that position, and later gets
      the five new ones.
    check: [consumed(r1) == 0, assigned(r1) == 1, reads-anything]
  in-production:
    metric: The group's lag, which kafka-consumer-groups.sh --describe shows.
    check: [lag-while-stopped]
    config: auto.offset.reset=earliest for applications that must process every record.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders
    - seq 15 | fencepost console-producer --bootstrap-server localhost:9092 --topic orders
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --group shop --from-beginning
      --max-messages 10
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --group shop --from-beginning
      --max-messages 5
    - fencepost down --name lesson
  mistakes:
    - Expecting --from-beginning to rewind an existing group.
  read: ["Kafka documentation: Design, The Consumer, Consumer Position"]
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {records: 10}}
clients:
  r1: {consume: orders, group: shop, work: 100ms, config: {auto.offset.reset: earliest}}
steps:
  - {id: away, at: 10s, stop: r1, for: 4s}
  - {id: more, at: 11s, produce: {topic: orders, count: 5}}
expect:
  - {id: reads-all-fifteen, sometimes: consumed(r1) == 15}
  - {id: reads-anything, sometimes: consumed(r1) >= 5}
  - {id: none-repeated, finally: worked-at-most-once}
  - {id: lag-while-stopped, sometimes: "metric(lag, group:shop) == 5", optional: true}
variants:
  from-latest:
    patch: {clients: {r1: {config: {auto.offset.reset: latest}}}}
    verdicts: {reads-all-fifteen: violated}
