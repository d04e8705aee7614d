# Finds writes whose result is ignored, and delivery timeouts that are too short.
# Its variants for single topics restart the service.
lab: v2
name: write-errors
description: Writes fail with a retriable error
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [output], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: reject, after: started, fail: brokers, clients: [service], apis: [Produce], error: NOT_ENOUGH_REPLICAS}
  - {id: hit, after: reject, when: hits(service) > 0, timeout: 90s}
  - {id: outage, after: hit + 8s, heal: reject}
