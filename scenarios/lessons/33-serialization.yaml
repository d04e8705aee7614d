lab: v2
name: serialization
duration: 10s
lesson:
  chapter: Kafka basics
  title: JSON, Avro and Protobuf
  teaches: Brokers store bytes without checking them. Producers and consumers must agree on the format.
  terms:
    serialize: To convert data to bytes. JSON is a text format; Avro and Protobuf are binary.
  opening: {at: 1500ms, view: records, focus: orders}
  predict: >-
    Three producers write orders to one topic: first in JSON, then in Avro, then in Protobuf. What does the broker do?
  choices:
    - It stores all of them unchanged
    - It rejects the records that are not in the topic's first format
    - It converts all of them to one format
  answer: It stores all of them unchanged
  answer-check: [all-stored, durable]
  moments:
    - at: 2s
      view: records
      focus: orders
      point: orders-0@2
      text: >-
        A JSON value is readable text that repeats every field name, as in "customer":"guest". Each order takes over 60
        bytes.
      check: [acked(json) == 3, bytes(json) > 180]
    - at: 5s
      view: records
      focus: orders
      point: orders-0@5
      text: An Avro value holds only the field values, in about 20 bytes. It cannot be decoded without its schema.
      terms:
        schema: A definition of a record's fields and their types.
      check: [acked(avro) == 3, bytes(avro) < 75]
    - at: 8s
      view: records
      focus: orders
      point: orders-0@8
      text: >-
        Protobuf adds a small number to identify each field. The broker has accepted all three formats in one partition.
      check: [bytes(proto) > bytes(avro), bytes(proto) < 90, leo(orders-0) == 9]
  explains: >-
    To a broker, keys and values are just bytes. Serialization happens in the clients, so a record in the wrong format
    is discovered only when a consumer fails to decode it. Use one format per topic. A schema registry, a separate
    service that stores schemas, can reject a schema change that would break existing consumers.
  change:
    variant: malformed-record
    at: 9s
    view: records
    focus: orders
    point: r1
    text: Let the JSON producer write one malformed record.
    result: >-
      The broker stores the malformed record 1 too. After every restart, the consumer rereads record 0 and crashes on
      record 1.
    check: [leo(orders-0) == 9, all-consumed]
  in-production:
    metric: BytesInPerSec shows the size of the records as brokers store them, including their batch headers.
    check: [bytes-counted]
    config: value.serializer in the producer must match value.deserializer in the consumer.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders
    - >-
      printf '{"item": "tea"}\n\006tea\n' | fencepost console-producer --bootstrap-server localhost:9092 --topic orders
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 2 | od
      -c
    - fencepost down --name lesson
  mistakes:
    - Expecting the broker to validate records against a schema.
  read: ["Kafka documentation: Implementation, Messages"]
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1}}
clients:
  json: {produce: orders, format: json, rate: 2/s, count: 3}
  avro: {produce: orders, format: avro, rate: 2/s, count: 3, starts: 3s}
  proto: {produce: orders, format: protobuf, rate: 2/s, count: 3, starts: 6s}
  r1: {consume: orders, group: shop, commit: after, config: {auto.offset.reset: earliest}}
expect:
  - {id: all-stored, sometimes: leo(orders-0) == 9}
  - {id: durable, finally: no-lost-acks}
  - {id: all-consumed, sometimes: committed(shop) == 9}
  - {id: consumer-healthy, finally: clients-recover}
  - {id: bytes-counted, sometimes: metric(BytesInPerSec) > 300, optional: true}
variants:
  malformed-record:
    patch: {clients: {json: {poison: [1]}}}
    verdicts: {all-consumed: violated, consumer-healthy: violated}
