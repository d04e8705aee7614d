lab: v2
name: broker-loss-overload
incident:
  symptom: One broker fails. Every partition gets a new leader, but consumers fall further and further behind.
  cause: >-
    The brokers were already close to their network limit. Those that are left cannot also serve the consumers of the
    failed one.
  metric: The consumers' lag, while OfflinePartitionsCount is 0
  fix: Keep enough spare bandwidth to serve all consumers with one broker less.
  chart:
    value: lag(dashboard)
    title: Records that one consumer has yet to read (its lag)
    steps: {crash: Broker b3 is down}
  source: https://byu-se.github.io/idb/incidents/9.html
duration: 40s
cluster:
  brokers: 3
  controllers: 1
  capacity: {bandwidth: 110KB/s}
  topics: {events: {replicas: [[b1, b2], [b2, b1], [b3, b1], [b1, b3], [b2, b3], [b3, b2]]}}
clients:
  tracker: {produce: events, rate: 6/s, size: 10KB}
  dashboard: {consume: events}
  beta: {consume: events}
  archive: {consume: events}
  billing: {consume: events}
steps:
  - {id: steady, at: 2s, note: Three brokers carry the load}
  - {id: crash, at: 5s, kill: b3}
expect:
  - {id: kept-up-before, always: lag(dashboard) < 10, between: [steady, crash]}
  - {id: keeps-up, always: lag(dashboard) < 10, between: [crash + 30s, crash + 34s], verdict: violated}
  - {id: has-leaders, always: metric(OfflinePartitionsCount) == 0}
variants:
  fix:
    patch: {cluster: {capacity: {bandwidth: 250KB/s}}}
    verdicts: {keeps-up: holds}
