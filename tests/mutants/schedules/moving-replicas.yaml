# The leader's replica and a follower's move to another log directory while records arrive.
lab: v2
name: moving-replicas
only: [sim]
duration: 3s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  network: {latency: 10ms}  # slows the endless fetches of a follower whose log a mutant broke
  config: {log.dirs: "/disk1,/disk2"}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 30/s}
steps:
  - {id: leader, at: 1s, move-replica: {partition: orders-0, broker: b1, to: /disk2}}
  - {id: follower, at: 2s, move-replica: {partition: orders-0, broker: b2, to: /disk2}}
expect:
  - {id: no-lost-acks, finally: no-lost-acks}
  - {id: replicas-identical-below-high-watermark, finally: replicas-identical-below-high-watermark}
