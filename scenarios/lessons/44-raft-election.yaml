lab: v2
name: raft-election
duration: 9s
lesson:
  chapter: Raft
  title: Electing a controller
  teaches: A controller whose timer expires starts a new term, and leads it if a majority votes for it.
  terms:
    Raft leader: The active controller. It leads for one numbered term, and the other controllers follow it.
    election timer: A follower's countdown. Each message from the Raft leader restarts it.
  opening: {at: 1s, view: quorum}
  predict: Controllers replace a broker that fails. Now the active controller c1 itself crashes. Who replaces it?
  choices:
    - c2, because it has the next ID
    - A controller whose timer expires, if the other one votes for it
    - The controller that most brokers choose
  answer: A controller whose timer expires, if the other one votes for it
  answer-check: [waits-for-a-timer, successor]
  observations: [waits-for-a-timer, none-active]
  moments:
    - at: 1900ms
      view: quorum
      messages: nodes=c1,c2,c3 from=1.4s
      text: c1 leads term 1. Twice a second, it sends a heartbeat, which restarts each follower's election timer.
      terms:
        AppendEntries: Raft's message that copies entries of the metadata log. Without entries, it is a heartbeat.
      check: [raft-leaders == c1, view(c1).term == 1]
    - after: crash + 1400ms
      view: quorum
      text: >-
        c1 has crashed, and nothing notifies the others. Their timers run for two seconds, plus a random time. p1 keeps
        writing, because records do not pass through controllers.
      check: [raft-leaders == none, raft-followers.size == 2, rate(acked(p1)) > 1]
    - after: crash
      when: raft-leaders != none
      view: quorum
      messages: nodes=c2,c3 apis=RequestVote
      text: >-
        A timer expires. After a pre-vote, that controller starts a new term, votes for itself and requests the other's
        vote. Two of three votes make it the leader.
      terms:
        pre-vote: A poll that asks whether the others would vote for the sender.
      check: [view(c2).term > 1, view(c2).term == view(c3).term]
  explains: >-
    A controller that requests votes is a candidate. Each controller votes once in a term, so only one candidate can get
    a majority. Terms number the controllers' elections, and leader epochs those of one partition. Kafka's tools call
    both an epoch. Fencepost's leader sends AppendEntries, as in the Raft paper. In Kafka's variant, KRaft, followers
    Fetch the log, RequestVote is called Vote, and the winner sends BeginQuorumEpoch.
  change:
    variant: split-vote
    after: crash
    when: raft-leaders != none
    view: quorum
    messages: nodes=c2,c3 apis=RequestVote from=3.05s
    text: Let both timers expire at the same moment.
    result: Each votes for itself, so term 2 has no leader. After a random wait, one wins a later term.
    check: [view(c2).term > 2]
  in-production:
    metric: The sum of ActiveControllerCount is 0 until the election ends.
    check: [none-active]
    config: >-
      controller.quorum.fetch.timeout.ms sets the timer. KRaft randomizes only retries
      (controller.quorum.election.timeout.ms).
  commands:
    - fencepost up --name lesson --detach --rm
    - fencepost break kill active-controller --name lesson
    - fencepost top --controllers --once --name lesson
    - fencepost down --name lesson
  mistakes:
    - Assuming that every term has a leader. A split vote leaves a term without one.
    - Assuming that brokers vote for a partition's leader. The active controller appoints it.
  read: ["Kafka documentation: Operations, KRaft", "Ongaro and Ousterhout: the Raft paper, section 5.2"]
  questions:
    - ask: What happens when the active controller fails?
      subject: Controllers
      answer: >-
        With KRaft, the others notice within a few seconds, and elect one of themselves by a majority of votes.
        Partition leaders keep accepting writes meanwhile.
      also:
        - How is the controller elected?
        - Who becomes the new controller when it goes down?
        - Does a controller failover affect clients?
        - Does the cluster keep running when one controller dies?
        - What do standby controllers do?
      view: quorum
      evidence:
        - {at: 8900ms, check: [active-controller != c1, view(c2).term == view(c3).term], verdicts: {successor: holds}}
        - {after: crash + 1400ms, check: [raft-leaders == none, acked(p1) == sent(p1), rate(acked(p1)) > 0]}
cluster:
  brokers: 1
  controllers: 3
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s, acks: all}
steps:
  - {id: crash, at: 2s, kill: c1}
expect:
  - {id: waits-for-a-timer, always: raft-candidates == none, between: [crash, crash + 1400ms]}
  - {id: successor, eventually: controller-epoch > 1, within: 6900ms, of: crash}
  - {id: none-active, always: metric(ActiveControllerCount) == 0, between: [crash + 500ms, crash + 900ms], optional: true}
variants:
  split-vote:
    patch:
      steps:
        # Real processes cannot time out within the same microsecond.
        distance: {at: 2900ms, slow: c2 -> c3, direction: both, latency: 20ms, for: 600ms}
        tie: {at: 3s, expire-timer: [c2, c3]}
        split: {after: tie, when: raft-candidates.size == 2, timeout: 1s, note: Both are candidates}
    verdicts: {waits-for-a-timer: violated}
