lab: v2
name: logs
description: Logs are compacted, trimmed and moved, and a transaction commits. In the twin, only errors happen.
duration: 5s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {log.dirs: "/disk1,/disk2", log.cleaner.backoff.ms: 200, transaction.state.log.num.partitions: 1}
  topics:
    orders: {records: 10}
    prices: {config: {cleanup.policy: compact, segment.ms: 500, min.cleanable.dirty.ratio: 0.01}}
clients:
  feed: {produce: prices, rate: 10/s, keys: 2}
  job: {produce: orders, rate: 5/s, transactional-id: job, transaction: 1s}
steps:
  - {id: trim, at: 1s, delete-records: {partition: orders-0, before: 5}}
  - {id: move, at: 2s, move-replica: {partition: orders-0, broker: b1, to: /disk2}}
variants:
  twin:
    patch:
      cluster: {topics: {orders: {partitions: 2}, prices: {config: {cleanup.policy: delete, max.message.bytes: 500}}}}
      clients: {feed: {size: 1KB}, job: {abort-every: 1}}
      steps: {trim: null, move: null}
expect:
  - {finally: log-start(orders-0) == 5}
  - {sometimes: b1 in moving(orders-0)}
  - {sometimes: b1 in compacting(prices-0)}
  - {finally: compactions(prices-0) > 0}
  - {finally: failed == 0}
  - {always: failed(job) == 0}
  - {always: "errors(feed, MESSAGE_TOO_LARGE) == 0"}
  - {always: bytes(feed) <= 10000}
  - {sometimes: txn-state(job) == CompleteCommit}
  - {always: txn-partitions(job) <= 1}
  - {sometimes: unanswered(feed) > 0}
