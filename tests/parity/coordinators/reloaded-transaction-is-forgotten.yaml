lab: v2
name: reloaded-transaction-is-forgotten
description: >-
  A coordinator loads a transaction's start before that is replicated, and lets the producer write. Its successor does not
  know the transaction, so nothing aborts those records, and the producer's next transaction commits them.
duration: 36s
cluster:
  brokers: 3
  controllers: 1
  features: {transaction.version: 1}
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics:
    __transaction_state: {replicas: [[b1, b2, b3]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __consumer_offsets: {replicas: [[b1]], config: {cleanup.policy: compact}}
    orders: {replicas: [[b1]]}
    copies: {replicas: [[b1]]}
clients:
  p1: {produce: orders, count: 1, joins-later: true}
  t1: {transact: orders, to: copies, rate: 2/s, config: {transaction.timeout.ms: 60000, request.timeout.ms: 2000}}
steps:
  - {id: stall, at: 8s, partition: {leader: [b1], followers: [b2, b3]}, for: 16s}
  - {id: begin, after: stall + 1s, start: p1}
  - {id: reload, after: stall + 5s, reassign: {partition: __transaction_state-0, to: [b1, b2]}}
  - {id: crash, after: stall + 10s, kill: t1, for: 8s}
  - {id: move, after: stall + 11s, reassign: {partition: __transaction_state-0, to: [b2]}}
expect:
  - {id: once, finally: copied-exactly-once, verdict: violated}
variants:
  another-coordinator:
    patch:
      cluster: {features: null}
      steps:
        stall: {partition: {leader: [b1, b2], followers: [b3]}}
        reload: {reassign: {to: [b2, b3]}}
        move: {reassign: {to: [b3]}}
