# Finds a shutdown that commits input which is still in a batch, a buffer or a queue.
# A buffer is empty right after each flush, so the signal is repeated with different delays.
lab: v2
name: sigterm-working
description: SIGTERM during normal processing
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, keep-backlog: true, remove-killed-members: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: signal, after: started + 1500ms, stop: service, for: 100ms}
  - {id: restarted, after: signal.end, when: working(service), timeout: 10m}
  - {id: signal-2, after: restarted + 300ms, stop: service, for: 100ms}
  - {id: restarted-2, after: signal-2.end, when: working(service), timeout: 10m}
  - {id: signal-3, after: restarted-2 + 900ms, stop: service, for: 100ms}
