lab: v2
name: each-order-once
duration: 15s
lesson:
  chapter: Acknowledgements
  title: Each order once
  teaches: acks=all prevents loss, and idempotence prevents duplicates from retries.
  exercise:
    task: >-
      A shop writes its orders to Kafka. Some are stored twice when responses are lost, and some are lost when a broker
      crashes. Change the producer so that every order is acknowledged, and stored exactly once.
    yours: [clients/p1/acks, clients/p1/config]
    runs: 5
    view: partition
    focus: orders-0
    hints:
      - There are two problems. Which replicas have a record when the leader acknowledges it?
      - A producer without a response sends its batch again. What lets the broker recognize the second copy?
    solution: {clients: {p1: {acks: all, config: {enable.idempotence: true}}}}
    wrong:
      only-acks: {clients: {p1: {acks: all}}}
      never-retry: {clients: {p1: {acks: all, config: {retries: 0}}}}
      no-acknowledgements: {clients: {p1: {acks: 0}}}
      send-after-the-faults: {clients: {p1: {config: {linger.ms: 20000}}}}
  explains: >-
    With acks=1, the leader responds before any follower has the record. With acks=all, the record survives the leader.
    A producer that gets no response resends the batch, and only enable.idempotence=true lets the broker recognize it.
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, count: 20, acks: 1, config: {enable.idempotence: false}}
steps:
  - {id: responses-lost, at: 1s, lose-reply: leader(orders-0), apis: [Produce], count: 2}
  - {id: lag, at: 2500ms, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 1s, for: 2s}
  - {id: crash, at: 3500ms, kill: leader(orders-0)}
expect:
  - {id: no-order-is-lost, finally: no-lost-acks}
  - {id: no-order-is-stored-twice, finally: no-duplicates}
  - {id: every-order-is-acknowledged, finally: acked(p1) == sent(p1)}
