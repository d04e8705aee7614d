lab: v2
name: figure-8
duration: 20s
lesson:
  chapter: Raft
  title: On a majority, but not committed
  teaches: A Raft leader commits entries of earlier terms only by committing an entry of its own term.
  opening: {at: 800ms, view: quorum}
  predict: >-
    Five controllers lose many messages. In term 1, c1 copies an entry to c2 only. Elected again in term 3, it copies
    that entry to c3, so three of five store it. Can the entry still be lost?
  choices:
    - Yes, a later leader can overwrite it
    - No, an entry on a majority is committed
    - Only if one of the three loses its disk
  answer: Yes, a later leader can overwrite it
  answer-check: [on-a-majority, overwritten]
  observations: [on-a-majority, overwritten, none-active]
  moments:
    - after: c5-leads + 200ms
      view: quorum
      text: >-
        c1 has crashed after copying the entry to c2. c3 and c4 have elected c5, whose entry of term 2 has the same
        index. That one reaches no other controller.
      check: [raft-leaders == c5, view(c2).copies == 2, view(c5).copies == 1, view(c5).last-index == view(c2).last-index]
    - after: copied + 100ms
      view: quorum
      messages: nodes=c1,c3 apis=AppendEntries
      text: >-
        c5 has crashed, and c1 leads term 3. Its old entry is now on a majority. Its entry of term 3 is not, so neither
        is committed. (A restart resets a commit index to 0.)
      check: [raft-leaders == c1, view(c2).copies == 3, view(c1).copies == 2, leader(invoices-0) == none]
    - after: c1-fails
      when: raft-leaders == c5
      view: quorum
      messages: nodes=c2,c5 apis=RequestVote from=-3ms
      text: c1 crashes, and c5 returns. Its log ends in term 2, later than those of c2 and c4, so they vote for it.
      check: [view(c2).last-term == 1, view(c4).last-term == 1]
    - after: c1-fails
      when: overwritten-entries == 3
      view: quorum
      messages: nodes=c2,c5 apis=AppendEntries
      text: >-
        c5 goes back to the last common entry, and overwrites the one that a majority had stored. A retry later writes
        it again.
      check: [raft-leaders == c5, view(c2).last-term == view(c5).term]
  explains: >-
    Voters compare the terms of their last entries, so copies of an old entry do not stop a rival with a later one. A
    leader therefore counts copies only for entries of its own term. Once such an entry is on a majority, no rival
    without it can win, and all entries before it are committed too. This is why each leader begins its term with an
    entry that changes nothing.
  change:
    variant: own-term-follows
    after: c5-asks + 2ms
    view: quorum
    messages: nodes=c5,c2,c3 apis=RequestVote from=-55ms
    text: Let c1's entry of term 3 reach c2 as well.
    result: An entry of term 3 is on a majority, which commits both entries. c2 and c3 now reject c5.
    check: [leader(invoices-0) != none, view(c2).last-term == 3, view(c5).last-term == 2, c5 in raft-pre-candidates]
  in-production:
    metric: ActiveControllerCount stays at 0 until a new leader has committed its first entry.
    check: [none-active]
    config: Nothing. KRaft has the same rule, and no config turns it off.
  assignment: raft-commit
  mistakes:
    - Defining committed as stored on a majority, whatever the entry's term.
  read: ["Kafka documentation: Operations, KRaft", "Ongaro and Ousterhout: the Raft paper, section 5.4.2 and figure 8"]
cluster:
  brokers: 1
  controllers: 5
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  # Only c1 and c5 can be elected.
  - {id: mute, at: 900ms, drop: "c2, c3, c4 -> controllers", apis: [RequestVote]}
  - {id: only-c2, at: 900ms, drop: "c1, c5 -> c3, c4, c5", apis: [AppendEntries]}
  - {id: create, at: 1s, create-topic: {topic: invoices, partitions: 1, replication-factor: 1}, optional: true}
  - {id: c1-crashes, at: 1500ms, kill: c1}
  - {id: alone, at: 1500ms, drop: "c5 -> c1, c2", apis: [AppendEntries]}
  - {id: c5-leads, after: c1-crashes, when: raft-leaders == c5, timeout: 6s}
  - {id: c5-crashes, after: c5-leads + 500ms, kill: c5}
  - {id: heal-c3, after: c5-crashes + 100ms, heal: only-c2}
  - {id: heal-c5, after: c5-crashes + 100ms, heal: alone}
  - {id: only-c3, after: c5-crashes + 100ms, drop: "c1 -> c2, c4, c5", apis: [AppendEntries]}
  - {id: c1-returns, after: c5-crashes + 200ms, start: c1}
  - {id: copied, after: c1-returns, when: view(c3).last-term == 3, timeout: 9s}
  - {id: c1-fails, after: copied + 500ms, kill: c1}
  - {id: c5-returns, after: c1-fails + 100ms, start: c5}
expect:
  - {id: on-a-majority, always: view(c2).copies == 3, between: [copied + 100ms, c1-fails]}
  - {id: overwritten, eventually: overwritten-entries >= 3, within: 7500ms, of: c1-fails}
  - {id: none-active, always: metric(ActiveControllerCount) == 0, between: [c5-leads, c5-crashes], optional: true}
variants:
  own-term-follows:
    patch: {steps: {only-c3: {drop: "c1 -> c4, c5"}, c5-asks: {id: c5-asks, after: c1-fails + 6s, expire-timer: c5}}}
    verdicts: {overwritten: violated}
