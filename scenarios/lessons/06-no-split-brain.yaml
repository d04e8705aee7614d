lab: v2
name: no-split-brain
duration: 50s
lesson:
  chapter: Leader election
  title: No split brain
  teaches: >-
    Only a majority of controllers can elect an active controller, so two of them never make conflicting decisions.
  terms:
    active controller: The elected leader of the quorum. Each election starts a new, numbered term.
    network partition: >-
      A failure that splits machines into groups that cannot reach each other. It is unrelated to a topic's partitions.
  details: [controllers, isr, high-watermark, epochs]
  opening: {at: 3s, view: quorum}
  predict: >-
    A network partition separates the active controller and one broker from two controllers and two brokers. How many
    active controllers are there 30 seconds later?
  choices:
    - One, on the side with two controllers, in a new term
    - Two, one on each side, until the network is repaired
    - None, because a quorum of three cannot lose its leader
  answer: One, on the side with two controllers, in a new term
  answer-check: [majority-elects, one-active]
  observations: [majority-elects]
  moments:
    - after: split + 500ms
      view: quorum
      text: The active controller is on the minority side and cannot reach the other two.
      check: [active-controller in $side.cut]
    - after: split
      when: active-controller in $side.main
      view: quorum
      text: The other two controllers are a majority of the quorum. They elect one of themselves in a higher term.
      terms:
        quorum: The controllers together. They use the Raft protocol, in which every decision needs a majority.
      check: [controller-epoch > 1, majority-elects]
    - after: split + 8s
      decides: true
      view: quorum
      text: The old active controller has resigned, because it can no longer reach a majority.
      check: [metric(ActiveControllerCount) == 1, active-controller in $side.main]
    - after: later
      view: partition
      focus: orders-0
      point: leader
      text: >-
        The new controller has written a new leader for orders-0 to the metadata log, which the old leader cannot read.
        The producer found the new one after its request timed out, and is writing again.
      terms:
        metadata log: The quorum's log of decisions, such as leader and ISR changes.
      check: [leader(orders-0) in $side.main, rate(acked(p1)) > 3]
  explains: >-
    Elections and entries in the metadata log both need a majority. Any two majorities share a member, and a member
    votes once per term, so a term never has two active controllers. A controller without a majority can decide
    nothing, and resigns.
  change:
    variant: majority-is-cut-off
    after: split + 8s
    view: quorum
    text: Put two controllers on the side with the single broker.
    result: >-
      The active controller now keeps its majority. The controller on the other side is alone, and cannot be elected.
    check: [active-controller in $side.cut, metric(ActiveControllerCount) == 1]
  in-production:
    metric: The sum of ActiveControllerCount over all controllers should be 1.
    check: [one-active]
    config: An odd number of controllers that fail independently.
  mistakes:
    - >-
      Calling it split brain when two controllers briefly believe that they lead. Only the one with a majority can
      write.
  read: ["Kafka documentation: Operations, KRaft, Controllers", KIP-595, KIP-996, "Ongaro: Consensus, bridging theory and practice, chapter 6"]
  questions:
    - ask: Can a network partition leave two active controllers?
      subject: Controllers
      answer: >-
        At most one controller can decide anything. Only the side with a majority of the controllers can elect one, and
        an active controller without a majority resigns.
      also:
        - How is split brain prevented?
        - How many controllers are active at a time?
        - What should ActiveControllerCount be?
        - What if the controller is isolated?
      view: quorum
      evidence:
        - {at: 15s, check: [active-controller in $side.main], verdicts: {one-controller: holds, one-active: holds}}
        - {variant: majority-is-cut-off, verdicts: {majority-elects: violated}}
cluster:
  brokers: 3
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: split, at: 5s, partition: {cut: [active-controller, leader(orders-0)], main: [rest]}, as: side, for: 38s}
  - {id: later, after: split + 35s, note: All timeouts have expired}
  - {id: healed, after: split.end, when: isr(orders-0).size == 3, timeout: 20s}
expect:
  - {id: one-controller, always: one-active-controller-per-epoch}
  - {id: majority-elects, eventually: active-controller in $side.main, within: 8s, of: split}
  - {id: majority-writes, eventually: rate(acked(p1)) > 3, between: [split + 15s, split.end]}
  - {id: durable, finally: no-lost-acks}
  - {id: one-active, always: metric(ActiveControllerCount) == 1, between: [split + 10s, later], optional: true}
variants:
  five-controllers:
    patch:
      cluster: {controllers: 5}
      steps: {split: {partition: {cut: [active-controller, one(controllers - active-controller), leader(orders-0)]}}}
  majority-is-cut-off:
    patch: {steps: {split: {partition: {cut: [active-controller, one(controllers - active-controller), leader(orders-0)]}}}}
    verdicts: {majority-elects: violated, majority-writes: violated}
