lab: v2
name: hanging-transaction
duration: 48s
timer-phases: fixed  # the delay must begin while a transaction has records left to send
lesson:
  chapter: Transactions
  title: A hanging transaction
  teaches: >-
    A record that arrives after its transaction has ended can open one that never ends, which blocks read_committed
    consumers.
  terms:
    hanging transaction: A transaction that is open in a partition's log, but unknown to the transaction coordinator.
  opening: {at: 3s, view: transactions, focus: orders-0}
  predict: >-
    A producer times out, aborts its transaction and stops. Its last records were only delayed, and a broker older than
    Kafka 3.6 appends them after the abort. What do read_committed consumers receive from then on?
  choices:
    - Everything except the aborted records
    - Nothing, until an operator intervenes
    - Nothing until the transaction times out, and then everything
  answer: Nothing, until an operator intervenes
  answer-check: [committed-stands-still, ends]
  observations: [committed-stands-still, stable-offset-lags]
  moments:
    - after: late + 10s
      view: transactions
      focus: orders-0
      point: t1
      text: >-
        t1 has timed out and aborted. No transaction is open, but the network still holds a request with records of
        that transaction.
      check: [txn-state(job) != Ongoing, lso(orders-0) == hw(orders-0), failed(t1) == 4]
    - after: late.end + 500ms
      view: transactions
      focus: orders-0
      point: last-stable-offset
      text: >-
        The delayed request arrives after the abort marker. In the log, it begins a new transaction that the coordinator
        does not know about.
      check: [txn-state(job) != Ongoing, lso(orders-0) < hw(orders-0)]
    - at: 42s
      view: transactions
      focus: orders-0
      point: r-committed
      text: The 20-second transaction timeout has passed, and r-committed is still blocked.
      check: [rate(consumed(r-committed)) == 0, rate(consumed(r-any)) > 0, ends]
  explains: >-
    Only the coordinator applies the transaction timeout, and it has no open transaction. Since Kafka 3.6, a leader
    checks with the coordinator before appending a transaction's first record (KIP-890); this run disables that on
    purpose. To repair a partition, use kafka-transactions.sh find-hanging and abort.
  change:
    variant: late-records-refused
    at: 42s
    view: transactions
    focus: orders-0
    point: r-committed
    text: Let the leader verify transactions, as Kafka does today.
    result: The leader rejects the late record, so no transaction hangs and r-committed keeps reading.
    check: [lso(orders-0) == hw(orders-0), rate(consumed(r-committed)) > 0]
  in-production:
    metric: LastStableOffsetLag grows without limit.
    check: [stable-offset-lags]
    config: transaction.partition.verification.enable (true), and transaction.version=2 with Kafka 4.0 clients.
  mistakes:
    - Waiting for transaction.timeout.ms. The coordinator has no such transaction to abort.
    - Restarting the consumers. They stop at the same last stable offset.
  read: ["Kafka documentation: Operations, Transaction Protocol", KIP-664, KIP-890]
cluster:
  brokers: 3
  controllers: 1
  legacy: {transaction-verification: none}
  features: {transaction.version: 1}
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 1/s}
  t1: {produce: orders, rate: 2/s, count: 8, transactional-id: job, transaction: 2s, config: {delivery.timeout.ms: 5000, transaction.timeout.ms: 20000, request.timeout.ms: 4000}}
  r-any: {consume: orders}
  r-committed: {consume: orders, config: {isolation.level: read_committed}}
steps:
  - {id: late, at: 3250ms, hold: t1 -> leader(orders-0), apis: [Produce], for: 12s, note: The requests of t1 are delayed}
  - {id: arrived, after: late.end + 3s, note: The delayed request has reached the leader}
  - {id: operator, after: arrived + 25s, note: An operator investigates}
expect:
  - {id: committed-stands-still, always: rate(consumed(r-committed)) == 0, between: [arrived, operator]}
  - {id: uncommitted-goes-on, always: rate(consumed(r-any)) > 0, between: [arrived, operator]}
  - {id: ends, finally: no-stuck-lso, verdict: violated}
  - {id: stable-offset-lags, sometimes: metric(LastStableOffsetLag) > 20, optional: true}
variants:
  operator-aborts:
    patch: {steps: {operator: {abort-transaction: {partition: orders-0}}}}
    verdicts: {ends: holds}
  late-records-refused:
    patch: {cluster: {legacy: null}}
    verdicts: {committed-stands-still: violated, ends: holds, stable-offset-lags: violated}
