# Finds services that commit an input although its write to a retry or dead-letter topic failed. Others may write
# nothing. A correct service may stop working after this error, so it is restarted, as an operator would.
# The faults outlast a service that retries that write for a while, and then commits without it.
# The restart waits until the service has moved on, because it would replay the records that the next commit loses.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: dependency-and-writes
description: Writes are denied while dependency is down
duration: 30m
clients:
  service:
    run: [python, service.py]
    dependencies: {dependency: auto}
    verify: {input: input, output: output, may-exit: true, remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: reject, after: backlog + 1s, fail: brokers, clients: [service], apis: [Produce],
     error: TOPIC_AUTHORIZATION_FAILED, optional: true}
  - {id: down, after: reject, kill: dependency}
  - {id: release, after: down + 200ms, heal: backlog}
  - {id: hit, after: reject, when: hits(service) > 0, timeout: 90s}
  - {id: outage, after: hit + 8s, when: gave-up(service), timeout: 30m, heal: down}
  - {id: allow, after: outage, heal: reject}
  - {id: next-commit, after: allow + 2s, when: settled(service), timeout: 30m, restart: service}
