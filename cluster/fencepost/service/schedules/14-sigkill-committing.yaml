# The output is stored and its offsets are not, so the next instance processes the same input again.
lab: v2
name: sigkill-committing
description: SIGKILL while offset commits are blocked
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [commits], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: reject, after: started, fail: brokers, clients: [service], apis: [OffsetCommit, TxnOffsetCommit],
     error: COORDINATOR_LOAD_IN_PROGRESS}
  - {id: hit, after: reject, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: hit + 500ms, kill: service, for: 100ms}
