lab: v2
name: max-poll-eviction
duration: 90s
lesson:
  chapter: Consumer groups
  title: Too slow between polls
  teaches: >-
    A consumer that takes too long between polls leaves its group and receives the same records again, possibly forever.
  terms:
    max.poll.interval.ms: The longest time that a group member may take between two polls.
  opening: {at: 6s, view: group, focus: g1}
  predict: >-
    A topic has 40 records. A consumer polls 20 at a time, needs one second for each, and commits after each batch.
    max.poll.interval.ms is 10 seconds. How many records has it committed after 90 seconds?
  choices:
    - None, and it processes the same 20 again and again
    - All 40, because it never stops working
    - The first 20, and then another member takes over
  answer: None, and it processes the same 20 again and again
  answer-check: [nothing-committed, none-repeated]
  observations: [leaves-and-returns, keeps-rebalancing, nothing-committed]
  moments:
    - when: consumed(worker) == 5
      view: group
      focus: g1
      point: worker
      text: The worker is five records into a batch that will take 20 seconds.
      check: [members(g1) == 1, committed(g1) == 0]
    - when: consumed(worker) == 15
      view: group
      focus: g1
      point: worker
      text: >-
        After ten seconds without a poll, the client has left the group. The application is still working on the batch.
      check: [group-state(g1) == Empty]
    - when: consumed(worker) == 25
      view: group
      focus: g1
      point: worker
      text: >-
        The worker could not commit, because it was no longer a member. It has rejoined and started again at offset 0.
      check: [committed(g1) == 0, members(g1) == 1, none-repeated]
  explains: >-
    Heartbeats run in the background and show only that the process is alive. Polls show that it makes progress. When a
    poll is late, the client leaves the group so that another member can take over. Its commit then fails, and it
    resumes at the last committed offset. An equally slow member would fail in the same way.
  change:
    variant: smaller-batches
    at: 50s
    view: group
    focus: g1
    point: worker
    text: Poll five records at a time.
    result: Each batch now finishes in time. All 40 records are processed once and committed.
    check: [consumed(worker) == 40, committed(g1) == 40]
  in-production:
    metric: group-completed-rebalance-count keeps rising while the committed offset does not move.
    check: [keeps-rebalancing]
    config: Keep max.poll.records (500) times the time per record well below max.poll.interval.ms (5 minutes).
  mistakes:
    - Raising session.timeout.ms. It applies to heartbeats, which were never missing.
    - Adding consumers. Each one takes the same batch and leaves the group in turn.
  read: ["Kafka documentation: Configuration, Consumer Configs, max.poll.interval.ms", KIP-62]
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  worker: {consume: orders, group: g1, work: 1s, commit: after, config: {auto.offset.reset: earliest, max.poll.records: 20, max.poll.interval.ms: 10000}}
steps:
  - {id: orders-come, at: 1s, produce: {topic: orders, count: 40}}
  - {id: works, after: orders-come, when: consumed(worker) > 0, timeout: 20s}
expect:
  - {id: all-committed, eventually: "lag(group:g1) == 0", within: 80s, of: works, verdict: violated}
  - {id: none-repeated, finally: worked-at-most-once, verdict: violated}
  - {id: leaves-and-returns, sometimes: "generation(g1) > 3"}
  - {id: keeps-rebalancing, sometimes: metric(group-completed-rebalance-count) > 2, optional: true}
  - {id: nothing-committed, never: committed(g1) > 0}
  - {id: worker-recovers, finally: clients-recover, verdict: violated}
variants:
  smaller-batches:
    patch: {clients: {worker: {config: {max.poll.records: 5}}}}
    verdicts: {all-committed: holds, none-repeated: holds, leaves-and-returns: violated, keeps-rebalancing: violated, nothing-committed: violated, worker-recovers: holds}
  more-time:
    patch: {clients: {worker: {config: {max.poll.interval.ms: 60000}}}}
    verdicts: {all-committed: holds, none-repeated: holds, leaves-and-returns: violated, keeps-rebalancing: violated, nothing-committed: violated, worker-recovers: holds}
