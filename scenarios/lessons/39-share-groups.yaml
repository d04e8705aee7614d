lab: v2
name: share-groups
duration: 52s
lesson:
  chapter: Consumer groups
  title: Share groups
  teaches: >-
    Members of a share group take records instead of partitions, so many can work on one partition, in no fixed order.
  terms:
    share group: A kind of group that uses a topic as a work queue (KIP-932).
  opening:
    at: 12s
    view: records
    focus: jobs
    text: Three workers wait for jobs from one partition.
  predict: >-
    A topic has one partition, and gets two jobs per second. Three workers in a share group each need a second per job.
    How do they share the work?
  choices:
    - All three work at once, each on its own records
    - One gets the partition and falls behind, and two are idle
    - Each of them gets every record
  answer: All three work at once, each on its own records
  answer-check: [second-works, third-works]
  observations: [second-works, third-works]
  moments:
    - at: 17250ms
      decides: true
      view: group
      focus: workers
      text: All three workers read jobs-0. The broker gives each record to one of them, with an acquisition lock.
      terms:
        acquisition lock: It reserves a record until the member acknowledges it, for at most 30 seconds.
      check: [consumed(w1) > 0, consumed(w2) > 0, consumed(w3) > 0]
    - after: freeze + 6s
      view: group
      focus: workers
      point: w2
      text: w2 is frozen and still holds its lock. The other two continue with later records, so the order is not kept.
      check: [rate(consumed(w2)) == 0, rate(consumed(w1)) > 0, rate(consumed(w3)) > 0]
    - when: consumed == 24
      view: group
      focus: workers
      text: After 30 seconds, the lock has expired, and another worker has received that record.
      check: [rate(consumed(w2)) == 0, none-skipped]
  explains: >-
    A share group tracks each record instead of one offset per partition. A member accepts a record, releases it for
    another attempt, or rejects it. After five deliveries, the broker gives up on it. Use it for independent jobs: there
    is no order, and a job can run twice.
  change:
    variant: consumer-group
    at: 17250ms
    view: group
    focus: workers
    point: w1
    text: Put the three workers in a consumer group instead.
    result: In a consumer group, one worker owns the partition and falls behind, while two are idle.
    check: [assigned(w1) == 1, consumed(w2) == 0, consumed(w3) == 0]
  in-production:
    metric: Compare MessagesInPerSec with the rate at which the workers finish jobs.
    check: [all-written]
    config: group.share.record.lock.duration.ms (30 s) must be longer than the work on one poll's records.
  mistakes:
    - Using a share group for records whose order matters.
  read: ["Kafka documentation: Design, The Share Consumer", KIP-932]
cluster:
  brokers: 1
  controllers: 1
  config:
    offsets.topic.replication.factor: 1
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.replication.factor: 1
    share.coordinator.state.topic.min.isr: 1
    share.coordinator.state.topic.num.partitions: 1
  topics: {jobs: {partitions: 1}}
clients:
  p1: {produce: jobs, rate: 2/s, count: 24, starts: 13s}
  w1: {consume: jobs, share-group: workers, work: 1s}
  w2: {consume: jobs, share-group: workers, work: 1s}
  w3: {consume: jobs, share-group: workers, work: 1s}
steps:
  - {id: freeze, at: 18s, pause: w2}
expect:
  - {id: second-works, sometimes: consumed(w2) > 0}
  - {id: third-works, sometimes: consumed(w3) > 0}
  - {id: none-skipped, finally: share-no-record-skipped, optional: true}
  - {id: all-written, sometimes: metric(MessagesInPerSec) >= 24, optional: true}
variants:
  consumer-group:
    patch:
      clients:
        w1: {share-group: null, group: workers}
        w2: {share-group: null, group: workers}
        w3: {share-group: null, group: workers}
      expect: {none-skipped: {finally: worked-at-least-once}}
    verdicts: {second-works: violated, third-works: violated}
