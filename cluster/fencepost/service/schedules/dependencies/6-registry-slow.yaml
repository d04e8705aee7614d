# Finds registry timeouts that are treated as invalid records. Clients cache schemas, so the service is restarted first.
lab: v2
name: registry-slow
description: The service restarts while the schema registry is slow
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, registry: true, needs: [registry], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: redeploy, after: started, stop: service}
  - {id: fault, after: redeploy, pause: registry}
  - {id: launch, after: fault, heal: redeploy}
  - {id: hit, after: launch, when: hits(service) > 0, timeout: 5m}
  - {id: outage, after: hit + 8s, heal: fault}
