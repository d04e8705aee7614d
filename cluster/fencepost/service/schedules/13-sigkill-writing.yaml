# Finds offsets that are committed, and outbox rows that are marked, before the output is stored. Six seconds cover the
# default auto-commit interval; the delay of `next-commit` grows if the baseline shows a longer one.
lab: v2
name: sigkill-writing
description: SIGKILL while writes are blocked
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [output], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: reject, after: started, fail: brokers, clients: [service], apis: [Produce], error: NOT_ENOUGH_REPLICAS}
  - {id: hit, after: reject, when: hits(service) > 0, timeout: 90s}
  - {id: next-commit, after: hit + 6s, kill: service, for: 100ms}
