# Finds acks=0 and acks=1 in writes to a retry or dead-letter topic. It runs once for each, which is `output` here and
# the only topic with a replica on b2. It is skipped at the first write with acks=all, or at `outage` if there is none.
# The stall outlasts the election, because a held response could still replicate the only write.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: dependency-and-leader-loss
description: While dependency is down, a leader with unreplicated writes is killed
duration: 30m
cluster:
  topics:
    input: {replicas: [[b1, b3], [b1, b3]]}
clients:
  service:
    run: [python, service.py]
    dependencies: {dependency: auto}
    verify: {input: input, output: output, needs-weak-acks: output}
steps:
  - {id: offsets, at: 0s, create-topic: {topic: __consumer_offsets, replicas: [[b3, b1]],
     config: {cleanup.policy: compact}}}
  - {id: transactions, at: 0s, create-topic: {topic: __transaction_state, replicas: [[b3, b1]],
     config: {cleanup.policy: compact}}}
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: down, after: backlog + 1s, kill: dependency}
  - {id: release, after: down, heal: backlog}
  - {id: hit, after: release, when: hits(service) > 0, timeout: 90s}
  - {id: outage, after: hit + 8s, note: The service has had time to write to the topic.}
  - {id: stall, after: release, when: weak-writes(service) > 0, timeout: 30m,
     hold: leader(output-0) -> followers(output-0), apis: [Fetch]}
  - {id: stalled, after: stall + 500ms, note: No later write is replicated.}
  - {id: unreplicated, after: stalled, when: weak-writes(service) > 0, timeout: 90s}
  - {id: up, after: unreplicated + 500ms, heal: down}
  - {id: crash, after: up + 500ms, kill: leader(output-0)}
  - {id: failover, after: crash, when: leader(output-0) != b2, timeout: 90s, heal: stall}
