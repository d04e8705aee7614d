lab: v2
name: why-replicas
duration: 28s
lesson:
  chapter: Replication
  title: Why replicas exist
  teaches: More brokers do not make a partition fault tolerant. More replicas do.
  terms:
    replica: A copy of a partition on one broker.
    replication factor: The number of replicas of each partition.
  details: []
  opening: {at: 2s, view: overview, focus: orders}
  predict: >-
    A cluster has three brokers. A topic has one partition and a replication factor of 1. The broker that holds it
    crashes. What happens to the partition?
  choices:
    - Another broker takes it over, with all its records
    - It cannot be written or read until that broker returns
    - Another broker takes it over, but starts with an empty log
  answer: It cannot be written or read until that broker returns
  answer-check: [another-broker-leads, writes-continue, durable]
  observations: [another-broker-leads, offline]
  moments:
    - at: 3s
      view: overview
      focus: orders
      text: Only one of the three brokers has a copy of orders-0. It is the leader, and it has no follower.
      terms:
        leader: The replica that takes all writes and, by default, serves all reads.
        follower: A replica that copies the leader's log.
      check: [replicas(orders-0).size == 1, acked(p1) > 0]
    - after: crash + 13s
      decides: true
      view: overview
      details: [controllers]
      focus: orders
      text: >-
        That broker is down. The other two have none of its records, so the controller has no replica to elect, and the
        partition is offline.
      terms:
        controller: A server that monitors the brokers and elects leaders.
      check: [metric(OfflinePartitionsCount) == 1, rate(acked(p1)) == 0, rate(consumed(r1)) == 0]
    - after: crash.end + 5s
      view: overview
      focus: orders
      point: orders-0
      text: The broker is back with its disk intact, and the partition works again.
      check: [leader(orders-0) == $victim, rate(acked(p1)) > 0, durable]
  explains: >-
    Kafka does not move a partition when its broker fails. The controller can only elect a replica that already exists.
    With one replica, a crash is an outage, and a failed disk loses the records for good. With three, the followers keep
    copies, and one of them becomes the leader.
  change:
    variant: three-replicas
    after: crash + 13s
    view: overview
    focus: orders
    text: Use a replication factor of 3.
    result: With three replicas, a follower becomes the leader, and writes continue while the broker is down.
    check: [leader(orders-0) != $victim, rate(acked(p1)) > 0]
  in-production:
    metric: OfflinePartitionsCount should always be 0.
    check: [offline]
    config: default.replication.factor=3. Kafka's default is 1.
  commands:
    - fencepost up --name lesson --detach --rm --topic single:3:1 --topic replicated:3:3
    - fencepost break stop b2 --name lesson
    - fencepost topics --bootstrap-server localhost:9092 --describe
    - fencepost down --name lesson
  mistakes:
    - Assuming that Kafka replicates every topic automatically.
  read: ["Kafka documentation: Design, Replication"]
  questions:
    - ask: Does Kafka replace a replica whose broker is down?
      subject: Replicas
      answer: >-
        No. The partition has one copy fewer until that broker returns, or until you reassign it.
      also:
        - Will a new replica be created automatically when a broker fails?
        - Are the partitions of a dead broker moved to another broker?
        - Does the cluster heal itself and restore the replication factor?
        - Is data re-replicated after a node is lost permanently?
        - How do I fix under-replicated partitions?
      view: overview
      focus: orders
      evidence:
        - {variant: spare-broker, at: 60s, check: [b1 in replicas(orders-0), isr(orders-0) == b2, metric(ActiveBrokerCount) == 2, replicas(orders-0).size == 2]}
        - {variant: spare-broker, after: move + 3s, check: [b3 in isr(orders-0), isr(orders-0).size == 2]}
        - {variant: three-replicas, after: crash.end + 7s, check: [$victim in isr(orders-0)]}
    - ask: Why is my topic offline when only one broker is down?
      subject: Replicas
      answer: >-
        Probably its replication factor is 1, which is the default. Only a broker that already has a replica can take
        over, so more brokers do not help, but more replicas do.
      also:
        - What happens with replication factor 1 if the broker fails?
        - Why do I need replication for fault tolerance and high availability?
        - Are topics replicated by default?
        - Why can I not produce after killing one of three brokers?
        - Why is no leader elected although other brokers are up?
      view: overview
      focus: orders
      evidence:
        - {at: 17s, check: [replicas(orders-0).size == 1, metric(ActiveBrokerCount) == 2], verdicts: {another-broker-leads: violated, writes-continue: violated}}
        - {variant: three-replicas, verdicts: {another-broker-leads: holds, writes-continue: holds}}
    - ask: Does the replication factor count the leader?
      subject: Replicas
      answer: >-
        A factor of 3 means one leader and two followers, and the leader counts in the ISR too. Each stores the whole
        partition, so it takes three times the disk space.
      also:
        - How many copies of a message exist in total?
        - Is the leader itself included in the in-sync replicas?
        - Does replication factor 3 mean three copies, or the original and three more?
        - How much storage does replication use?
        - Does min.insync.replicas include the leader?
        - Do all replicas hold the same data and offsets?
      view: partition
      focus: orders-0
      evidence:
        - {variant: three-replicas, at: 3200ms, check: [followers(orders-0).size == 2, isr(orders-0).size == 3, leader(orders-0) in isr(orders-0), leo(orders-0) > 0]}
        - {variant: three-replicas, at: 3200ms, check: ["metric(Size, b1) == metric(Size, b2)", "metric(Size, b2) == metric(Size, b3)"]}
    - ask: Is replication a backup?
      subject: Replicas
      answer: >-
        Replicas protect against a failed broker, but not against a mistake. Records that you delete are deleted from
        every replica.
      also:
        - Do I still need backups?
        - Can I restore deleted messages from a follower?
        - Is an accidental deletion replicated too?
      view: partition
      focus: orders-0
      evidence:
        - {variant: records-deleted, at: 6s, check: ["metric(LogStartOffset, b1) == 10", "metric(LogStartOffset, b2) == 10", "metric(LogStartOffset, b3) == 10"]}
    - ask: Must bootstrap.servers list every broker?
      subject: Clients
      answer: >-
        A client needs only one address that works, and learns the others from that broker's metadata. List several, in
        case one is down when the client starts.
      also:
        - Is one bootstrap broker enough?
        - Does the leader have to be in the broker list?
        - How does a client discover the other brokers of the cluster?
        - What if the bootstrap server goes down?
        - Which broker should I connect to?
      view: overview
      focus: orders
      evidence:
        - {variant: new-address, at: 27s, check: [leader(orders-0) == $victim, rate(acked(p1)) > 0]}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 3/s}
  r1: {consume: orders}
