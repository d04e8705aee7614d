lab: v2
name: replacing-a-controller
duration: 28s
lesson:
  chapter: Leader election
  title: Replacing a controller
  teaches: A dead controller counts towards the size of the majority until an operator removes it.
  terms:
    voter: A controller that counts in elections and commits.
    observer: A controller that copies the metadata log but does not count.
  opening: {at: 1s, view: quorum}
  predict: >-
    Three controllers are voters, and c4 is an observer. The machine of c3 dies, so an operator makes c4 a voter. Later,
    the active controller crashes. Can the other two elect a successor?
  choices:
    - Yes, because c4 has taken the place of c3
    - No, because two of four voters are not a majority
    - No, because c4 does not have the old metadata
  answer: No, because two of four voters are not a majority
  answer-check: [four-voters, no-successor]
  symptoms: [no-successor]
  observations: [four-voters]
  moments:
    - after: dies + 3s
      view: quorum
      text: c3 is down. c4 has the whole log, but only two of the three voters keep the quorum working.
      check: [c4 in observers, active-controller != none]
    - after: add + 4s
      view: quorum
      text: c4 is a voter, and c3 still is one. The majority has grown from two to three.
      check: [voters.size == 4, c3 in voters]
    - after: crash + 8s
      view: quorum
      text: Two controllers run, and each election needs three votes. The operator can no longer remove c3 either.
      check: [active-controller == none]
  explains: >-
    The list of voters is stored in the metadata log, and changes by one voter at a time. Kafka never removes a voter by
    itself, because it cannot tell a dead controller from a slow one. A change must be committed by a majority, so it
    has to be made while there still is one.
  change:
    variant: remove-the-dead-voter
    after: crash + 8s
    view: quorum
    text: Also remove c3 from the voters.
    result: Two of three voters remain, and they elect a successor.
    check: [active-controller != none, voters.size == 3]
  in-production:
    metric: The sum of ActiveControllerCount stays at 1 until the second failure, so also check that every voter fetches.
    check: [active-until-the-crash]
    config: Follow kafka-metadata-quorum add-controller with remove-controller for the machine that it replaces.
  mistakes:
    - Assuming that a fourth voter tolerates more failures than three.
  read: ["Kafka documentation: Operations, KRaft, Controller membership changes"]
cluster:
  brokers: 3
  controllers: 4
  voters: [c1, c2, c3]
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: dies, at: 2s, kill: c3}
  - {id: add, at: 6s, add-controller: c4}
  - {id: crash, at: 15s, kill: active-controller}
expect:
  - {id: four-voters, always: voters.size == 4, between: [crash, crash + 10s]}
  - {id: no-successor, always: active-controller == none, between: [crash + 1s, crash + 10s]}
  - {id: active-until-the-crash, always: metric(ActiveControllerCount) == 1, between: [dies, add + 8s], optional: true}
variants:
  remove-the-dead-voter:
    patch: {steps: {remove: {at: 11s, remove-controller: c3}}}
    verdicts: {four-voters: violated, no-successor: violated}
