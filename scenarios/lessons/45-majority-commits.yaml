lab: v2
name: majority-commits
duration: 6s
lesson:
  chapter: Raft
  title: A majority commits
  teaches: A change takes effect when the Raft leader learns that a majority of the controllers stores it.
  terms:
    index: An entry's position in the metadata log. Each entry also has the term in which it was written.
    commit index: The last entry that a controller knows to be permanent. It applies only the entries up to there.
  opening: {at: 1500ms, view: quorum}
  predict: c1 leads, c2 has a slow link, and c3 is down. An operator creates the topic invoices. When does it exist?
  choices:
    - As soon as c1 has written it to its log
    - When c3 is back, and all three store it
    - When c1 learns that c2 stores it too
  answer: When c1 learns that c2 stores it too
  answer-check: [not-at-once, created, two-copies-suffice]
  symptoms: [two-failures-stop-it]
  observations: [not-at-once, two-copies-suffice]
  moments:
    - after: create + 200ms
      view: quorum
      text: c1 has appended the entry and sent it. One copy could still be lost, so the topic does not exist yet.
      check: [view(c1).uncommitted == 1, view(c1).copies == 1, leader(invoices-0) == none]
    - after: create
      when: leader(invoices-0) != none
      decides: true
      view: quorum
      messages: nodes=c1,c2 apis=AppendEntries from=2.3s
      text: >-
        c2 responds that it stores the entry. Two of three are a majority, so c1 commits it, and the topic exists. c2
        learns that from c1's next message.
      check: [view(c1).uncommitted == 0, view(c1).copies == 2, view(c2).uncommitted == 1]
    - after: another + 1s
      view: quorum
      text: c2 has crashed too. c1 appends the topic refunds, but cannot commit it. p1 keeps writing to orders.
      check: [view(c1).uncommitted == 1, leader(refunds-0) == none, rate(acked(p1)) > 1]
  explains: >-
    The next leader also needs a majority, and any two majorities share a controller. So at least one of its voters has
    each committed entry. The majority is counted among all voters, including those that are down: two of three, three
    of four, or three of five.
  change:
    variant: four-controllers
    after: another + 1s
    view: quorum
    messages: nodes=c1,c4 from=4.1s to=4.3s
    text: Add a fourth controller.
    result: A commit now needs three copies. Two failures stop four controllers, just as they stop three.
    check: [view(c1).copies == 2, view(c1).uncommitted == 1, leader(refunds-0) == none]
  in-production:
    metric: ActiveControllerCount stays at 1 after the first failure, so also watch each controller's process.
    check: [still-active]
    config: Three controllers survive one failure, and five survive two.
  mistakes:
    - Counting the majority among the controllers that are running.
  read: ["Kafka documentation: Operations, KRaft", "Ongaro and Ousterhout: the Raft paper, section 5.3"]
  questions:
    - ask: How many controllers do I need?
      subject: Controllers
      answer: >-
        Three to survive one failure, and five to survive two, because every change needs a majority. Four survive no
        more failures than three.
      also:
        - Why an odd number of controllers?
        - Can the quorum have an even number of voters?
        - Are two KRaft nodes enough?
        - How many controller failures can a cluster tolerate?
        - What is the minimum or recommended size of the quorum?
      view: quorum
      evidence:
        - {at: 5100ms, check: [leader(invoices-0) != none], verdicts: {two-failures-stop-it: holds}}
        - {variant: four-controllers, verdicts: {two-failures-stop-it: holds}}
        - {variant: five-controllers, verdicts: {two-failures-stop-it: violated}}
cluster:
  brokers: 1
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: first-crash, at: 500ms, kill: c3}
  - {id: slow-link, at: 500ms, slow: c1 -> c2, direction: both, latency: 300ms}
  - {id: create, at: 2100ms, create-topic: {topic: invoices, partitions: 1, replication-factor: 1}}
  - {id: second-crash, at: 4s, kill: c2}
  - {id: another, at: 4100ms, create-topic: {topic: refunds, partitions: 1, replication-factor: 1}, optional: true}
expect:
  - {id: not-at-once, always: leader(invoices-0) == none, between: [create, create + 550ms]}
  - {id: created, eventually: leader(invoices-0) != none, within: 1500ms, of: create}
  - {id: two-copies-suffice, always: view(c1).copies == 2, between: [create + 1s, second-crash]}
  - {id: two-failures-stop-it, always: leader(refunds-0) == none, between: [another, another + 1500ms]}
  - {id: still-active, always: metric(ActiveControllerCount) == 1, between: [first-crash, second-crash], optional: true}
variants:
  four-controllers:
    patch: {cluster: {controllers: 4}}
    verdicts: {two-copies-suffice: violated}
  five-controllers:
    patch: {cluster: {controllers: 5}}
    verdicts: {not-at-once: violated, two-copies-suffice: violated, two-failures-stop-it: violated}
