# Run it with: fencepost run cost-of-durability --sweep
lab: v2
name: cost-of-durability
description: "Experiment: what acks and min.insync.replicas lose and cost, in a crash and in an isolation."
duration: 10s
step-jitter: 200ms
cluster:
  brokers: [{id: b1, rack: near}, {id: b2, rack: far}, {id: b3, rack: far}]
  controllers: 1
  network: {rack-latency: 20ms}
  # These only keep the runs short. With several controllers, such a session gets healthy brokers fenced.
  config: {broker.session.timeout.ms: 3000, broker.heartbeat.interval.ms: 500, replica.lag.time.max.ms: 2000}
  topics:
    orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2, unclean.leader.election.enable: true}}
clients:
  shop: {produce: orders, rate: 10/s, acks: all}
expect:
  - {id: durable, finally: no-lost-acks, verdict: any}
variants:
  # The followers fall behind, and then the leader crashes.
  crash:
    patch:
      steps:
        - {id: lag, at: 4s, slow: rack(far) -> b1, apis: [Fetch], latency: 600ms}
        - {id: crash, at: 5s, kill: b1}
  # The leader loses its followers, and shrinks the ISR to itself. Then it loses the controller, and is replaced.
  # The producer can reach it all the time.
  isolation:
    patch:
      duration: 17s
      steps:
        - {id: from-followers, at: 5s, partition: {leader: [b1], followers: [b2, b3]}, for: 9s}
        - {id: from-controller, at: 10s, partition: {leader: [b1], controller: [c1]}, for: 4s}
sweep:
  variants: [crash, isolation]
  vary: {acks: [1, all], min.insync.replicas: [1, 2]}
  seeds: 3
  figures: [lost, wait_s, p50_ms]
