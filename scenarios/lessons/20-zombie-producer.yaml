lab: v2
name: zombie-producer
duration: 26s
lesson:
  chapter: Transactions
  title: Fencing a zombie producer
  teaches: A new producer with the same transactional.id aborts the old producer's transaction and fences it.
  terms:
    transactional.id: A name that identifies a transactional producer across restarts.
    zombie: A process that has been replaced, but is still running and does not know it.
  opening: {at: 5s, view: transactions, focus: orders-0}
  predict: >-
    A producer is disconnected in the middle of a transaction. A new instance starts with the same transactional.id.
    Then the old one reconnects and tries to continue. Which of its new records do read_committed consumers see?
  choices:
    - All of them, because its transaction stayed open
    - Those written before it was disconnected
    - None from that transaction, and none afterwards
  answer: None from that transaction, and none afterwards
  answer-check: [old-is-silent, told-so, no-aborted]
  observations: [told-so, zombie-rejected]
  moments:
    - after: cut + 2s
      view: transactions
      focus: orders-0
      point: p1
      text: p1 is disconnected while its transaction is open.
      check: [txn-state(job) == Ongoing, lso(orders-0) < hw(orders-0)]
    - after: cut + 4s
      view: transactions
      focus: orders-0
      point: p2
      text: >-
        A new instance, p2, has started with the same transactional.id, so the transaction coordinator aborted the
        transaction of p1. The one that is open now belongs to p2.
      check: [txn-state(job) == Ongoing, no-aborted]
    - after: long-back
      view: transactions
      focus: orders-0
      point: p1
      text: p1 has reconnected, but its writes were rejected because its epoch is old. Only p2 is writing.
      check: [failed(p1) > 0, "errors(p1, INVALID_PRODUCER_EPOCH) > 0", old-is-silent, new-writes]
  explains: >-
    The coordinator keeps a producer epoch for each transactional.id. A starting producer gets the next epoch, and any
    transaction of the previous epoch is aborted. Brokers then reject the old producer's writes and commits. So only one
    instance is active, even if the old process is still running.
  change:
    variant: distinct-ids
    after: long-back
    view: transactions
    focus: orders-0
    point: p1
    text: Give the new instance its own transactional.id.
    result: With two IDs, the old instance is not fenced, and both keep writing.
    check: [failed(p1) == 0, acked(p1) > 8, acked(p2) > 0]
  in-production:
    metric: ErrorsPerSec with error=INVALID_PRODUCER_EPOCH shows a zombie's writes.
    check: [zombie-rejected]
    config: One transactional.id per task, unchanged across restarts.
  mistakes:
    - >-
      Treating transactional.id as a label. It is what fences the old process, so two processes with distinct IDs can
      both commit.
  read: ["Kafka documentation: Design, Using Transactions", KIP-98, KIP-360, KIP-447, KIP-890]
  questions:
    - ask: Can a frozen instance duplicate records after another has taken over?
      subject: Clients
      answer: >-
        If the instances share a group and commit their offsets in their transactions, read_committed consumers see each
        result once. The group's coordinator rejects the offsets of a member that it has removed, so that instance
        aborts what it wrote.
      also:
        - Does exactly-once processing survive a long GC pause?
        - How does a consumer group fence a zombie instance?
        - Is exactly-once safe if each instance has its own transactional.id?
      view: transactions
      focus: copies-0
      evidence:
        - variant: frozen-instance
          at: 22s
          check: ["errors(t1, UNKNOWN_MEMBER_ID) > 0", failed(t1) > 0]
          verdicts: {taken-over: holds, copied-once: holds, no-aborted: holds}
cluster:
  brokers: 3
  controllers: 1
  config: {min.insync.replicas: 2, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 1/s, transactional-id: job, transaction: 4s}
  p2: {produce: orders, rate: 1/s, transactional-id: job, transaction: 4s, starts: 10s}
  r1: {consume: orders, config: {isolation.level: read_committed}}
steps:
  - {id: cut, at: 6500ms, isolate: p1, for: 7s, note: In the middle of a transaction}
  - {id: replaced, after: cut + 5s, note: The new instance has started}
  - {id: long-back, after: cut.end + 6s, note: The old instance reconnected six seconds ago}
  - {id: still-later, after: long-back + 5s, note: The observation ends}
expect:
  - {id: old-is-silent, always: rate(acked(p1)) == 0, between: [long-back, still-later]}
  - {id: old-wrote-before, sometimes: acked(p1) > 0}
  - {id: told-so, sometimes: failed(p1) > 0}
  - {id: new-writes, sometimes: acked(p2) > 5}
  - {id: no-aborted, finally: aborted-never-read}
  - {id: decided-first, always: read-committed-below-lso}
  - {id: all-or-none, finally: transactions-atomic}
  - {id: durable, finally: no-lost-acks}
  - {id: zombie-rejected, sometimes: "metric(ErrorsPerSec, INVALID_PRODUCER_EPOCH) > 0", optional: true}
variants:
  distinct-ids:
    patch: {clients: {p2: {transactional-id: another-job}}}
    verdicts: {old-is-silent: violated, told-so: any, zombie-rejected: violated}
  frozen-instance:             # two instances of an application that copies orders, each with its own transactional.id
    patch:
      cluster:
        config: {offsets.topic.num.partitions: 1}
        topics: {orders: {partitions: 2}, copies: {partitions: 2, replication-factor: 3}}
      clients:
        p1: {rate: 4/s, transactional-id: null, transaction: null}
        p2: null
        t1: &instance
          transact: orders
          to: copies
          group: billing
          rate: 2/s
          abort-every: 1000
          config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 60000}
        t2: *instance
        r1: {consume: copies, config: {auto.offset.reset: earliest}}
      steps:
        cut: {at: 7s, isolate: null, hold: brokers -> t1, apis: [Produce], for: 3s, note: t1 waits with a transaction open}
        freeze: {at: 9s, pause: t1, for: 11s, note: It has written copies but not yet committed its offsets}
        replaced: null
        long-back: null
        still-later: null
      expect:
        old-is-silent: null
        old-wrote-before: null
        told-so: null
        new-writes: null
        zombie-rejected: null
        taken-over: {always: "lag(group:billing) < 12", between: [freeze + 10s, freeze.end]}
        copied-once: {finally: copied-exactly-once}
