# Finds retries that wait only in memory while their input is committed. Six seconds cover the default auto-commit
# interval.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: sigkill-dependency-failing
description: SIGKILL while dependency is down
duration: 30m
clients:
  service:
    run: [python, service.py]
    dependencies: {dependency: auto}
    verify: {input: input, output: output, may-exit: true, remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: down, after: backlog + 1s, kill: dependency}
  - {id: release, after: down, heal: backlog}
  - {id: hit, after: release, when: hits(service) > 0, timeout: 90s}
  - {id: next-commit, after: hit + 6s, kill: service, for: 100ms}
