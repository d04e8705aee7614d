lab: v2
name: retries-duplicate
duration: 16s
lesson:
  chapter: Acknowledgements
  title: Retries create duplicates
  teaches: A producer must retry when a response is lost. Without idempotence, the retry stores the record twice.
  terms:
    idempotence: >-
      A producer setting (enable.idempotence) that numbers each batch, so that the broker can recognize a retry.
  details: [isr]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    The broker stores every batch, but 30% of its responses are lost. The producer uses acks=all and retries, without
    idempotence. What do consumers see?
  choices:
    - Every record, and some of them more than once
    - Each record once, because the broker recognizes retries
    - Gaps, because the producer gives up on some records
  answer: Every record, and some of them more than once
  answer-check: [once, durable]
  observations: [more-stored-than-sent]
  moments:
    - at: 4s
      view: partition
      focus: orders-0
      text: While responses arrive, each record is stored once.
      check: [leo(orders-0) <= sent(p1), isr-full]
    - after: lost-responses
      when: hw(orders-0) > sent(p1)
      decides: true
      view: partition
      focus: orders-0
      text: A response was lost, so the producer resent the batch. The log now holds the same record more than once.
      check: [once]
    - after: lost-responses.end + 3s
      when: consumed(r1) > sent(p1)
      view: partition
      focus: orders-0
      point: r1
      text: Nothing was lost, but the consumer has received more records than the application ever sent.
      check: [consumed(r1) > sent(p1), durable]
  explains: >-
    When a connection breaks, the producer cannot know whether the broker stored the batch, so it resends it. With
    idempotence, each batch carries a producer ID and a sequence number. The leader remembers each producer's last five
    batches per partition, and acknowledges a retry without appending it. New leaders find these numbers in the log.
  change:
    variant: idempotent
    after: lost-responses.end + 3s
    view: partition
    focus: orders-0
    text: Enable idempotence.
    result: With idempotence, the producer still retries, but each record is stored once.
    check: [leo(orders-0) <= sent(p1), once]
  in-production:
    metric: MessagesInPerSec on the brokers exceeds what the application has sent. Unlike Fencepost, Kafka also counts discarded retries.
    check: [more-stored-than-sent]
    config: enable.idempotence=true, which needs acks=all. It is the default in Java, but not in librdkafka or aiokafka.
  mistakes:
    - Assuming that an error means "not stored". It can also mean that the response was lost.
  read: ["Kafka documentation: Design, Message Delivery Semantics", KIP-98, KIP-679]
  questions:
    - ask: Can a record be stored twice with acks=all?
      subject: Acknowledgements
      answer: >-
        Without idempotence, a record is stored twice if its acknowledgement is lost and the producer retries. With
        enable.idempotence=true, the Java producer's default, the leader recognizes the retry.
      also:
        - Why do retries cause duplicate messages?
        - Does acks=all mean exactly once?
        - What if the ack never reaches the producer?
        - Was my message written although the producer got no response?
      view: partition
      focus: orders-0
      evidence:
        - {at: 15s, check: [leo(orders-0) > sent(p1)], verdicts: {once: violated}}
        - {variant: idempotent, verdicts: {once: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all, config: {enable.idempotence: false}}
  r1: {consume: orders}
steps:
  - {id: lost-responses, at: 5s, lose-reply: leader(orders-0), apis: [Produce], rate: 30%, for: 7s}
  - {id: retrying, after: lost-responses + 1s, note: Every lost response causes a retry}
expect:
  - {id: once, finally: no-duplicates, verdict: violated}
  - {id: durable, finally: no-lost-acks}
  - {id: goes-on, sometimes: rate(acked(p1)) > 1, between: [retrying, lost-responses.end]}
  - {id: more-stored-than-sent, sometimes: metric(MessagesInPerSec) > sent(p1), optional: true}
variants:
  idempotent:
    patch: {clients: {p1: {config: {enable.idempotence: true}}}}
    verdicts: {once: holds, more-stored-than-sent: violated}
