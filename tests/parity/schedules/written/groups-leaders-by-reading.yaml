# Independent cases on one cluster, chosen by reading the code of waiting requests, the minimum ISR and leader changes.
# b1 cannot fetch from b3 from 4 s on, and b3 is paused from 12 s to 23 s.
lab: v2
name: groups-leaders-by-reading
duration: 36s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  config:
    auto.create.topics.enable: false
    broker.heartbeat.interval.ms: 1000
    broker.session.timeout.ms: 4000
    log.dirs: /disk1,/disk2
    log.initial.task.delay.ms: 1000
    log.retention.check.interval.ms: 1000
    offsets.topic.num.partitions: 1
    replica.fetch.max.bytes: 8000
    replica.lag.time.max.ms: 4000
    replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
    transaction.state.log.num.partitions: 1
  topics:
    __consumer_offsets: &internal {replicas: [[b2]], config: {cleanup.policy: compact, min.insync.replicas: 1}}
    __transaction_state: *internal
    unanswered: {replicas: [[b3, b2]]}
    moved-away: {replicas: [[b2, b3]]}
    raised: {replicas: [[b2, b3]]}
    inflated: {replicas: [[b2]], config: {compression.type: uncompressed, max.message.bytes: 3000}}
    uneven: {replicas: [[b2, b3]], config: {internal.segment.bytes: 10000, retention.bytes: 30000}}
    widened: {replicas: [[b2]], config: {min.insync.replicas: 2}}
    nearby: {replicas: [[b2, b3]]}
    starved: {replicas: [[b2, b3]], config: {min.insync.replicas: 2, leader.replication.throttled.replicas: "*"}}
    unstable: {replicas: [[b2]], config: {segment.ms: 3000}}
    moving: {replicas: [[b3, b1]], config: {unclean.leader.election.enable: true}}
clients:
  unanswered-p: {produce: unanswered, rate: 4/s, count: 120, acks: 0, config: &plain {enable.idempotence: false, request.timeout.ms: 4000}}
  unanswered: {consume: unanswered, starts: 30s, config: &earliest {auto.offset.reset: earliest, request.timeout.ms: 4000}}
  moved-away-p: {produce: moved-away, rate: 4/s, count: 100, config: *plain}
  moved-away: {consume: moved-away, starts: 30s, config: *earliest}
  raised-p: {produce: raised, rate: 4/s, count: 100, config: *plain}
  raised: {consume: raised, starts: 30s, config: *earliest}
  inflated-p: {produce: inflated, rate: 4/s, count: 80, size: 1KB, config: {compression.type: gzip, linger.ms: 2000}}
  inflated: {consume: inflated, starts: 30s, config: *earliest}
  uneven-p: {produce: uneven, rate: 4/s, count: 100, size: 1KB, acks: 1, config: *plain}
  uneven: {consume: uneven, starts: 31s, config: *earliest}
  widened-p: {produce: widened, rate: 4/s, count: 110, config: {delivery.timeout.ms: 4000, request.timeout.ms: 2000}}
  widened: {consume: widened, starts: 30s, config: *earliest}
  nearby-p: {produce: nearby, rate: 4/s, count: 120}
  nearby: {consume: nearby, config: {auto.offset.reset: latest, client.rack: c, request.timeout.ms: 20000}}
  starved-p: {produce: starved, rate: 4/s, count: 120, size: 1KB, acks: 1, config: *plain}
  starved: {consume: starved, config: *earliest}
  unstable-t: {produce: unstable, rate: 2/s, count: 40, transactional-id: unstable, transaction: 5s}
  unstable:
    consume: unstable
    config: {auto.offset.reset: earliest, isolation.level: read_committed, fetch.min.bytes: 500000, fetch.max.wait.ms: 20000}
  moving-p: {produce: moving, rate: 4/s, count: 120, size: 1KB, acks: 1, config: *plain}
  moving: {consume: moving, starts: 32s, config: *earliest}
steps:
  - {id: slow-moves, at: 1s, config: {broker: b3, set: {replica.alter.log.dirs.io.max.bytes.per.second: 2000}}}
  - {id: throttle, at: 1s, config: {broker: b2, set: {leader.replication.throttled.rate: 2000}}}
  - {id: lag, at: 4s, hold: b1 -> b3, apis: [Fetch], for: 16s}
  - {id: move-1, at: 9s, move-replica: {partition: moving-0, broker: b3, to: /disk1}, optional: true}
  - {id: move-2, at: 9s, move-replica: {partition: moving-0, broker: b3, to: /disk2}, optional: true}
  - {id: freeze, at: 12s, pause: b3, for: 11s}
  - {id: move-away, at: 13s, reassign: {partition: moved-away-0, to: [b1]}}
  - {id: raise, at: 13s, config: {topic: raised, set: {min.insync.replicas: 2}}}
  - {id: widen, at: 13s, reassign: {partition: widened-0, to: [b2, b3]}}
  - {id: trim-unstable, at: 18s, delete-records: {partition: unstable-0}}
  - {id: trim-nearby, at: 20s, delete-records: {partition: nearby-0, before: 70}, optional: true}
  - {id: fast-moves, at: 26s, config: {broker: b3, set: {replica.alter.log.dirs.io.max.bytes.per.second: null}}}
  - {id: hand-over-1, at: 28s, reassign: {partition: uneven-0, to: [b3]}}
  - {id: hand-over-2, at: 29s, reassign: {partition: moving-0, to: [b3]}}
  - {id: trim-starved, at: 30s, delete-records: {partition: starved-0}, optional: true}
  - {id: release, at: 33s, config: {broker: b2, set: {leader.replication.throttled.rate: null}}}
