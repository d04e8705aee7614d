# Finds clients that wait for a dead broker instead of its successor. b1 leads every partition, coordinates groups and
# transactions, and is the first bootstrap server. The restart comes last, because it would hide such a client.
lab: v2
name: broker-gone
description: A broker with every role is killed, and stays down
duration: 30m
cluster:
  topics:
    output: {replicas: [[b1, b2, b3]]}
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, requires-progress: true, remove-killed-members: true}
steps:
  - {id: offsets, at: 0s, create-topic: {topic: __consumer_offsets, replicas: [[b1, b2, b3]],
     config: {cleanup.policy: compact}}}
  - {id: transactions, at: 0s, create-topic: {topic: __transaction_state, replicas: [[b1, b3, b2]],
     config: {cleanup.policy: compact}}}
  - {id: started, when: working(service), timeout: 10m}
  - {id: crash, after: started, kill: b1}
  - {id: moved, after: crash + 1s, when: electable-partitions-led, timeout: 90s}
  - {id: recovered, after: moved, when: working(service), timeout: 10m}
  - {id: redeploy, after: recovered, stop: service, for: 100ms}
  - {id: restarted, after: redeploy.end, when: working(service), timeout: 10m}
