lab: v2
name: isolation-level
duration: 8s
lesson:
  chapter: Transactions
  title: Transactions and isolation.level
  teaches: Aborted records stay in the log. Only consumers with isolation.level=read_committed skip them.
  terms:
    transaction: Several writes that a producer either commits (confirms) or aborts (cancels) together.
    isolation.level: "A consumer setting: read_uncommitted (the Java default) or read_committed."
  opening:
    at: 0s
    view: records
    focus: orders
    text: One producer will write in transactions, for two consumers.
  predict: >-
    A producer writes four records in a transaction and commits it. It writes four more in a second transaction and
    aborts it. How many records does a consumer with the Java default receive?
  choices:
    - Four, because aborted records are deleted
    - All eight
    - None, because it does not use transactions
  answer: All eight
  answer-check: [reads-aborted-records]
  symptoms: [reads-aborted-records]
  observations: [records-wait]
  moments:
    - when: consumed(r-default) == 3
      view: transactions
      focus: orders-0
      point: r-committed
      text: The first transaction is open. r-default already receives its records, while r-committed waits.
      check: [txn-state(shop) == Ongoing, consumed(r-committed) == 0]
    - when: consumed(r-committed) == 4
      view: transactions
      focus: orders-0
      point: r-committed
      text: A marker at offset 4 makes it a committed transaction, and r-committed receives all four records.
      terms:
        marker: An entry in the log that records how a transaction ended.
        committed transaction: A confirmed transaction. It is unrelated to a committed offset or a committed record.
      check: [hw(orders-0) >= 5]
    - at: 7s
      view: transactions
      focus: orders-0
      point: r-default
      text: >-
        The second transaction was aborted, but its records remain in the log. r-default has read them; r-committed has
        not.
      check: [txn-state(shop) == CompleteAbort, consumed(r-default) == 8, consumed(r-committed) == 4, leo(orders-0) == 10]
  explains: >-
    A transaction's records are appended as they are sent, and a marker later records the outcome. A read_committed
    consumer waits for the marker and skips aborted records. A read_uncommitted consumer reads everything immediately.
    Transactions therefore protect only consumers that use read_committed.
  change:
    variant: read-committed
    at: 7s
    view: transactions
    focus: orders-0
    point: r-default
    text: Set isolation.level=read_committed on that consumer.
    result: With read_committed, r-default too receives only the four committed records.
    check: [consumed(r-default) == 4]
  in-production:
    metric: LastStableOffsetLag is the number of records that read_committed consumers are waiting for.
    check: [records-wait]
    config: isolation.level=read_committed. librdkafka uses it by default; Java and aiokafka do not.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders
    - >-
      fencepost producer-perf-test --bootstrap-server localhost:9092 --topic orders --num-records 8 --throughput 2
      --record-size 8 --transactional-id shop --transaction-duration-ms 1500
    - >-
      fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 8
      --isolation-level read_committed --formatter-property print.offset=true
    - fencepost down --name lesson
  mistakes:
    - Adding transactions to the producer without changing the consumers.
  read: ["Kafka documentation: Design, Using Transactions"]
cluster:
  brokers: 3
  controllers: 1
  config: {transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s, count: 8, transactional-id: shop, transaction: 1900ms, abort-every: 2}
  r-default: {consume: orders}
  r-committed: {consume: orders, config: {isolation.level: read_committed}}
expect:
  - {id: reads-aborted-records, sometimes: consumed(r-default) == 8}
  - {id: read-committed-skips-them, finally: aborted-never-read}
  - {id: records-wait, sometimes: metric(LastStableOffsetLag) >= 4, optional: true}
variants:
  read-committed:
    patch: {clients: {r-default: {config: {isolation.level: read_committed}}}}
    verdicts: {reads-aborted-records: violated}
