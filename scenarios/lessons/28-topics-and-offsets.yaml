lab: v1
name: topics-and-offsets
duration: 11s
lesson:
  chapter: Kafka basics
  title: Topics, partitions and offsets
  teaches: A topic is a set of append-only logs. Reading a record does not remove it.
  terms:
    record: One message, such as an order.
    broker: A Kafka server. Several brokers form a cluster.
    topic: A named stream of records, such as orders.
    partition: >-
      One part of a topic. It is a log: a list that grows only at its end. The partitions of orders are called orders-0,
      orders-1, and so on.
    offset: The position of a record in its partition, counted from 0.
    producer: A program that writes records. The broker acknowledges each one.
    consumer: A program that fetches records from brokers.
  predict: >-
    A producer spreads 12 records over two partitions, and a consumer reads all of them. Later, a second consumer reads
    the topic from the beginning. How many records does it get?
  choices:
    - None, because the first consumer has taken them
    - Six, because each consumer gets one partition
    - All 12, because reading does not remove records
  answer: All 12, because reading does not remove records
  answer-check: [second-gets-all]
  moments:
    - when: acked(p1) == 2
      view: topic
      focus: orders
      text: >-
        The first two records went to separate partitions. Both have offset 0, because each partition counts on its own.
      check: [leo(orders-0) == 1, leo(orders-1) == 1]
    - at: 7s
      view: topic
      focus: orders
      point: first
      text: The first consumer has read all 12 records. They are still there, at offsets 0 to 5 of each partition.
      check: [consumed(first) == 12, leo(orders-0) == 6, leo(orders-1) == 6, log-start(orders-0) == 0]
    - at: 10s
      view: topic
      focus: orders
      point: second
      text: The second consumer has started at offset 0 and read the same 12 records.
      check: [consumed(second) == 12]
  explains: >-
    Kafka does not delete a record when it is read. Each consumer only keeps track of the next offset to read in each
    partition, so many applications can read one topic at their own pace. Records are deleted when they exceed the
    topic's retention period, whether or not they were read.
  change:
    variant: one-partition
    text: Let the second consumer read only orders-0.
    result: It gets only the records in that partition.
  in-production:
    metric: LogEndOffset is the next offset of a partition. It grows with every record.
    check: [six-per-partition]
    config: retention.ms (7 days) sets how long a topic keeps records.
  commands:
    - fencepost up --detach --rm --topic orders:2
    - printf 'tea\ncoffee\n' | fencepost console-producer --bootstrap-server localhost:9092 --topic orders
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 2
      --property print.partition=true --property print.offset=true
    - fencepost down
  mistakes:
    - Thinking of a topic as a queue from which consumers remove messages.
  read: ["Kafka documentation: Introduction, Main Concepts and Terminology"]
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 2}}}
clients:
  p1: {produce: orders, rate: 2/s, count: 12}
  first: {consume: orders}
  second: {consume: orders, starts: 8s}
expect:
  - {id: second-gets-all, sometimes: consumed(second) == 12}
  - {id: second-gets-one-partition, sometimes: consumed(second) == 6}
  - {id: six-per-partition, sometimes: "metric(LogEndOffset, orders-0) == 6", optional: true}
variants:
  one-partition:
    patch: {clients: {second: {partition: 0}}}
    verdicts: {second-gets-all: violated}
