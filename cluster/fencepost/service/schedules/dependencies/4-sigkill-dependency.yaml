# Finds acknowledgements and commits that precede the write. Six seconds cover the default auto-commit interval.
# The reset discards the requests that the killed process had sent.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: sigkill-dependency
description: SIGKILL while requests to dependency are held
duration: 30m
clients:
  service:
    run: [python, service.py]
    dependencies: {dependency: auto}
    verify: {input: input, output: output, remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: hold, after: backlog + 2s, pause: dependency}
  - {id: release, after: hold, heal: backlog}
  - {id: hit, after: release, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: hit + 6s, kill: service}
  - {id: reset, after: signal + 200ms, kill: dependency}
