lab: v2
name: sharing-work
duration: 18s
lesson:
  chapter: Kafka basics
  title: Sharing work with group.id
  teaches: A group assigns each partition to one member, so the number of partitions limits how many members can work.
  opening:
    at: 4s
    view: group
    focus: shop
    text: One consumer reads two partitions. Two more are about to start.
  predict: A topic has two partitions. Three consumers with the same group.id read it. How do they share the records?
  choices:
    - Each gets a third of the records
    - Two get one partition each, and the third gets nothing
    - Each gets every record
  answer: Two get one partition each, and the third gets nothing
  answer-check: [third-is-idle, second-works, none-repeated]
  observations: [third-is-idle, third-reads-both-partitions, three-members]
  moments:
    - at: 5s
      view: group
      focus: shop
      point: w1
      text: >-
        w1 is the only member, so it reads both partitions. It started at their ends, because auto.offset.reset is
        latest, so it has processed only the newest records.
      terms:
        member: A consumer in a group.
      check: [assigned(w1) == 2, members(shop) == 1]
    - at: 10s
      view: group
      focus: shop
      point: w2
      text: w2 has joined. After a rebalance, each member reads one partition.
      terms:
        rebalance: Redistributing the partitions when a member joins or leaves.
      check: [assigned(w1) == 1, assigned(w2) == 1]
    - at: 17s
      view: group
      focus: shop
      point: w3
      text: w3 has joined too, but no partition is left for it.
      check: [members(shop) == 3, assigned(w3) == 0, consumed(w3) == 0]
  explains: >-
    Within a group, each partition has one reader at a time, which preserves the order of its records. Extra members are
    idle until another one fails. Groups are independent of each other: an application with its own group.id receives
    every record, and has its own committed offsets.
  change:
    variant: own-group
    at: 17s
    view: records
    focus: orders
    point: w3
    text: Give the third consumer its own group.id.
    result: In a group of its own, w3 reads both partitions, independently of the other two consumers.
    check: [assigned(w3) == 2, consumed(w3) > 0]
  in-production:
    metric: Compare the group's members with the topic's number of partitions.
    check: [three-members]
    config: One group.id per application, and at least as many partitions as members.
  commands:
    - fencepost up --name lesson --detach --rm --topic orders:2
    - >-
      for n in 1 2 3; do fencepost console-consumer --bootstrap-server localhost:9092 --topic orders --group shop
      --timeout-ms 20000 & done
    - sleep 12; fencepost consumer-groups --bootstrap-server localhost:9092 --describe --group shop --members; wait
    - fencepost down --name lesson
  mistakes:
    - Adding more consumers than partitions to increase throughput.
  read: ["Kafka documentation: Design, The Consumer"]
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 2}}
clients:
  p1: {produce: orders, rate: 2/s}
  w1: {consume: orders, group: shop}
  w2: {consume: orders, group: shop, starts: 6s}
  w3: {consume: orders, group: shop, starts: 11s}
expect:
  - {id: second-works, sometimes: consumed(w2) > 5}
  - {id: third-is-idle, always: consumed(w3) == 0}
  - {id: third-reads-both-partitions, sometimes: assigned(w3) == 2, verdict: violated}
  - {id: none-repeated, finally: worked-at-most-once}
  - {id: three-members, sometimes: "metric(members, group:shop) == 3", optional: true}
variants:
  own-group:
    patch: {clients: {w3: {group: analytics}}}
    verdicts: {third-is-idle: violated, third-reads-both-partitions: holds, three-members: violated}
  three-partitions:
    patch: {cluster: {topics: {orders: {partitions: 3}}}}
    verdicts: {third-is-idle: violated}
