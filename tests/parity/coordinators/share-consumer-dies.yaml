lab: v2
name: share-consumer-dies
description: The records of a killed share consumer are released at once, and those of a paused one when their locks expire.
duration: 32s
cluster:
  brokers: 1
  controllers: 1
  config:
    offsets.topic.replication.factor: 1
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.replication.factor: 1
    share.coordinator.state.topic.min.isr: 1
    share.coordinator.state.topic.num.partitions: 1
    group.share.record.lock.duration.ms: 15000
    group.share.heartbeat.interval.ms: 1000
    group.share.min.heartbeat.interval.ms: 1000
  topics: {jobs: {partitions: 1}}
clients:
  p1: {produce: jobs, count: 1, starts: 9s}
  killed: {consume: jobs, share-group: g1, work: 10s}
  paused: {consume: jobs, share-group: g2, work: 10s}
  after-kill: {consume: jobs, share-group: g1, joins-later: true}
  after-pause: {consume: jobs, share-group: g2, joins-later: true}
steps:
  - {id: join, when: acked(p1) == 1, timeout: 15s, start: [after-kill, after-pause]}
  - {id: kill, after: join + 4s, kill: killed}
  - {id: pause, after: join + 4s, pause: paused}
expect:
  - {id: locked, always: consumed(after-kill) == 0, between: [join, kill]}
  - {id: released-at-once, eventually: consumed(after-kill) == 1, within: 3s, of: kill}
  - {id: stays-locked, always: consumed(after-pause) == 0, within: 13s, of: join}
  - {id: lock-expires, eventually: consumed(after-pause) == 1, within: 18s, of: join}
