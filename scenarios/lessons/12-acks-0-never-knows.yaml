lab: v2
name: acks-0-never-knows
duration: 20s
lesson:
  chapter: Acknowledgements
  title: acks=0 never finds out
  teaches: With acks=0, the broker sends no response, so the producer cannot know which records were lost.
  details: [controllers, isr, log-end]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    A producer with acks=0 sends ten records per second without waiting for responses. The leader freezes for two
    seconds and then crashes. How many errors does the producer get for the records of those two seconds?
  choices:
    - One for each record that was not stored
    - None, and nothing is lost, because TCP guarantees delivery
    - None, and those records are lost
  answer: None, and those records are lost
  answer-check: [no-error, durable]
  observations: [no-error, brokers-received-less]
  moments:
    - at: 4050ms
      view: partition
      focus: orders-0
      point: p1
      text: The producer counts a record as delivered as soon as it is sent. So far, that is true.
      check: [leo(orders-0) > 30, failed(p1) == 0]
    - after: freeze + 1900ms
      view: partition
      focus: orders-0
      point: p1
      text: The frozen leader stores nothing, but the producer still counts every record as delivered.
      check: [acked(p1) > 65, metric(MessagesInPerSec) < 53, failed(p1) == 0, unknown(p1) == 0]
    - after: elected + 3050ms
      view: partition
      focus: orders-0
      point: p1
      text: >-
        The new leader continued where the old one froze. Its log is about 20 records shorter than what p1 has sent, and
        p1 got no error.
      check: [acked(p1) > leo(orders-0), failed(p1) == 0, durable]
  explains: >-
    With acks=0, the producer hands a record to the operating system and is done. TCP delivers bytes to a machine, not
    records to a log: whatever a crashed process had not read is gone. A producer that waits for acknowledgements would
    resend those records to the new leader.
  change:
    variant: acks-all
    after: elected + 3050ms
    view: partition
    focus: orders-0
    text: Use acks=all.
    result: With acks=all, the producer resends what was not acknowledged, and the log has every record.
    check: [acked(p1) <= leo(orders-0), durable]
  in-production:
    metric: MessagesInPerSec on the brokers falls short of what the producer has sent.
    check: [brokers-received-less]
    config: Use acks=0 only for data that may disappear silently, such as samples of a measurement.
  mistakes:
    - >-
      Expecting a broken connection to reveal the loss. The client notices it, but cannot tell which earlier records
      arrived.
  read: ["Kafka documentation: Configuration, Producer Configs, acks"]
  questions:
    - ask: Does a producer notice a lost record with acks=0?
      subject: Acknowledgements
      answer: >-
        With acks=0, a producer waits for no response, so it reports success even for records that no broker stored, and
        does not retry them.
      also:
        - What is the effect of acks=0?
        - Is fire and forget safe?
        - Do retries work with acks=0?
        - Why are messages missing without any error?
      view: partition
      focus: orders-0
      evidence:
        - {at: 19s, check: [acked(p1) > leo(orders-0)], verdicts: {durable: violated, no-error: holds}}
    - ask: Which acks setting should a producer use?
      subject: Acknowledgements
      answer: >-
        Use acks=all (or -1) unless you can afford to lose records: it waits for every in-sync replica, and is the Java
        producer's default since Kafka 3.0. acks=1 waits only for the leader, and acks=0 for nothing.
      also:
        - How do acks=0, acks=1 and acks=all differ?
        - What does the acks parameter in the producer's configuration control?
        - What is the default value of acks, or request.required.acks?
        - Which acknowledgement levels or modes are there?
        - What is the trade-off between durability and latency?
        - Is acks set on the producer, the topic or the broker?
      view: partition
      focus: orders-0
      evidence:
        - {variant: each-acks, at: 7900ms, check: [rate(acked(p1)) > 0, rate(acked(acks-1)) > 0, rate(acked(acks-all)) == 0, acked(acks-all) > 0]}
        - {variant: each-acks, at: 10900ms, check: [rate(acked(p1)) > 0, rate(acked(acks-1)) == 0]}
        - {variant: acks-all, verdicts: {durable: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: 0}
  r1: {consume: orders}
steps:
  - {id: freeze, at: 5s, pause: leader(orders-0), as: victim}
  - {id: crash, at: 7s, kill: $victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 15s}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: no-error, finally: failed == 0}
  - {id: one-leader, always: one-leader-per-epoch}
  - {id: brokers-received-less, always: metric(MessagesInPerSec) < sent(p1), between: [freeze + 1s, crash], optional: true}
variants:
  acks-all:
    patch: {clients: {p1: {acks: all}}}
    verdicts: {durable: holds, no-error: any}
  each-acks: # a follower freezes, and then the leader
    patch:
      duration: 12s
      clients:
        acks-1: {produce: orders, rate: 2/s, acks: 1}
        acks-all: {produce: orders, rate: 2/s}
      steps: {follower: {at: 5s, pause: one(followers(orders-0))}, freeze: {at: 8s}, crash: null, elected: null}
      expect: {durable: null, no-error: null, brokers-received-less: null}
