# Kafka never had this bug. KIP-497 made ISR changes asynchronous, and added the rule that this scenario disables. A
# replica that the leader has proposed may already be in the ISR. If the leader does not wait for it and it is elected,
# it lacks the records that were acknowledged meanwhile.
lab: v2
name: legacy-high-watermark
duration: 60s
lesson:
  teaches: A leader must wait for every replica that could be elected, including one that it has only proposed for the ISR.
  predict: With acks=all, a follower rejoins the ISR and the leader crashes. Are acknowledged records lost?
  read: ["https://cwiki.apache.org/confluence/display/KAFKA/KIP-497%3A+Add+inter-broker+API+to+alter+ISR"]
cluster:
  brokers: 3
  controllers: 3
  legacy: {high-watermark: isr}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps:
  - {id: gone, at: 5s, kill: one(followers(orders-0)), as: late}
  - {id: alone, after: gone, when: isr(orders-0).size == 2, timeout: 20s}
  - {id: answers, after: alone + 1s, slow: controllers -> leader(orders-0), apis: [AlterPartition, FollowMetadata], latency: 1s, for: 30s}
  - {id: back, after: alone + 2s, start: $late}
  - {id: joining, after: back, when: isr(orders-0).size == 3, timeout: 20s, note: The controller has expanded the ISR but the leader does not know yet}
  - {id: behind, after: joining, isolate: $late, for: 3s}
  - {id: crash, after: joining + 800ms, kill: "isr(orders-0) - $late", note: Only the rejoined follower can be elected}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
variants:
  maximal-isr: {patch: {cluster: {legacy: null}}, verdicts: {durable: holds}}
