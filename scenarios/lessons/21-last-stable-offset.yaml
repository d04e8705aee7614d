lab: v2
name: last-stable-offset
duration: 80s
lesson:
  chapter: Transactions
  title: The last stable offset
  teaches: read_committed consumers wait at the oldest open transaction, so one stalled producer can block all of them.
  opening:
    at: 0s
    view: records
    focus: orders
    text: t1 will write in transactions, and p1 without.
  predict: >-
    Two producers write to one partition. One is disconnected in the middle of a transaction. The other keeps writing
    without transactions. What does a read_committed consumer receive in the next 30 seconds?
  choices:
    - Nothing at all
    - All records of the other producer, but none of the open transaction
    - Everything, including the open transaction
  answer: Nothing at all
  answer-check: [committed-stands-still]
  symptoms: [committed-stands-still]
  observations: [stable-offset-lags]
  moments:
    - after: cut + 200ms
      view: transactions
      focus: orders-0
      point: last-stable-offset
      text: t1 is disconnected with an open transaction. The last stable offset stays at its first record.
      terms:
        last stable offset: The first offset of the oldest open transaction, or the high watermark if none is open.
      check: [txn-state(slow) == Ongoing, lso(orders-0) < hw(orders-0)]
    - after: cut + 20s
      decides: true
      view: transactions
      focus: orders-0
      point: r-committed
      text: r-any reads up to the high watermark. r-committed receives nothing, not even the other producer's records.
      check: [rate(consumed(r-committed)) == 0, rate(consumed(r-any)) > 0, metric(LastStableOffsetLag) > 15]
    - after: half-a-minute
      when: lag(r-committed) < 10
      view: transactions
      focus: orders-0
      point: last-stable-offset
      text: >-
        The transaction has timed out, and the transaction coordinator has aborted it. r-committed receives the backlog,
        without the aborted records.
      terms:
        transaction coordinator: The broker that tracks a producer's transactions.
      check: [metric(LastStableOffsetLag) == 0, decided-in-the-end, no-aborted]
  explains: >-
    Consumers read a partition in offset order, so they cannot pass a record whose transaction is still undecided. With
    the producer gone, the transaction coordinator must decide. It checks every ten seconds and aborts transactions that
    are older than the producer's transaction.timeout.ms.
  change:
    variant: short-timeout
    after: cut + 25s
    view: transactions
    focus: orders-0
    point: r-committed
    text: Lower transaction.timeout.ms from 60 to 10 seconds.
    result: The transaction is aborted sooner, and r-committed catches up within those 30 seconds.
    check: [metric(LastStableOffsetLag) == 0, rate(consumed(r-committed)) > 0]
  in-production:
    metric: >-
      LastStableOffsetLag grows. PartitionsWithLateTransactionsCount stays at 0, because by default it counts only after
      20 minutes.
    check: [stable-offset-lags, not-reported-late]
    config: The producer's transaction.timeout.ms (60 s).
  mistakes:
    - Expecting consumers to skip the open transaction. That would change the order of the log.
  read: ["Kafka documentation: Design, Using Transactions", KIP-98, KIP-664]
cluster:
  brokers: 3
  controllers: 1
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 1/s}
  t1: {produce: orders, rate: 2/s, transactional-id: slow, transaction: 2s}
  r-any: {consume: orders}
  r-committed: {consume: orders, config: {isolation.level: read_committed}}
steps:
  - {id: cut, when: sent(t1) > 10, isolate: t1, note: In the middle of a transaction}
  - {id: waiting, after: cut + 5s, note: All records in flight have arrived}
  - {id: half-a-minute, after: cut + 30s, note: Still within the timeout of 60 s}
expect:
  - {id: committed-stands-still, always: rate(consumed(r-committed)) == 0, between: [waiting, half-a-minute]}
  - {id: uncommitted-goes-on, always: rate(consumed(r-any)) > 0, between: [waiting, half-a-minute]}
  - {id: decided-in-the-end, sometimes: rate(consumed(r-committed)) > 4, within: 74s, of: cut}
  - {id: below-lso, always: read-committed-below-lso}
  - {id: no-aborted, finally: aborted-never-read}
  - {id: durable, finally: no-lost-acks}
  - {id: stable-offset-lags, sometimes: metric(LastStableOffsetLag) > 40, optional: true}
  - {id: not-reported-late, always: metric(PartitionsWithLateTransactionsCount) == 0, optional: true}
variants:
  short-timeout:
    patch: {clients: {t1: {config: {transaction.timeout.ms: 10000}}}}
    verdicts: {committed-stands-still: violated, stable-offset-lags: violated}
