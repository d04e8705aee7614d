# Finds progress that is saved separately from the output, as in an outbox. Holding the response stops the service
# between the two.
lab: v2
name: sigkill-after-write
description: SIGKILL right after a write is stored
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [output], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: freeze, after: started, hold: brokers -> service, apis: [Produce]}
  - {id: stored, after: freeze, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: stored, kill: service, for: 100ms}
