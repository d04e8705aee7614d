lab: v2
name: offsets-log-stalls
description: >-
  __consumer_offsets cannot commit for longer than a session. One classic group commits after each batch, one commits in
  the background, one gets a new member, and one is new.
duration: 32s
cluster:
  brokers: 2
  controllers: 1
  config: {offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 2, group.initial.rebalance.delay.ms: 0}
  topics:
    __consumer_offsets: {replicas: [[b1, b2]], config: {cleanup.policy: compact}}
    orders: {replicas: [[b1], [b1]]}
clients:
  p1: {produce: orders, rate: 10/s}
  blocking:
    consume: orders
    group: blocking
    commit: after
    config: &member {auto.offset.reset: earliest, session.timeout.ms: 8000, heartbeat.interval.ms: 1000}
  background: {consume: orders, group: background, config: *member}
  first: {consume: orders, group: growing, config: *member}
  second: {consume: orders, group: growing, joins-later: true, config: *member}
  fresh: {consume: orders, group: fresh, joins-later: true, config: *member}
steps:
  - {id: stall, at: 7s, partition: {leader: [b1], follower: [b2]}, for: 14s}
  - {id: join, after: stall + 1s, start: [second, fresh]}
expect:
  - {id: commit-blocks, always: rate(consumed(blocking)) == 0, between: [stall + 3s, stall.end]}
  - {id: new-member-waits, always: consumed(second) == 0, between: [join, stall.end]}
  - {id: background-continues, always: rate(consumed(background)) > 0, between: [stall, stall.end]}
  - {id: new-group-waits, always: consumed(fresh) == 0, between: [join, stall.end]}
  - {id: new-group-starts, eventually: consumed(fresh) > 0, within: 10s, of: stall.end}
  - {id: commit-resumes, eventually: rate(consumed(blocking)) > 0, within: 8s, of: stall.end}
  - {id: new-member-starts, eventually: consumed(second) > 0, within: 10s, of: stall.end}
  - {id: none-skipped, finally: worked-at-least-once}
