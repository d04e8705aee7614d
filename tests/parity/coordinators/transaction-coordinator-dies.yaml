lab: v2
name: transaction-coordinator-dies
description: The next coordinator lets an open transaction commit, and aborts that of a dead producer at its timeout.
duration: 26s
cluster:
  brokers: 3
  controllers: 1
  config:
    broker.session.timeout.ms: 4000
    broker.heartbeat.interval.ms: 1000
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 1000
    transaction.state.log.num.partitions: 1
  topics:
    __transaction_state: {replicas: [[b1, b2, b3]], config: {cleanup.policy: compact, min.insync.replicas: 2}}
    orders: {replicas: [[b2, b3], [b3, b2], [b3, b2]]}
clients:
  short: {produce: orders, partition: 0, rate: 10/s, transactional-id: short, transaction: 500ms}
  long: {produce: orders, partition: 1, rate: 10/s, transactional-id: long, transaction: 16s}
  dead:
    {produce: orders, partition: 2, rate: 10/s, transactional-id: dead, transaction: 14s, config: {transaction.timeout.ms: 15000}}
  plain: {produce: orders, partition: 2, rate: 10/s}
  short-reader: {consume: orders, partition: 0, config: &committed {isolation.level: read_committed, auto.offset.reset: earliest}}
  long-reader: {consume: orders, partition: 1, config: *committed}
  blocked-reader: {consume: orders, partition: 2, config: *committed}
steps:
  - {id: crash, when: consumed(short-reader) >= 40, timeout: 15s, kill: [b1, dead]}
expect:
  - {id: commits-stop, sometimes: rate(consumed(short-reader)) == 0, within: 5s, of: crash}
  - {id: commits-resume, eventually: rate(consumed(short-reader)) > 0, between: [crash + 3s, crash + 9s]}
  - {id: open-transaction-commits, eventually: consumed(long-reader) > 100, within: 16s, of: crash}
  - {id: abort-waits, always: rate(consumed(blocked-reader)) == 0, within: 8s, of: crash}
  - {id: dead-is-aborted, eventually: consumed(blocked-reader) > 100, within: 16s, of: crash}
  - {id: all-or-none, finally: transactions-atomic}
  - {id: once, finally: no-duplicates}
