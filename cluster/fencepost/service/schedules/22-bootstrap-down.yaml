# Finds services that know only one broker.
lab: v2
name: bootstrap-down
description: The service starts with the first bootstrap server down
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [bootstrap-list], remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: redeploy, after: started, stop: service}
  - {id: down, after: redeploy, stop: b1}
  - {id: launch, after: down, heal: redeploy}
  - {id: recovered, after: launch, when: working(service), timeout: 10m}