steps:
  - {id: crash, at: 4s, kill: leader(orders-0), as: victim, for: 16s}
expect:
  - {id: another-broker-leads, eventually: leader(orders-0) != $victim, between: [crash, crash.end], verdict: violated}
  - {id: writes-continue, eventually: rate(acked(p1)) > 0, between: [crash + 1s, crash.end], verdict: violated}
  - {id: durable, finally: no-lost-acks}
  - {id: offline, sometimes: metric(OfflinePartitionsCount) > 0, optional: true}
variants:
  three-replicas:
    patch: {cluster: {topics: {orders: {replication-factor: 3}}}}
    verdicts: {another-broker-leads: holds, writes-continue: holds, offline: violated}
  spare-broker:
    patch:
      duration: 66s
      cluster: {topics: {orders: {replication-factor: 2, replicas: [[b1, b2]]}}}
      steps: {crash: {for: 61s}, move: {at: 61s, reassign: {partition: orders-0, to: [b2, b3]}}}
    verdicts: {another-broker-leads: holds, writes-continue: holds, offline: violated}
  records-deleted:
    patch:
      duration: 7s
      cluster: {topics: {orders: {replication-factor: 3}}}
      steps: {crash: null, delete: {at: 4s, delete-records: {partition: orders-0, before: 10}}}
      expect: {another-broker-leads: null, writes-continue: null, offline: null}
  new-address: # the leader returns at a new address, so only one in bootstrap.servers still works
    patch: {cluster: {brokers: 2}, steps: {crash: {kill: null, readdress: leader(orders-0)}}}
