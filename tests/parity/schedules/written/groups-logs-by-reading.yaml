# Independent cases on one cluster, chosen by reading the code of logs, transactions and share partitions. b2 crashes once.
lab: v2
name: groups-logs-by-reading
duration: 40s
cluster:
  brokers: 2
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    group.share.min.session.timeout.ms: 10000
    group.share.session.timeout.ms: 10000
    log.cleaner.backoff.ms: 1000
    replica.lag.time.max.ms: 4000
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transactional.id.expiration.ms: 5000
    transaction.remove.expired.transaction.cleanup.interval.ms: 1000
  topics:
    __consumer_offsets: &internal {replicas: [[b1]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __transaction_state: *internal
    __share_group_state: *internal
    backfilled: {replicas: [[b1]]}
    split: {replicas: [[b1], [b1]]}
    trimmed: {replicas: [[b1]], records: 40}
    shortened: {replicas: [[b2, b1]], config: {unclean.leader.election.enable: true}}
    aborted: {replicas: [[b1]]}
    recreated: {replicas: [[b1]]}
    idle: {replicas: [[b1]], records: 8}
    idle-out: {replicas: [[b1]]}
    beheaded: {replicas: [[b1]]}
    keyless: {replicas: [[b1]], config: {segment.ms: 2000}}
    restored: {replicas: [[b2], [b2]], records: 40}
    unrelated: {replicas: [[b2]]}
clients:
  backfilled-p: {produce: backfilled, rate: 4/s, count: 80, timestamp: -2h}
  backfilled: {consume: backfilled, share-group: no-record-is-within-the-duration}
  split-p: {produce: split, rate: 4/s, count: 56, size: 1KB}
  split: {consume: split, share-group: partitions-share-the-fetch-size, work: 300ms, starts: 10s, config: {fetch.max.bytes: 32000}}
  trimmed: {consume: trimmed, share-group: acquired-records-are-deleted, work: 400ms, starts: 2s}
  shortened: {consume: shortened, share-group: log-ends-before-the-start-offset, starts: 2s}
  aborted-p: {produce: aborted, rate: 4/s, count: 80, transactional-id: aborted, transaction: 12s}
  aborted: {consume: aborted, group: operator-aborts-a-live-transaction, config: &committed {isolation.level: read_committed, auto.offset.reset: earliest}}
  recreated-p: {produce: recreated, rate: 4/s, count: 100, transactional-id: recreated, transaction: 12s}
  recreated: {consume: recreated, group: topic-is-recreated-in-a-transaction, starts: 16s, config: *committed}
  transactional-id-expires: {transact: idle, to: idle-out, rate: 1/s, config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, transaction.timeout.ms: 10000}}
  beheaded-t: {produce: beheaded, rate: 4/s, count: 96, transactional-id: beheaded, transaction: 12s, abort-every: 2}
  beheaded-p: {produce: beheaded, rate: 4/s, count: 96}
  beheaded: {consume: beheaded, group: start-of-an-open-transaction-is-deleted, starts: 19s, config: *committed}
  keyless-p: {produce: keyless, rate: 2/s, count: 40, keys: [a, b, c], starts: 3s}
  keyless: {consume: keyless, group: topic-without-keys-becomes-compacted, starts: 28s, config: *committed}
  restored: {consume: restored, group: crash-restores-deleted-records, starts: 30s, config: *committed}
steps:
  - {id: duration, at: 1s, config: {group: no-record-is-within-the-duration, set: {share.auto.offset.reset: "by_duration:PT1H"}}}
  - {id: split-earliest, at: 1s, config: {group: partitions-share-the-fetch-size, set: &earliest {share.auto.offset.reset: earliest}}}
  - {id: trimmed-earliest, at: 1s, config: {group: acquired-records-are-deleted, set: *earliest}}
  - {id: shortened-earliest, at: 1s, config: {group: log-ends-before-the-start-offset, set: *earliest}}
  - {id: without-keys, at: 1s, produce: {topic: keyless, count: 10}}
  - {id: lag, at: 1s, hold: b2 -> b1, apis: [Fetch], for: 19s}
  - {id: recreate-1, at: 5s, delete-topic: recreated}
  - {id: fill, at: 5s, produce: {topic: shortened, count: 20, acks: 1}}
  - {id: trim-saved, at: 6s, delete-records: {partition: restored-0, before: 10}}
  - {id: recreate-2, at: 7s, create-topic: {topic: recreated, replicas: [[b1]]}}
  - {id: compact, at: 8s, config: {topic: keyless, set: {cleanup.policy: compact, min.cleanable.dirty.ratio: 0.01}}}
  - {id: abort, at: 8s, abort-transaction: {partition: aborted-0}}
  - {id: checkpoint, at: 9s, delete-topic: unrelated}
  - {id: trim, at: 10s, delete-records: {partition: trimmed-0, before: 20}}
  - {id: trim-unsaved, at: 12s, delete-records: {partition: restored-1, before: 10}}
  - {id: crash, at: 14s, kill: b2, for: 6s}
  - {id: crash-holder, at: 14s, kill: trimmed, for: 4s}
  - {id: behead, at: 18s, delete-records: {partition: beheaded-0, before: 120}}
  - {id: late-input, at: 22s, produce: {topic: idle, count: 8}}
  - {id: crash-split, at: 23s, kill: split, for: 3s}
  - {id: recent, at: 24s, produce: {topic: backfilled, count: 4}}
  - {id: refill, at: 28s, produce: {topic: shortened, count: 30}}
