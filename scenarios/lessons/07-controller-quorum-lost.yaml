lab: v2
name: controller-quorum-lost
duration: 68s
lesson:
  chapter: Leader election
  title: Losing the quorum
  teaches: Without a majority of controllers, brokers keep working, but a failed leader cannot be replaced.
  details: [controllers, isr, high-watermark]
  opening: {at: 3s, view: quorum}
  predict: >-
    Two of three controllers crash. Twelve seconds later, the leader of a partition crashes too. When can producers
    write?
  choices:
    - Only until the controllers crash
    - Until the leader crashes, and then only after a controller returns
    - All the time, because a replica in the ISR takes over
  answer: Until the leader crashes, and then only after a controller returns
  answer-check: [works-without, nobody-is-elected, writes-resume]
  symptoms: [nobody-is-elected]
  observations: [no-active-controller]
  moments:
    - after: quorum-lost + 8s
      view: quorum
      text: There is no active controller, yet records are acknowledged at the usual rate.
      check: [active-controller == none, rate(acked(p1)) > 3]
    - after: crash + 18s
      decides: true
      view: partition
      focus: orders-0
      text: The leader crashed 18 seconds ago. Neither follower can replace it, because an election needs the quorum.
      check: [leader(orders-0) == none, rate(acked(p1)) == 0]
    - after: quorum-back
      when: active-controller != none
      view: quorum
      text: One controller is back. Two of three are a majority, and they elect an active controller.
      check: [metric(ActiveControllerCount) == 1]
    - after: elected + 3s
      view: partition
      focus: orders-0
      point: leader
      text: The controller has fenced the dead broker and elected a follower. Writes continue.
      check: [leader(orders-0) != $victim, rate(acked(p1)) > 0]
  explains: >-
    Producers, consumers and followers talk only to brokers. Controllers are needed when something changes, such as a
    leader, an ISR or a topic, and a majority must store each change. Without one, the cluster keeps its last state.
  change:
    variant: five-controllers
    after: crash + 18s
    view: partition
    focus: orders-0
    point: leader
    text: Run five controllers instead of three.
    result: Three of five controllers remain, so the crashed leader is replaced as usual.
    check: [leader(orders-0) != $victim, rate(acked(p1)) > 3]
  in-production:
    metric: The sum of ActiveControllerCount drops to 0 before clients notice anything.
    check: [no-active-controller]
    config: Three or five controllers, on machines that fail independently.
  mistakes:
    - Assuming that every write passes through the controller.
  read: ["Kafka documentation: Operations, KRaft, Controllers"]
  questions:
    - ask: Does the cluster keep working without a majority of controllers?
      subject: Controllers
      answer: >-
        Existing leaders keep accepting writes. But nothing can change, so a leader that fails is not replaced until a
        majority is back. The ISR cannot shrink either, so one dead follower blocks acks=all.
      also:
        - What happens when the KRaft quorum is lost?
        - Can I produce and consume while all controllers are down?
        - What if two of three controllers are unavailable?
        - Is the controller a single point of failure?
      view: overview
      focus: orders
      evidence:
        - {at: 13s, check: [active-controller == none], verdicts: {works-without: holds, nobody-is-elected: holds, writes-resume: holds}}
    - ask: How does a controller differ from a partition's leader?
      subject: Controllers
      answer: >-
        A leader is the broker that takes one partition's records. The active controller handles no records: it fences
        failed brokers and elects leaders. Since Kafka 4.0, it always does so without ZooKeeper.
      also:
        - What is the controller responsible for?
        - Does traffic pass through the controller?
        - Is the controller the same as the leader?
        - Is ZooKeeper still needed to elect leaders?
        - Do clients talk to the controller?
      view: overview
      focus: orders
      evidence:
        - {variant: five-controllers, at: 35s, check: [metric(FencedBrokerCount) == 1, leader(orders-0) != $victim]}
        - {verdicts: {no-active-controller: holds, works-without: holds, nobody-is-elected: holds}}
cluster:
  brokers: 3
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: first-lost, at: 4s, kill: c1}
  - {id: quorum-lost, at: 5s, kill: c2}
  - {id: crash, at: 17s, kill: leader(orders-0), as: victim}
  - {id: still-dead, after: crash + 1s, note: No follower can be elected without the quorum}
  - {id: quorum-back, at: 37s, start: c2}
  - {id: active, after: quorum-back, when: active-controller != none, timeout: 25s}
  - {id: elected, after: active, when: leader(orders-0) != $victim, timeout: 25s}
expect:
  - {id: works-without, always: "rate(acked(p1)) > 3", between: [quorum-lost, crash]}
  - {id: nobody-is-elected, always: leader(orders-0) == none, between: [still-dead, quorum-back]}
  - {id: durable, finally: no-lost-acks}
  - {id: no-active-controller, always: metric(ActiveControllerCount) == 0, between: [quorum-lost + 8s, crash], optional: true}
  - {id: writes-resume, eventually: rate(acked(p1)) > 3, within: 18s, of: active}
variants:
  five-controllers:
    patch: {cluster: {controllers: 5}}
    verdicts: {nobody-is-elected: violated, no-active-controller: violated}
