lab: v2
name: coordinator-is-a-partition
duration: 46s
lesson:
  chapter: Consumer groups
  title: The group coordinator
  teaches: A group depends on one partition of __consumer_offsets. If that partition is offline, the group stops.
  terms:
    __consumer_offsets: The internal topic that stores each group's members and committed offsets.
    coordinator: The broker that manages a group. It is the leader of the group's partition of __consumer_offsets.
  opening: {at: 5s, view: group, focus: g1}
  predict: >-
    __consumer_offsets has one replica, and its broker crashes. The topic orders has three replicas and remains
    available after the failover. What happens to a group that reads orders and commits after each batch?
  choices:
    - It continues, because orders has a leader
    - It stops, although every record could be read
    - It starts again at the earliest offset
  answer: It stops, although every record could be read
  answer-check: [stands-still]
  symptoms: [stands-still]
  observations: [offline]
  moments:
    - after: works + 2s
      view: group
      focus: g1
      text: The worker keeps up and commits its offsets to the coordinator.
      check: [lag(group:g1) < 8]
    - after: crash + 15s
      view: cluster
      focus: __consumer_offsets-0
      text: One broker is down. orders accepts writes, but the only partition of __consumer_offsets is offline.
      check: [metric(OfflinePartitionsCount) == 1, leader(__consumer_offsets-0) == none, rate(acked(p1)) > 2]
    - after: crash + 25s
      decides: true
      view: group
      focus: g1
      point: worker
      text: The worker cannot find a coordinator, so its commit blocks and its lag grows.
      check: [rate(consumed(worker)) == 0, lag(group:g1) > 70, "errors(worker, COORDINATOR_NOT_AVAILABLE) > 0"]
    - after: crash.end
      when: lag(group:g1) < 8
      view: group
      focus: g1
      point: worker
      text: The broker is back, and the group has caught up.
      check: [comes-back]
  explains: >-
    A group's state is stored as records in __consumer_offsets, so the group is only as available as that topic. Brokers
    create it on first use with offsets.topic.replication.factor replicas. The default is 3, but many single-broker
    examples set it to 1.
  change:
    variant: three-replicas
    after: crash + 25s
    view: group
    focus: g1
    point: worker
    text: Give __consumer_offsets three replicas.
    result: With three replicas, another broker becomes the coordinator, and the group keeps up.
    check: [rate(consumed(worker)) > 2, lag(group:g1) < 8]
  in-production:
    metric: OfflinePartitionsCount rises although all of your own topics have leaders.
    check: [offline]
    config: offsets.topic.replication.factor=3, before the first group is created.
  mistakes:
    - Copying a single-broker development config to production, and never checking the internal topics.
  read: ["Kafka documentation: Configuration, Broker Configs, offsets.topic.replication.factor"]
  questions:
    - ask: Why does my group stop when one broker is down, although the topic is replicated?
      subject: Clients
      answer: >-
        Check the replication factor of __consumer_offsets. If the group's partition of it has one replica, the group
        has no coordinator while that broker is down.
      also:
        - Why can I send but not receive messages after a node fails?
        - Why does my consumer not fail over?
        - Are committed offsets replicated?
        - What should offsets.topic.replication.factor be?
      view: group
      focus: g1
      evidence:
        - {at: 30s, check: [leader(__consumer_offsets-0) == none, rate(acked(p1)) > 2, rate(consumed(worker)) == 0]}
        - {variant: three-replicas, after: crash + 25s, check: [rate(consumed(worker)) > 2]}
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 4/s, acks: all}
  worker: {consume: orders, group: g1, work: 1ms, commit: after}
steps:
  - {id: works, when: consumed(worker) > 4, timeout: 20s}
  - {id: crash, after: works + 3s, kill: coordinator(group:g1), as: dead, for: 28s}
expect:
  - {id: stands-still, sometimes: "lag(group:g1) > 70", between: [crash, crash.end]}
  - {id: comes-back, eventually: "lag(group:g1) < 10", within: 10s, of: crash.end}
  - {id: offline, sometimes: metric(OfflinePartitionsCount) > 0, optional: true}
variants:
  three-replicas:
    patch: {cluster: {config: {offsets.topic.replication.factor: 3}}}
    verdicts: {stands-still: violated, offline: violated}
