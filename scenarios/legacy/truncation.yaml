# Before KIP-101, a new follower truncated its log to its own high watermark. That removed committed records until it
# had fetched them again, and lost them if the new leader crashed first.
lab: v2
name: legacy-truncation
duration: 60s
lesson:
  teaches: A follower's high watermark lags behind the leader's. Only leader epochs show where two logs diverge.
  predict: With acks=all and only clean elections, two leaders crash in turn. Are acknowledged records lost?
  read: ["https://cwiki.apache.org/confluence/display/KAFKA/KIP-101"]
  observations: [led]
cluster:
  brokers: 3
  controllers: 3
  legacy: {truncation: high-watermark}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps:
  - {id: lag, at: 8s, slow: followers(orders-0) -> brokers, apis: [Fetch], latency: 400ms, direction: backward, for: 40s}
  - {id: first, at: 12s, kill: leader(orders-0), as: old}
  - {id: moved, after: first, when: leader(orders-0) != $old, timeout: 20s}
  - {id: second, after: moved + 200ms, kill: leader(orders-0), as: heir}
  - {id: last, after: second, when: leader(orders-0) != $heir, timeout: 20s}
  - {id: back, after: second + 15s, start: $old}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: led, sometimes: leader(orders-0) == none}
variants:
  epoch: {patch: {cluster: {legacy: null}}, verdicts: {durable: holds}}
