# Limit how long a record may take through several services. Fencepost brings the failures.
lab: v2
name: pipeline
description: Tries the standard failures against limits on a record's whole way through three services.

cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: [{id: c1, rack: a}, {id: c2, rack: b}, {id: c3, rack: c}]
  topics:
    scans: {partitions: 3, replication-factor: 3, config: {min.insync.replicas: 2}}
    events: {partitions: 3, replication-factor: 3, config: {min.insync.replicas: 2}}

clients:  # add the configs that your services set, such as config: {session.timeout.ms: 15000}
  gateway: {produce: scans, rate: 3/s}
  router:  # it reads, writes and commits; with transactions, write `transact` in place of `consume`
    consume: scans
    to: events
    group: router
    committed: end
    instances: 2
    rack: [a, b]
    commit: after  # it waits for its sends; with auto-commit, a crash can lose output
    config: {producer.request.timeout.ms: 30000}  # a prefix gives a config to one side only
  tracker: {consume: events, group: tracker, committed: end}

failures: all  # or a list, such as [broker-silent, deploy]

expect:  # Kafka's default timeouts need limits as long as these: write your own
  - {id: everyday, finally: "delay(gateway -> group:tracker, p99) < 10s", under: [no-failure, deploy]}  # only under these
  - {id: tracked, finally: "delay(gateway -> group:tracker) < 120s"}
  - {id: routed, finally: copied-at-least-once}
