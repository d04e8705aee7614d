lab: v2
name: log-repair
duration: 10s
lesson:
  chapter: Raft
  title: Repairing a log
  teaches: A new Raft leader makes every log match its own, and overwrites entries that conflict with it.
  opening: {at: 800ms, view: quorum}
  predict: >-
    c1 appends an entry that reaches no other controller, and is then cut off. c2 and c3 elect a new leader. What
    happens to the entry when the network heals?
  choices:
    - The new leader merges it into its own log
    - c1 replaces it with the new leader's entry
    - c1 leads again, and commits it
  answer: c1 replaces it with the new leader's entry
  answer-check: [not-committed, overwritten]
  observations: [not-committed, overwritten]
  moments:
    - after: split + 100ms
      view: quorum
      messages: nodes=c1,c2,c3 from=1.1s to=1.25s
      text: c1 still believes that it leads. Only it has the entry, so the operator gets no response.
      check: [raft-leaders == c1, view(c1).copies == 1, view(c1).uncommitted == 1]
    - after: split
      when: controller-epoch > 1
      view: quorum
      messages: nodes=c2,c3 apis=AppendEntries
      text: The new leader begins its term with an entry of its own. Two conflicting entries now have the same index.
      check: [view(c1).last-index == view(c2).last-index, view(c1).last-term < view(c2).last-term]
    - after: split.end
      when: overwritten-entries > 0
      view: quorum
      messages: nodes=c1 apis=AppendEntries from=-10ms
      text: >-
        The network heals. AppendEntries names the entry before the new ones. c1 has that entry, so the logs agree up to
        there. It overwrites the rest.
      check: [c1 in raft-followers, view(c1).last-term > 1]
  explains: >-
    If two logs have an entry with the same index and term, they agree on everything before it. A follower rejects
    AppendEntries until the leader has gone back to such an entry. Nothing acknowledged is lost, because c1 never
    committed its entry. A request that timed out may or may not have taken effect, and a retry becomes a new entry.
  change:
    variant: reaches-a-majority
    after: split
    when: controller-epoch > 1
    view: quorum
    messages: nodes=c1,c2,c3 from=1.1s to=1.25s
    text: Let the entry arrive, and lose only the responses.
    result: c1 could not commit the entry, but the new leader has it, and commits it together with its own.
    check: [view(c1).uncommitted == 1, view(c1).copies >= 2]
  in-production:
    metric: The sum of ActiveControllerCount returns to 1 while the network is still split.
    check: [one-active]
    config: After an admin request times out, describe the topic or config to see whether it has changed.
  mistakes:
    - Assuming that an uncommitted entry is always discarded. It can survive if the next leader has it.
  read: ["Kafka documentation: Operations, KRaft", "Ongaro and Ousterhout: the Raft paper, section 5.3"]
cluster:
  brokers: 1
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: loss, at: 1050ms, drop: c1 -> controllers, direction: both, apis: [AppendEntries], for: 400ms}
  - {id: change, at: 1100ms, config: {topic: orders, set: {retention.ms: 86400000}}, optional: true}
  - {id: split, at: 1400ms, partition: {cut: [c1], main: [c2, c3]}, for: 5s}
  # A retry of the change would look as if the entry had survived.
  - {id: no-retry, at: 1400ms, drop: "b1 -> c2, c3", optional: true}
  # Otherwise, many copies of the same request arrive when the split ends.
  - {id: backlog, at: 1400ms, drop: controllers -> c1, apis: [AppendEntries], for: 5800ms}
expect:
  - {id: not-committed, always: view(c1).uncommitted == 1, between: [split, split + 4s]}
  - {id: overwritten, eventually: overwritten-entries > 0, within: 3s, of: split.end}
  - {id: one-active, always: metric(ActiveControllerCount) == 1, between: [split + 4400ms, split.end], optional: true}
variants:
  reaches-a-majority:
    patch: {steps: {loss: {apis: [AppendEntriesReply]}}}
    verdicts: {overwritten: violated}
