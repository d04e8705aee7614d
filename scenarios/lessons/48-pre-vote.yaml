lab: v2
name: pre-vote
duration: 11s
lesson:
  chapter: Raft
  title: A controller returns
  teaches: A controller starts a term only after a successful pre-vote, so its return does not depose the leader.
  opening: {at: 800ms, view: quorum}
  predict: >-
    A Raft leader resigns when it sees a higher term. The follower c3 is cut off for six seconds, and its election timer
    expires again and again. Does its return cause an election?
  choices:
    - Yes, because each timeout has raised its term
    - Yes, because the number of voters has changed
    - No, because it is still in the same term
  answer: No, because it is still in the same term
  answer-check: [times-out, same-term, same-leader]
  observations: [times-out, same-term, always-active]
  moments:
    - after: away + 2400ms
      view: quorum
      messages: nodes=c1,c2,c3 apis=RequestVote
      text: c3's timer expires. It asks whether the others would vote for it in term 2, but stays in term 1.
      check: [raft-pre-candidates == c3, view(c3).term == 1]
    - after: away + 5800ms
      view: quorum
      text: Every pre-vote has failed, so c3 has never become a candidate. c1 and c2 continue without it.
      check: [raft-pre-candidates == c3, view(c3).term == 1, raft-leaders == c1]
    - after: away.end
      when: c3 in raft-followers
      view: quorum
      messages: nodes=c1,c3 apis=RequestVote,AppendEntries
      text: The network heals. c1 ignores any late pre-votes. c3 receives a heartbeat of term 1, and follows c1 again.
      check: [view(c3).term == 1, raft-leaders == c1]
  explains: >-
    In the original Raft, each timeout starts a new term, and c3's higher term would depose c1 for nothing. A pre-vote
    prevents that, because a controller in contact with a leader does not grant one. In return, a leader must notice by
    itself that it has lost its majority. It resigns after three seconds, a rule called check-quorum.
  change:
    variant: without-pre-vote
    after: away.end
    when: view(c1).term > 1
    view: quorum
    messages: nodes=c1,c3 apis=RequestVote,AppendEntries
    text: Run the cluster as Kafka 3.9, which has no pre-vote.
    result: Each timeout has raised c3's term. c1 saw that term and resigned, so there is an election although c1 never lost its majority.
    check: [view(c3).term > 1, view(c1).term > 1]
  in-production:
    metric: ActiveControllerCount stays at 1 while a follower is away.
    check: [always-active]
    config: A leader without a majority resigns after 1.5 times controller.quorum.fetch.timeout.ms.
  mistakes:
    - Assuming that a pre-vote uses up the vote of a term. A controller can grant it to several others.
  read: ["Kafka documentation: Operations, KRaft", KIP-996, "Ongaro: Consensus, bridging theory and practice, section 9.6"]
cluster:
  brokers: 1
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: away, at: 1s, isolate: c3, for: 6s}
expect:
  - {id: times-out, sometimes: raft-pre-candidates != none}
  - {id: same-term, always: view(c3).term == 1, between: [away, away.end + 3s]}
  - {id: same-leader, always: raft-leaders == c1, between: [away, away.end + 3s]}
  - {id: always-active, always: metric(ActiveControllerCount) == 1, between: [away, away.end], optional: true}
variants:
  without-pre-vote:
    patch: {cluster: {version: 3.9}}
    verdicts: {times-out: violated, same-term: violated, same-leader: violated}
  leader-is-cut-off:
    patch: {steps: {away: {isolate: c1}}}
    verdicts: {same-term: violated, same-leader: violated, always-active: violated}
