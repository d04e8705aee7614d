# Finds a shutdown that commits without flushing. SIGKILL follows after the grace period.
lab: v2
name: sigterm-writing
description: SIGTERM while writes are blocked
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [output], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: reject, after: started, fail: brokers, clients: [service], apis: [Produce], error: NOT_ENOUGH_REPLICAS}
  - {id: hit, after: reject, when: hits(service) > 0, timeout: 90s}
  - {id: signal, after: hit + 1s, stop: service, for: 100ms}
