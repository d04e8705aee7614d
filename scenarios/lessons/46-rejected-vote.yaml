lab: v2
name: rejected-vote
duration: 7s
lesson:
  chapter: Raft
  title: A rejected vote
  teaches: A controller votes only for a log that is at least as up to date as its own.
  opening: {at: 800ms, view: quorum}
  predict: >-
    c3 misses the entry that creates a topic. Then the leader c1 crashes, and c3's request for a vote is the first to
    arrive. Can c3 win?
  choices:
    - No, c2 rejects it because its log is behind
    - Yes, and it then copies the entry from c2
    - Yes, and the topic is lost
  answer: No, c2 rejects it because its log is behind
  answer-check: [is-behind, never-wins]
  observations: [is-behind, never-wins, none-active]
  moments:
    - after: create + 200ms
      view: quorum
      messages: nodes=c1,c2,c3 from=1.1s
      text: The entry does not reach c3. c1 and c2 are a majority, so it is committed.
      check: [view(c3).last-index < view(c2).commit-index, leader(invoices-0) != none]
    - after: c3-asks + 10ms
      decides: true
      view: quorum
      messages: nodes=c2,c3 from=4.6s
      text: >-
        c1 is down, and c2's own requests are being lost. c3's request names the last entry of its log. c2 has a later
        one, so it rejects even the pre-vote.
      check: [c3 in raft-pre-candidates, view(c3).term == 1, view(c3).last-index < view(c2).last-index]
    - after: mute.end
      when: controller-epoch > 1
      view: quorum
      messages: nodes=c2,c3 apis=AppendEntries
      text: >-
        c2's requests arrive again, and it wins. c3 rejects its first entry, because that would leave a gap. c2 goes
        back, and sends the missing entry too.
      check: [raft-leaders == c2, view(c3).last-index == view(c2).last-index]
  explains: >-
    A voter compares the last entries of the two logs. The later term is more up to date, and with equal terms, the
    longer log. A committed entry is on a majority, so a controller without it cannot collect a majority of votes. A new
    leader therefore never needs entries from its followers.
  change:
    variant: catches-up-first
    after: crash
    when: raft-leaders == c3
    view: quorum
    messages: nodes=c2,c3 apis=RequestVote from=3.7s
    text: Let c3 catch up before c1 crashes.
    result: c3's log is now as up to date as c2's, so it gets the vote.
  in-production:
    metric: ActiveControllerCount stays at 0 until a controller with every committed entry is elected.
    check: [none-active]
    config: Before you restart a controller, check the others' lag with kafka-metadata-quorum describe --replication.
  assignment: raft-vote
  mistakes:
    - Assuming that the longest log wins. The term of the last entry is compared first.
  read: ["Kafka documentation: Operations, KRaft", "Ongaro and Ousterhout: the Raft paper, section 5.4.1"]
cluster:
  brokers: 1
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: miss, at: 1s, drop: c1 -> c3, apis: [AppendEntries], for: 1400ms}
  - {id: create, at: 1100ms, create-topic: {topic: invoices, partitions: 1, replication-factor: 1}}
  - {id: crash, at: 2200ms, kill: c1}
  - {id: mute, at: 2400ms, drop: c2 -> c3, apis: [RequestVote], for: 3s, optional: true}
  - {id: c3-asks, at: 4600ms, expire-timer: c3, optional: true}
  - {id: c2-asks, at: 5500ms, expire-timer: c2, optional: true}
expect:
  - {id: is-behind, always: view(c3).last-index < view(c2).last-index, between: [crash, c3-asks]}
  - {id: never-wins, never: c3 in raft-leaders}
  - {id: successor, eventually: controller-epoch > 1, within: 4500ms, of: crash}
  - {id: none-active, always: metric(ActiveControllerCount) == 0, between: [crash + 500ms, c3-asks + 600ms], optional: true}
variants:
  catches-up-first:
    patch: {steps: {miss: {for: 400ms}}}
    verdicts: {is-behind: violated, never-wins: violated, none-active: violated}
