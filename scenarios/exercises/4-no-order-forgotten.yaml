lab: v2
name: no-order-forgotten
duration: 40s
lesson:
  chapter: Consumer groups
  title: No order forgotten
  teaches: To skip nothing, a consumer must commit after processing and poll often enough to stay in its group.
  exercise:
    task: >-
      A worker needs 200 ms for each order and crashes every 7 seconds, so some orders are never processed. Change
      whether it commits before or after processing, and its config, so that all 60 orders are processed and the lag
      reaches 0.
    yours: [clients/worker/commit, clients/worker/config]
    runs: 5
    view: group
    focus: g1
    at: 12s
    hints:
      - After a crash, the worker continues at the committed offset. What if that is ahead of its work?
      - How long does one batch take? Compare that with max.poll.interval.ms.
    solution: {clients: {worker: {commit: after, config: {max.poll.records: 5}}}}
    wrong:
      only-commit-after: {clients: {worker: {commit: after}}}
      smaller-batches: {clients: {worker: {config: {max.poll.records: 1}}}}
      skip-to-the-end: {clients: {worker: {commit: after, config: {auto.offset.reset: latest}}}}
  explains: >-
    Committing after processing is half of the answer. A batch of 20 orders takes 4 seconds, and after 3 seconds without
    a poll the worker leaves its group. Its commit fails, and it receives the same batch again. Poll fewer records at a
    time.
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, records: 60}}
clients:
  worker:
    consume: orders
    group: g1
    work: 200ms
    commit: before
    lifetime: 7s
    config: {max.poll.records: 20, max.poll.interval.ms: 3000, auto.offset.reset: earliest}
expect:
  - {id: no-order-is-skipped, finally: worked-at-least-once}
  - {id: the-lag-reaches-0, eventually: "committed(g1) == 60"}
  - {id: all-orders-are-processed, finally: "consumed(worker) >= 60"}
