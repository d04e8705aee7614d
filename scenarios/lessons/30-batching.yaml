lab: v2
name: batching
duration: 9s
lesson:
  chapter: Kafka basics
  title: Batches, linger.ms and batch.size
  teaches: A producer sends a batch when it is full or when linger.ms has passed, whichever comes first.
  terms:
    batch.size: The most bytes that a producer collects for one partition and sends together, as a batch.
    linger.ms: How long a producer waits for more records before sending a batch.
  opening:
    at: 0s
    view: topic
    focus: orders
    text: A producer collects records before it sends them.
  predict: >-
    An application sends five small records per second. batch.size has room for about 20 of them, and linger.ms is 1900.
    When does the first record reach the broker?
  choices:
    - After 1.9 seconds, in a half-full batch
    - Immediately, because the broker is idle
    - After four seconds, when the batch is full
  answer: After 1.9 seconds, in a half-full batch
  answer-check: [waits-for-linger, sent-before-full]
  observations: [waits-for-linger, three-requests]
  moments:
    - when: sent(p1) == 8
      view: topic
      focus: orders
      point: p1
      text: Eight records are waiting in the producer's batch. The broker has received nothing.
      check: [leo(orders-0) == 0]
    - when: acked(p1) > 0
      decides: true
      view: topic
      focus: orders
      point: orders-0
      text: linger.ms has passed. The producer sends ten records in one request, although the batch is not full.
      check: [batches(p1) == 1, leo(orders-0) == 10]
    - at: 7s
      view: topic
      focus: orders
      text: >-
        Thirty records took only three requests. In exchange, their latency was up to two
        seconds.
      terms:
        latency: The time from sending a record to its acknowledgement.
      check: [batches(p1) == 3, acked(p1) == 30, "latency(p1, max) > 1800ms"]
  explains: >-
    Every request has a fixed cost, so larger batches increase throughput and compress better. linger.ms limits the
    latency that you pay for that. This run exaggerates it; 5 to 100 ms is typical. A waiting record exists only in the
    producer's memory, so flush the producer before the program exits. To plot what these settings do to throughput
    and latency, run: fencepost run producer-tuning --sweep
  change:
    variant: small-batches
    at: 7s
    view: topic
    focus: orders
    text: Lower batch.size so that only a few records fit.
    result: Small batches fill up and leave before linger.ms has passed. Records wait less, but need more requests.
    check: [batches(p1) > 6, acked(p1) >= 27]
  in-production:
    metric: MessagesInPerSec divided by RequestsPerSec for Produce is the number of records per request.
    check: [thirty-records, three-requests]
    config: linger.ms (5) and batch.size (16384).
  commands:
    - fencepost up --name lesson --detach --rm --topic orders
    - >-
      fencepost producer-perf-test --bootstrap-server localhost:9092 --topic orders --num-records 200 --throughput 100
      --record-size 100 --command-property linger.ms=0
    - >-
      fencepost producer-perf-test --bootstrap-server localhost:9092 --topic orders --num-records 200 --throughput 100
      --record-size 100 --command-property linger.ms=500
    - fencepost down --name lesson
  mistakes:
    - Assuming that a record has reached Kafka when send() returns.
  read: ["Kafka documentation: Design, The Producer, Asynchronous send"]
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
clients:
  p1: {produce: orders, rate: 5/s, count: 30, size: 80B, config: {linger.ms: 1900, batch.size: 2100}}
steps:
  - {id: first-record, when: sent(p1) > 0, note: The application sends its first record}
expect:
  - {id: waits-for-linger, always: leo(orders-0) == 0, within: 1700ms, of: first-record}
  - {id: sent-before-full, eventually: leo(orders-0) > 0, within: 2500ms, of: first-record}
  - {id: thirty-records, sometimes: metric(MessagesInPerSec) == 30, optional: true}
  - {id: three-requests, always: "metric(RequestsPerSec, Produce) <= 3", optional: true}
variants:
  small-batches:
    patch: {clients: {p1: {config: {batch.size: 400}}}}
    verdicts: {waits-for-linger: violated, three-requests: violated}
  no-linger:
    patch: {clients: {p1: {config: {linger.ms: 0}}}}
    verdicts: {waits-for-linger: violated, three-requests: violated}
