lab: v2
name: rebalance-storm
duration: 48s
lesson:
  chapter: Consumer groups
  title: Rebalances during a deployment
  teaches: With the classic group protocol, the whole group rebalances whenever a member leaves or joins.
  opening: {at: 7s, view: group, focus: g1}
  predict: >-
    Four consumers share four partitions. They are restarted one after another, and each is down for five seconds. How
    often does the whole group rebalance?
  choices:
    - Once, when the last consumer is back
    - Twice per restart, when the member leaves and when it returns
    - Never, because only the restarted member's partition moves
  answer: Twice per restart, when the member leaves and when it returns
  answer-check: [eight-rebalances]
  symptoms: [stops]
  observations: [eight-rebalances, storm]
  moments:
    - at: 7s
      view: group
      focus: g1
      text: In generation 1, each of the four members owns one partition.
      terms:
        generation: A counter that increases with each rebalance of a group.
      check: [generation(g1) == 1, members(g1) == 4, assigned(w1) == 1]
    - after: restart-w1 + 4s
      view: group
      focus: g1
      point: w1
      text: w1 has left. The group has rebalanced, and three members share the four partitions.
      check: [generation(g1) == 2, members(g1) == 3]
    - after: restart-w1.end + 100ms
      when: assigned(w1) == 1
      view: group
      focus: g1
      point: w1
      text: w1 is back, which caused a second rebalance.
      check: [generation(g1) == 3, members(g1) == 4]
    - after: late
      view: group
      focus: g1
      text: Four restarts have caused eight rebalances, from generation 1 to generation 9.
      check: [generation(g1) == 9]
  explains: >-
    In a classic rebalance, by default, every member gives up its partitions and waits until all have rejoined. A static
    member, which has a fixed group.instance.id, can be away for up to its session timeout without a rebalance. Its partitions
    wait for it.
  change:
    variant: static-members
    after: late
    view: group
    focus: g1
    text: Give each consumer a group.instance.id.
    result: With static members, the same four restarts cause no rebalance instead of eight.
    check: [generation(g1) == 1, members(g1) == 4]
  in-production:
    metric: group-completed-rebalance-count rises twice with each restart.
    check: [storm]
    config: group.instance.id with a session timeout longer than a restart, or group.protocol=consumer.
  mistakes:
    - Blaming the application for lag during a deployment.
  read: ["Kafka documentation: Configuration, Consumer Configs, group.protocol", KIP-848, KIP-345]
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 4, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 4/s, keys: 16}
  w1: &worker {consume: orders, group: g1, work: 1ms}
  w2: *worker
  w3: *worker
  w4: *worker
steps:
  - {id: steady, when: group-state(g1) == Stable, timeout: 20s}
  - {id: restart-w1, at: 8s, stop: w1, for: 5s}
  - {id: restart-w2, at: 17s, stop: w2, for: 5s}
  - {id: restart-w3, at: 26s, stop: w3, for: 5s}
  - {id: restart-w4, at: 35s, stop: w4, for: 5s}
  - {id: late, at: 45s, note: The deployment is complete}
expect:
  - {id: eight-rebalances, always: generation(g1) == 9, within: 2s, of: late}
  - {id: stops, sometimes: group-state(g1) != Stable, between: [steady, late]}
  - {id: one-owner, always: one-owner-per-generation, optional: true}
  - {id: storm, sometimes: metric(group-completed-rebalance-count) > 8, optional: true}
variants:
  static-members:
    patch:
      clients:
        w1: {config: {group.instance.id: w1}}
        w2: {config: {group.instance.id: w2}}
        w3: {config: {group.instance.id: w3}}
        w4: {config: {group.instance.id: w4}}
    verdicts: {eight-rebalances: violated, stops: violated, storm: violated}
  nobody-restarts:
    patch: {steps: {restart-w1: null, restart-w2: null, restart-w3: null, restart-w4: null}}
    verdicts: {eight-rebalances: violated, stops: violated, storm: violated}
