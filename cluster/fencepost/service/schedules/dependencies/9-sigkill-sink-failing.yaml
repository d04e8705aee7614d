# Finds retries that wait only in memory while their input is committed. Six seconds cover the default auto-commit
# interval.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: sigkill-sink-failing
description: SIGKILL while sink returns 503
duration: 30m
clients:
  service:
    run: [python, service.py]
    dependencies: {sink: auto}
    verify: {input: input, output: output, sinks: {sink: {}}, may-exit: true, remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: down, after: backlog + 1s, kill: sink-errors}
  - {id: release, after: down, heal: backlog}
  - {id: hit, after: release, when: hits(service) > 0, timeout: 90s}
  - {id: next-commit, after: hit + 6s, kill: service, for: 100ms}
