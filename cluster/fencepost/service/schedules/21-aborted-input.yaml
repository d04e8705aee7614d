# Finds isolation.level=read_uncommitted, which is the Java client's default. The real input may have no transactions,
# so `may-read-aborted` makes a failure a warning.
lab: v2
name: aborted-input
description: The input contains an aborted transaction
duration: 30m
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [input], inject: aborted, may-read-aborted: true}
steps:
  - {id: started, when: working(service), timeout: 10m}
