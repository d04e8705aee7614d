lab: v2
name: replication-factor
duration: 10s
lesson:
  chapter: Replication
  title: Changing the replication factor
  teaches: To increase or decrease a topic's replication factor, reassign its partitions.
  details: [controllers, isr, min-isr, log-end]
  opening: {at: 1s, view: overview, focus: orders}
  predict: >-
    A cluster has three brokers, and orders-0 has one replica, on b1. While p1 writes with acks=all, an operator
    reassigns it to b1, b2 and b3. What happens while the new replicas copy the log?
  terms:
    reassignment: A request that gives a partition a new list of replicas.
  choices:
    - Writes continue, but only b1 has every record
    - Writes wait until both new replicas have caught up
    - Writes continue, and b1 can already fail without an outage
  answer: Writes continue, but only b1 has every record
  answer-check: [writes-continue, one-full-copy]
  observations: [one-full-copy, three-copies, reassigning]
  moments:
    - at: 2100ms
      view: overview
      focus: orders
      text: The replication factor is the length of a partition's replica list. Here, the list has only b1.
      check: [replicas(orders-0) == b1, acked(p1) > 0]
    - after: grow + 1500ms
      decides: true
      view: partition
      focus: orders-0
      point: b2
      text: b2 and b3 copy the log from its start. They are not in the ISR yet, so b1 does not wait for them.
      check: [replicas(orders-0).size == 3, isr(orders-0) == b1, lag(orders-0) > 0, view(b2).leo(orders-0) > 0, rate(acked(p1)) > 1]
    - after: grow + 6500ms
      view: partition
      focus: orders-0
      text: Both have caught up and joined the ISR, so either can now take over from b1.
      check: [isr(orders-0).size == 3, metric(ReassigningPartitions) == 0]
  explains: >-
    No topic config changes the replication factor. You list each partition's brokers, and a shorter list decreases it.
    The factor cannot be larger than the number of brokers: creating such a topic fails with
    INVALID_REPLICATION_FACTOR. Each new replica copies the whole log, which takes disk space and bandwidth.
    min.insync.replicas does not change with it.
  change:
    variant: four-replicas
    after: grow + 6500ms
    view: partition
    focus: orders-0
    text: Request four replicas on the three brokers, by listing b1 twice.
    result: The controller rejects the whole list, because a broker cannot hold two replicas of a partition.
    check: [replicas(orders-0) == b1]
  in-production:
    metric: ReassigningPartitions is above 0 until the new replicas are in the ISR.
    check: [reassigning]
    config: >-
      kafka-reassign-partitions.sh --execute, with --throttle to limit the copying. default.replication.factor affects
      only new topics.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders:1:1
    - >-
      echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3]}]}' > lesson-replicas.json
    - >-
      fencepost reassign-partitions --bootstrap-server localhost:9092 --reassignment-json-file lesson-replicas.json
      --execute
    - fencepost topics --bootstrap-server localhost:9092 --describe --topic orders
    - fencepost down --name lesson
  mistakes:
    - Expecting a new broker, or a higher default.replication.factor, to add replicas to existing topics.
    - Raising min.insync.replicas first. Once the reassignment starts, acks=all fails until enough new replicas catch up.
  read: ["Kafka documentation: Operations, Basic Kafka Operations, Increasing replication factor"]
  questions:
    - ask: Can I change the replication factor of an existing topic?
      subject: Replicas
      answer: >-
        To change it, reassign each partition to a longer or shorter list of brokers, with kafka-reassign-partitions.sh.
        New replicas copy the existing records while writes continue.
      also:
        - How do I increase or decrease the number of replicas?
        - Can I update or alter the replicationFactor (RF) after a topic is created?
        - Does a reassignment need downtime?
        - How do I add or remove a replica?
        - Does a new replica get the old messages?
      view: partition
      focus: orders-0
      evidence:
        - {at: 9200ms, check: [isr(orders-0).size == 3, view(b3).leo(orders-0) >= hw(orders-0)], verdicts: {one-full-copy: holds, writes-continue: holds}}
        - {variant: fewer-replicas, at: 9s, check: [replicas(orders-0) == b1, rate(acked(p1)) > 0]}
    - ask: Can a topic have more replicas than there are brokers?
      subject: Replicas
      answer: >-
        A broker holds at most one replica of a partition, so the controller rejects a request for more replicas than
        brokers.
      also:
        - Can the replication factor be larger than the number of available brokers?
        - Can two replicas be on the same broker?
        - Can I replicate on a single node?
        - What is the maximum replication factor?
      view: overview
      focus: orders
      evidence:
        - {variant: four-replicas, at: 9s, check: [replicas(orders-0) == b1, "metric(ErrorsPerSec, error=INVALID_REPLICA_ASSIGNMENT) > 0"]}
        - {verdicts: {three-copies: holds}}
    - ask: Does a new broker take over existing partitions?
      subject: Replicas
      answer: >-
        A new broker starts empty. Existing partitions stay where they are until you move them, with
        kafka-reassign-partitions.sh.
      also:
        - Is the load rebalanced automatically when I add a broker?
        - Why is my new broker empty and idle?
        - How do I scale up or expand a cluster?
        - How do I move partitions to another broker?
        - How do I empty a broker to remove or decommission it?
      view: overview
      focus: orders
      evidence:
        - {variant: new-broker, at: 29s, check: [metric(ActiveBrokerCount) == 4, "metric(PartitionCount, b4) == 0", "metric(PartitionCount, b1) == 4"]}
        - {variant: new-broker, after: grow + 4s, check: [replicas(orders-0) == b4]}
cluster:
  brokers: 3
  controllers: 1
  config: {replica.fetch.max.bytes: 12000}
  topics: {orders: {replicas: [[b1]]}}
clients:
  p1: {produce: orders, rate: 2/s, size: 10KB, acks: all}
steps:
  - {id: slow-copy, at: 2500ms, slow: "b2,b3 -> b1", apis: [Fetch], latency: 300ms, for: 4s, optional: true}
  - {id: grow, at: 2700ms, reassign: {partition: orders-0, to: [b1, b2, b3]}}
expect:
  - {id: writes-continue, always: "latency(p1, max, 1s) < 100ms", between: [grow, grow + 2s]}
  - {id: one-full-copy, always: isr(orders-0) == b1, between: [grow, grow + 2s]}
  - {id: three-copies, eventually: isr(orders-0).size == 3, within: 7s, of: grow}
  - {id: reassigning, sometimes: metric(ReassigningPartitions) > 0, optional: true}
variants:
  four-replicas:
    patch: {steps: {grow: {reassign: {to: [b1, b2, b3, b1]}, optional: true}}}
    verdicts: {three-copies: violated, reassigning: violated}
  fewer-replicas:
    patch:
      cluster: {topics: {orders: {replicas: [[b1, b2, b3]]}}}
      steps: {slow-copy: null, grow: {reassign: {to: [b1]}}}
      expect: {one-full-copy: null, three-copies: null, reassigning: null}
  new-broker:
    patch:
      duration: 35s
      cluster:
        brokers: [{id: b1}, {id: b2}, {id: b3}, {id: b4, joins-later: true}]
        topics: {orders: {replicas: [[b1], [b1], [b1], [b1]]}}
      steps: {slow-copy: null, join: {at: 2s, add-broker: b4}, grow: {at: 30s, reassign: {to: [b4]}}}
      expect: {writes-continue: null, one-full-copy: null, three-copies: null}
