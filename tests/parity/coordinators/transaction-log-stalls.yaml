lab: v2
name: transaction-log-stalls
description: >-
  __transaction_state cannot commit. An open transaction continues, a commit waits, and a transaction that outlives its
  timeout meanwhile is aborted.
duration: 26s
cluster:
  brokers: 2
  controllers: 1
  config:
    broker.session.timeout.ms: 30000
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 2
  topics:
    __transaction_state: {replicas: [[b1, b2]], config: {cleanup.policy: compact, min.insync.replicas: 2}}
    orders: {replicas: [[b1], [b1], [b1]]}
clients:
  short: {produce: orders, partition: 0, rate: 10/s, transactional-id: short, transaction: 1s}
  long: {produce: orders, partition: 1, rate: 10/s, transactional-id: long, transaction: 22s}
  late:
    {produce: orders, partition: 2, rate: 10/s, transactional-id: late, transaction: 14s, config: {transaction.timeout.ms: 10000}}
  short-reader: {consume: orders, partition: 0, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
  long-reader: {consume: orders, partition: 1, config: {isolation.level: read_uncommitted, auto.offset.reset: earliest}}
  late-reader: {consume: orders, partition: 2, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
steps:
  - {id: stall, when: consumed(short-reader) >= 40, timeout: 15s, pause: b2, for: 13s}
expect:
  - {id: open-transaction-continues, always: rate(consumed(long-reader)) > 5, between: [stall + 1s, stall.end]}
  - {id: commit-waits, always: rate(consumed(short-reader)) == 0, between: [stall + 3s, stall.end]}
  - {id: commits-resume, eventually: rate(consumed(short-reader)) > 0, within: 4s, of: stall.end}
  - {id: late-is-aborted, always: consumed(late-reader) == 0, between: [stall, stall.end + 4s]}
  - {id: late-waits, always: unknown(late) == 0, within: 12s, of: stall}
  - {id: all-or-none, finally: transactions-atomic}
variants:
  version-1:
    patch: {cluster: {features: {transaction.version: 1}}}
    verdicts: {late-waits: violated}
