# Finds acks=0 and acks=1 in writes to a retry or dead-letter topic. It runs once for each, which is `output` here and
# the only topic with a replica on b2. A first outage shows the acks. Without a weak write, the schedule is skipped.
# Replication is slow before the second outage, because a circuit breaker may allow only a few writes. A stall at that
# point would block a service that also writes to the topic with acks=all. The followers get Kafka's default
# request timeout, which outlasts that delay.
# The stall outlasts the election, because a held response could still replicate the only write.
# Fetches are held first, so that a consumer has records to process even if the fault also stops their producer.
lab: v2
name: sink-and-leader-loss
description: While sink returns 503, a leader with unreplicated writes is killed
duration: 30m
cluster:
  config: {request.timeout.ms: 30000}
  topics:
    input: {replicas: [[b1, b3], [b1, b3]]}
clients:
  service:
    run: [python, service.py]
    dependencies: {sink: auto}
    verify: {input: input, output: output, sinks: {sink: {}}, needs-weak-acks: output}
steps:
  - {id: offsets, at: 0s, create-topic: {topic: __consumer_offsets, replicas: [[b3, b1]],
     config: {cleanup.policy: compact}}}
  - {id: transactions, at: 0s, create-topic: {topic: __transaction_state, replicas: [[b3, b1]],
     config: {cleanup.policy: compact}}}
  - {id: started, when: working(service), timeout: 10m}
  - {id: backlog, after: started, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: down, after: backlog + 1s, kill: sink-errors}
  - {id: release, after: down, heal: backlog}
  - {id: hit, after: release, when: hits(service) > 0, timeout: 90s}
  - {id: outage, after: hit + 8s, note: The service has had time to write to the topic.}
  - {id: up, after: hit, when: weak-writes(service) > 0, timeout: 30m, heal: down}
  - {id: recovered, after: up, when: working(service), timeout: 10m}
  - {id: delay, after: recovered, slow: leader(output-0) -> followers(output-0), apis: [Fetch], latency: 3s,
     optional: true}
  - {id: backlog-again, after: delay, hold: service -> brokers, apis: [Fetch], optional: true}
  - {id: down-again, after: backlog-again + 1s, kill: sink-errors, optional: true}
  - {id: release-again, after: down-again, heal: backlog-again}
  - {id: stall, after: release-again, when: weak-writes(service) > 0, timeout: 90s,
     hold: leader(output-0) -> followers(output-0), apis: [Fetch]}
  - {id: up-again, after: stall + 500ms, heal: down-again}
  - {id: crash, after: up-again + 500ms, kill: leader(output-0)}
  - {id: failover, after: crash, when: leader(output-0) != b2, timeout: 90s, heal: stall}
