# Finds acknowledgements and commits that precede the write. Six seconds cover the default auto-commit interval.
# The reset discards the requests that the killed process had sent.
lab: v2
name: sigkill-dependency
description: SIGKILL while requests to dependency are held
duration: 30m
cluster:
  controllers: 1
  profile: fast
  config: {broker.session.timeout.ms: 6000, broker.heartbeat.interval.ms: 500, replica.lag.time.max.ms: 15000,
           default.replication.factor: 3, min.insync.replicas: 2, group.consumer.session.timeout.ms: 10000,
           offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1,
           controller.quorum.fetch.timeout.ms: 3000}
  topics:
    input: {replicas: [[b1, b2, b3], [b1, b3, b2]]}
    output: {replicas: [[b2, b3, b1]]}
clients:
  service:
    run: [python, service.py]
    dependencies: {dependency: auto}
    verify: {input: input, output: output, keep-backlog: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: hold, after: started + 3s, pause: dependency}
  - {id: hit, after: hold, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: hit + 6s, kill: service}
  - {id: reset, after: signal + 200ms, kill: dependency}
