lab: v2
name: keep-writing
duration: 34s
lesson:
  chapter: Replication
  title: Keep writing
  teaches: Three replicas with min.insync.replicas=2 give both availability and durability.
  exercise:
    task: >-
      First, one follower freezes. Once it has left the ISR, the producer must keep writing. Then both followers are
      disconnected and the leader's disk fails. No acknowledged record may be lost. Change the topic's config to meet
      both goals.
    yours: [cluster/topics/orders/config]
    runs: 5
    view: partition
    focus: orders-0
    at: 14s
    hints:
      - Count the replicas in the ISR while the follower is frozen. How many does the topic require?
      - A record survives the leader's disk only if another replica had it before it was acknowledged.
    solution: {cluster: {topics: {orders: {config: {min.insync.replicas: 2}}}}}
    wrong:
      one-copy: {cluster: {topics: {orders: {config: {min.insync.replicas: 1}}}}}
      one-synced-copy: {cluster: {topics: {orders: {config: {min.insync.replicas: 1, flush.messages: 1}}}}}
      reject-all-records: {cluster: {topics: {orders: {config: {min.insync.replicas: 2, max.message.bytes: 1}}}}}
  explains: >-
    With a minimum of 3, one frozen broker stops all writes. With 1, the leader acknowledges records that exist only on
    its own disk. With 2, one broker can be down, and every acknowledged record has a second copy.
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 3}}}
clients:
  p1: {produce: orders, rate: 4/s, acks: all}
steps:
  - {id: freeze, at: 1s, pause: one(followers(orders-0)), for: 14s}
  - {id: settled, after: freeze + 11s, note: The frozen follower has left the ISR}
  - {id: cut, at: 19s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 11s}
  - {id: disk-fails, after: alone + 2s, wipe: leader(orders-0), for: 2s}
  - {id: reconnect, after: disk-fails + 200ms, heal: cut}
expect:
  - {id: the-producer-keeps-writing, eventually: "rate(acked(p1)) > 2", between: [settled, freeze.end]}
  - {id: no-acknowledged-record-is-lost, finally: no-lost-acks}
