# Finds output that is buffered in memory, and positions that are saved separately from the output.
# It is the only SIGKILL for a service that keeps both its output and its offsets outside Kafka.
# Only here does the group wait for the session of the killed member, because a service can fail while it waits to join.
lab: v2
name: sigkill-working
description: SIGKILL during normal processing
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, keep-backlog: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: signal, after: started + 1500ms, kill: service, for: 100ms}
