# The offsets topic has one partition here, so its leader coordinates every group.
lab: v2
name: group-coordinator-loss
description: The group coordinator is killed
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [group-coordinator]}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: crash, after: started, kill: leader(__consumer_offsets-0)}
  - {id: moved, after: crash + 1s, when: electable-partitions-led, timeout: 90s}
  - {id: recovered, after: moved, when: working(service), timeout: 10m}
