lab: v2
name: topics-and-offsets
duration: 34s
lesson:
  chapter: Kafka basics
  title: Writing and reading
  teaches: A topic is a set of append-only logs. Reading a record does not remove it.
  terms:
    topic: A named place in Kafka for records of one kind.
    partition: One row of a topic. Records are added at the end and numbered from 0.
  opening:
    at: 11700ms
    view: records
    focus: orders
    point: Shipping
    text: One program writes orders to Kafka, and two others read them.
    check: [acked(Shop) == 12, consumed(Billing) == 7, consumed(Shipping) == 1]
  predict: >-
    Billing and Shipping are separate programs. In partition 0, Billing has read records 0 to 3, and Shipping only
    record 0. Which record will Shipping get next from partition 0?
  choices:
    - "Record 4, figs: the first that neither has read"
    - "Record 5, oats: the newest"
    - "Record 1, jam: the first that it has not read"
  answer: "Record 1, jam: the first that it has not read"
  answer-check: [shipping-gets-all]
  observations: [shipping-gets-all, six-per-partition]
  moments:
    - when: consumed(Shipping) == 3
      decides: true
      view: records
      focus: orders
      point: Shipping
      text: Shipping has read record 1 of partition 0, although Billing read it before. Each consumer has its own pointer.
      terms:
        record: One message, such as an order.
        consumer: A program that reads records.
      check: [consumed(Billing) > 6]
    - at: 17s
      view: records
      focus: orders
      point: orders-1
      text: Each partition counts on its own. The producer wrote to both, so both have a record at offset 0.
      terms:
        producer: A program that writes records.
        offset: The number of a record in its partition.
      check: [leo(orders-0) == 6, leo(orders-1) == 6]
    - at: 33s
      view: records
      focus: orders
      point: orders
      text: Both consumers have read all 12 records, and the broker still has every one of them.
      terms:
        broker: A Kafka server. It stores partitions, and acknowledges each write.
      check: [consumed(Billing) == 12, consumed(Shipping) == 12, log-start(orders-0) == 0]
  explains: >-
    Kafka does not delete a record when it is read. Each consumer only keeps track of the next offset to read in each
    partition, so many programs can read one topic at their own pace.
  change:
    variant: one-partition
    at: 33s
    view: records
    focus: orders
    point: Shipping
    text: Let Shipping read only partition 0.
    result: Shipping gets only the six records of partition 0. Billing is not affected.
    check: [consumed(Shipping) == 6, consumed(Billing) == 12]
  in-production:
    metric: LogEndOffset is the next offset of a partition. It grows with every record.
    check: [six-per-partition]
    config: retention.ms (7 days) sets how long a topic keeps records.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders:2
    - printf 'tea\ncoffee\n' | fencepost console-producer --bootstrap-server localhost:9092 --topic orders
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 2
      --formatter-property print.partition=true --formatter-property print.offset=true
    - fencepost down --name lesson
  mistakes:
    - Thinking of a topic as a queue from which consumers remove messages.
  read: ["Kafka documentation: Introduction, Main Concepts and Terminology"]
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 2}}
clients:
  Shop: {produce: orders, rate: 4/s, count: 12, starts: 8s, values: [tea, salt, jam, eggs, rice, soap, milk, corn, figs, nuts, oats, kale]}
  Billing: {consume: orders, group: billing, work: 480ms}
  Shipping: {consume: orders, group: shipping, work: 2s}
expect:
  - {id: shipping-gets-all, sometimes: consumed(Shipping) == 12}
  - {id: billing-gets-all, sometimes: consumed(Billing) == 12}
  - {id: six-per-partition, sometimes: "metric(LogEndOffset, orders-0) == 6", optional: true}
variants:
  one-partition:
    patch: {clients: {Shipping: {group: null, work: null, partition: 0}}}
    verdicts: {shipping-gets-all: violated}
