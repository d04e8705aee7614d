# Finds services that commit first and work afterwards, wherever they write. The probe freezes one that commits in the
# background, which counts as a hit. Holding the response stops one that waits for it.
lab: v2
name: sigkill-after-commit
description: SIGKILL right after a commit is stored
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, keep-backlog: true, needs: [commits], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: probe, after: started, when: probed(service), timeout: 5m}
  - {id: freeze, after: probe, hold: brokers -> service, apis: [OffsetCommit, EndTxn], optional: true}
  - {id: stored, after: freeze, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: stored, kill: service, for: 100ms}
