lab: v2
name: keys-and-ordering
duration: 8s
lesson:
  chapter: Kafka basics
  title: Keys and ordering
  teaches: Records with the same key go to the same partition, where they keep their order.
  terms:
    key: >-
      An optional part of a record that says what it is about, such as a customer ID. The rest of the record is its
      value.
  opening:
    at: 0s
    view: records
    focus: orders
    text: A producer is about to write to three empty partitions.
  predict: >-
    A topic has three partitions. A producer sends six records with the key alice and six with the key carol. Where do
    the records for alice go?
  choices:
    - Two to each partition, to balance the load
    - All to one partition, in the order in which they were sent
    - To whichever partition has the fewest records
  answer: All to one partition, in the order in which they were sent
  answer-check: [one-partition-per-key, in-order]
  observations: [one-partition-per-key, one-partition-unused]
  moments:
    - when: acked(p1) == 1
      view: records
      focus: orders
      point: orders-0
      text: The producer computes a number from the key (a hash). For alice, that selects partition 0.
      check: [leo(orders-0) == 1]
    - when: acked(p1) == 4
      view: records
      focus: orders
      point: orders-2
      text: The key carol selects partition 2. The second record for each key follows the first.
      check: [leo(orders-0) == 2, leo(orders-2) == 2]
    - at: 7s
      view: records
      focus: orders
      point: orders-1
      text: Each customer's records are in order in one partition. No key selects partition 1, so it stays empty.
      check: [leo(orders-0) == 6, leo(orders-2) == 6, leo(orders-1) == 0, in-order]
  explains: >-
    Kafka guarantees order only within a partition. The producer chooses the partition from a hash of the key, modulo
    the number of partitions, so consumers see each key's records in order. Many keys can share a partition. Adding
    partitions later changes where a key's new records go.
  change:
    variant: no-keys
    at: 7s
    view: records
    focus: orders
    text: >-
      Send the records without keys, to the partitions in turn. Each value now names its customer. By default, the
      producer would switch partitions about every 16 KB.
    result: Sent round-robin without keys, alice's records are in three partitions, and can be read out of order.
    check: [leo(orders-0) == 4, leo(orders-1) == 4, leo(orders-2) == 4, one-partition-per-key]
  in-production:
    metric: LogEndOffset grows unevenly across partitions when a few keys dominate.
    check: [one-partition-unused]
    config: Use the ID of whatever must stay in order as the key. Client libraries vary in their default hash.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders:3
    - >-
      printf 'alice:tea\ncarol:cake\nalice:milk\n' | fencepost console-producer --bootstrap-server localhost:9092
      --topic orders --reader-property parse.key=true --reader-property key.separator=:
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 3
      --formatter-property print.partition=true --formatter-property print.key=true
    - fencepost down --name lesson
  mistakes:
    - Expecting a whole topic to be ordered.
  read: ["Kafka documentation: Design, The Producer, Load balancing"]
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 3}}}
clients:
  p1: {produce: orders, rate: 2/s, count: 12, starts: 1s, keys: [alice, carol], values: [tea, cake, jam, eggs, rice, soap, milk, corn, figs, nuts, oats, kale]}
steps:
  - {id: written, when: acked(p1) == 12, note: All records are written}
expect:
  - {id: one-partition-per-key, always: leo(orders-0) == 6, within: 500ms, of: written}
  - {id: in-order, finally: per-key-order}
  - {id: one-partition-unused, always: "metric(LogEndOffset, orders-1) == 0", optional: true}
variants:
  no-keys:
    patch:
      clients:
        p1:
          keys: null
          values: [alice 1, carol 1, alice 2, carol 2, alice 3, carol 3, alice 4, carol 4, alice 5, carol 5, alice 6, carol 6]
      expect: {in-order: null}
    verdicts: {one-partition-per-key: violated, one-partition-unused: any}
