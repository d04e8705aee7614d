lab: v2
name: power-loss-last-replica
# A process cannot lose its page cache while its machine runs: this scenario runs only in the simulator.
only: [sim]
duration: 120s
lesson:
  teaches: Without fsync, durability depends on replication. With an ISR of one, acks=all means one copy in memory.
  predict: The producer uses acks=all. Are any acknowledged records missing afterwards?
  observations: [alone-seen, writable-alone]
cluster:
  brokers: 3
  controllers: 1
  storage: {writeback: 30s}    # Linux default age of a dirty page; Kafka itself never calls fsync per record
  features: {eligible.leader.replicas.version: 0}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 1}}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
steps:
  - {id: cut, at: 10s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 45s, note: acks=all now means one copy}
  - {id: dark, after: alone + 10s, power-off: leader(orders-0), as: victim}
  - {id: heal, after: dark + 1s, heal: cut}
  - {id: back, after: heal + 11s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 60s, note: All replicas match the new leader}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: alone-seen, sometimes: isr(orders-0).size == 1}
  - {id: writable-alone, eventually: rate(acked(p1)) > 10, between: [alone, dark]}
  - {id: same-log, finally: replicas-identical-below-high-watermark}    # holds: all replicas lack the same records
variants:
  kill-instead: {patch: {steps: {dark: {power-off: null, kill: leader(orders-0)}}}, verdicts: {durable: holds}}
  fsync-every-record: {patch: {cluster: {topics: {orders: {config: {flush.messages: 1}}}}}, verdicts: {durable: holds}}
  min-isr-2:                   # KIP-966: not enough, the last replica's older unsynced tail is lost too
    patch: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
    verdicts: {writable-alone: violated}
  min-isr-2-elr:
    patch: {cluster: {features: {eligible.leader.replicas.version: 1}, topics: {orders: {config: {min.insync.replicas: 2}}}}}
    verdicts: {durable: holds, writable-alone: violated}
