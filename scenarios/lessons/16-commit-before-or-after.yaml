lab: v2
name: commit-before-or-after
duration: 60s
lesson:
  chapter: Consumer groups
  title: Commit before or after processing
  teaches: >-
    If a consumer commits before processing, a crash skips records. If it commits afterwards, a crash repeats them.
  terms:
    poll: The call with which a consumer takes its next batch of records.
  opening: {at: 4s, view: group, focus: g1}
  predict: >-
    A consumer polls 20 records at a time, processes them, and then commits. It crashes in the middle of a batch and is
    restarted. What happens to the records of that batch?
  choices:
    - Some are processed twice
    - Some are never processed
    - Each is processed once, because the group knows what was delivered
  answer: Some are processed twice
  answer-check: [none-repeated, none-skipped]
  observations: [lag-clears]
  moments:
    - when: consumed(worker) == 28
      view: group
      focus: g1
      point: worker
      text: The worker is in its second batch. It has processed 28 records, but the committed offset is still 20.
      check: [committed(g1) == 20]
    - after: half-done + 500ms
      view: group
      focus: g1
      point: worker
      text: The worker has crashed after 30 records. Kafka has no record of the last ten being processed.
      check: [committed(g1) == 20, consumed(worker) == 30]
    - after: half-done.end
      when: consumed(worker) == 40
      decides: true
      view: group
      focus: g1
      point: worker
      text: >-
        The group waited for the crashed member's session timeout. Then the restarted worker resumed at offset 20, and
        has processed those ten records again.
      terms:
        session timeout: "How long a group waits for a member's heartbeat before removing it: 45 seconds."
      check: [committed(g1) == 20, none-repeated]
    - after: half-done.end
      when: lag(group:g1) == 0
      view: group
      focus: g1
      text: All 60 records are done. None was skipped, and ten were processed twice.
      check: [consumed(worker) == 70, committed(g1) == 60, none-skipped]
  explains: >-
    Processing and committing are two steps, and a crash can fall between them. Committing afterwards gives
    at-least-once processing, so the work must be safe to repeat. Committing first gives at-most-once. Exactly-once
    requires storing the result and the offset in one atomic step.
  change:
    variant: commit-before
    after: half-done.end
    when: consumed(worker) == 50
    view: group
    focus: g1
    point: worker
    text: Commit each batch before processing it.
    result: Nothing is repeated, but the last ten records of the interrupted batch are never processed.
    check: [committed(g1) == 60, none-skipped]
  in-production:
    metric: The group's lag returns to 0 either way. Only the application can count repeats and gaps.
    check: [lag-clears]
    config: max.poll.records limits how much is repeated.
  mistakes:
    - Taking a committed offset as proof that the records were processed.
  read: ["Kafka documentation: Design, Message Delivery Semantics", KIP-447]
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  worker: {consume: orders, group: g1, work: 100ms, commit: after, config: {auto.offset.reset: earliest, max.poll.records: 20}}
steps:
  - {id: orders-come, at: 500ms, produce: {topic: orders, count: 60}}
  - {id: half-done, after: orders-come, when: consumed(worker) >= 30, timeout: 30s, kill: worker, for: 2s}
expect:
  - {id: none-skipped, finally: worked-at-least-once}
  - {id: none-repeated, finally: worked-at-most-once, verdict: violated}
  - {id: durable, finally: no-lost-acks}
  - {id: offsets-kept, always: committed-offsets-kept, optional: true}
  - {id: lag-clears, eventually: "metric(lag, group:g1) == 0", within: 52s, of: half-done, optional: true}
variants:
  commit-before:
    patch: {clients: {worker: {commit: before}}}
    verdicts: {none-skipped: violated, none-repeated: holds}
  nobody-dies:
    patch: {steps: {half-done: {kill: null, for: null}}}
    verdicts: {none-repeated: holds}
  in-a-transaction:            # processing means copying each record to another topic
    patch:
      cluster:
        config: {transaction.state.log.num.partitions: 1}
        topics: {results: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
      clients: {worker: {consume: null, group: null, work: null, commit: null, transact: orders, to: results, rate: 5/s, config: {auto.offset.reset: null, transaction.timeout.ms: 10000}}}
      steps: {half-done: {when: leo(results-0) >= 30}}
      expect:
        none-skipped: {finally: copied-exactly-once}
        none-repeated: {finally: copied-exactly-once}
        offsets-kept: null
    verdicts: {none-repeated: holds, lag-clears: any}
