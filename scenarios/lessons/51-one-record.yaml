lab: v2
name: one-record
duration: 6s
only: [sim] # the steps are a few milliseconds apart
lesson:
  chapter: Replication
  title: One record, step by step
  teaches: Followers fetch a record from the leader, and their next fetches confirm it. acks=all waits for that.
  terms:
    leader: The replica that takes all writes and, by default, serves all reads.
    follower: A replica that copies the leader's log.
  details: []
  opening: {at: 1750ms, view: partition, focus: orders-0} # no fetch is on its way, which would show the answer
  predict: >-
    Three brokers each hold a copy of orders-0, called a replica. p1 sends one record to the leader, b1. How do the
    followers get it?
  choices:
    - p1 sends it to each of them too
    - b1 sends it to them without being asked
    - They request it from b1
  answer: They request it from b1
  answer-check: [replicated]
  observations: [replicated, b1-acknowledges, waits-for-followers]
  moments:
    - after: appended
      view: partition
      focus: orders-0
      point: b1
      messages: nodes=p1,b1 apis=Produce
      text: The leader appends the record to its own replica, at offset 0.
      terms:
        replica: A copy of a partition on one broker.
      check: [leo(orders-0) == 1, view(b2).leo(orders-0) == 0, view(b3).leo(orders-0) == 0, acked(p1) == 0]
    - after: fetched
      decides: true
      view: partition
      focus: orders-0
      point: b2
      messages: nodes=b1,b2,b3 apis=Fetch from=-300ms
      text: Each follower fetches the record, but the leader does not know yet that it has arrived.
      terms:
        fetch: A request for the records from an offset on. Followers send one after another.
      check: [view(b2).leo(orders-0) == 1, view(b3).leo(orders-0) == 1, hw(orders-0) == 0, acked(p1) == 0]
    - after: confirmed
      view: partition
      focus: orders-0
      point: b1
      details: [follower-progress]
      messages: nodes=b1,b2,b3 apis=Fetch from=-100ms
      text: Their next fetches ask for offset 1, which tells the leader that they have the record; b3's is still on its way.
      check: [hw(orders-0) == 0, acked(p1) == 0, consumed(r1) == 0]
    - after: committed + 5ms
      view: partition
      focus: orders-0
      point: high-watermark
      details: [high-watermark]
      messages: nodes=p1,r1,b1,b3 apis=Produce,Fetch
      text: With b3's fetch, the high watermark moves, so p1 (acks=all) gets its acknowledgement and r1 may read.
      terms:
        high watermark: The offset below which the leader knows that every in-sync replica has the records.
        acks: The producer setting for which replicas must have a record before it is acknowledged.
      check: [hw(orders-0) == 1, acked(p1) == 1, consumed(r1) == 1]
  explains: >-
    Followers fetch from the leader, as consumers do. They send no separate confirmation: the offset of the next fetch
    shows what they have. p1 uses acks=all, the default, so the leader waited for every in-sync follower: each one that
    keeps up. With acks=1, it would acknowledge right after its own append.
  branches:
    text: Now crash the leader. After which step, and with which acks?
    choices:
      - &lost b1 acknowledges it, but it is lost
      - &kept b1 acknowledges it, and it survives
      - &resent p1 sends it again, and it is stored once
      - p1 sends it again, and it is stored twice
    variants:
      appended-acks-1:
        group: &appended The leader has appended it
        label: acks=1
        predict: p1 uses acks=1. b1 appends the record, and crashes before a follower fetches it. What happens to it?
        answer: *lost
        answer-check: &outcome [b1-acknowledges, durable, once]
        moments:
          - after: crash + 1s
            view: partition
            focus: orders-0
            point: b1
            messages: nodes=p1,b1 apis=Produce
            text: b1 has acknowledged the record, and crashed with the only copy.
            check: [acked(p1) == 1, view(b2).leo(orders-0) == 0, view(b3).leo(orders-0) == 0]
          - after: elected
            view: partition
            focus: orders-0
            point: leader
            details: [controllers]
            text: The controller notices that b1 is gone, and elects b2, whose log is empty.
            terms: &controller
              controller: A server that monitors the brokers and elects leaders.
            check: [leader(orders-0) == b2, leo(orders-0) == 0]
          - after: elected + 4s
            view: partition
            focus: orders-0
            point: p1
            text: p1 has no reason to send the record again, so r1 never gets it.
            check: [leo(orders-0) == 0, consumed(r1) == 0]
        explains: >-
          With acks=1, an acknowledgement promises only one copy. The new leader's log now decides what the partition
          holds. If b1 returns, it deletes the record to match that log.
      appended-acks-all:
        group: *appended
        label: acks=all
        predict: p1 uses acks=all. b1 appends the record, and crashes before a follower fetches it. What happens to it?
        answer: *resent
        answer-check: *outcome
        moments:
          - after: crash + 1s
            view: partition
            focus: orders-0
            point: p1
            text: b1 has crashed with the only copy, but p1 keeps the record until it is acknowledged.
            check: [acked(p1) == 0, view(b2).leo(orders-0) == 0, view(b3).leo(orders-0) == 0]
          - after: elected
            view: partition
            focus: orders-0
            point: leader
            details: [controllers]
            text: The controller notices that b1 is gone, and elects b2, whose log is empty.
            terms: *controller
            check: [leader(orders-0) == b2, leo(orders-0) == 0]
          - after: elected + 4s
            view: partition
            focus: orders-0
            point: p1
            messages: nodes=p1,b2 apis=Produce
            text: p1 sends the record to b2, which acknowledges it once b3 has it too.
            check: [acked(p1) == 1, leo(orders-0) == 1, view(b3).leo(orders-0) == 1, consumed(r1) == 1]
        explains: >-
          acks=all does not save the leader's copy. It delays the acknowledgement, so the producer still has the record
          and can send it again. The crash costs time, but no record.
      fetched-acks-1:
        group: &fetched The followers have fetched it
        label: acks=1
        predict: p1 uses acks=1. Both followers fetch the record, and b1 crashes before it learns that. What happens to it?
        answer: *kept
        answer-check: *outcome
        moments: &survives-unconfirmed
          - after: crash + 1s
            view: partition
            focus: orders-0
            point: r1
            messages: nodes=p1,b1 apis=Produce
            text: b1 acknowledged the record at once, but crashed before r1 was allowed to read it.
            check: [acked(p1) == 1, consumed(r1) == 0]
          - &elected-with-record
            after: elected
            view: partition
            focus: orders-0
            point: leader
            details: [controllers]
            text: The controller notices that b1 is gone, and elects b2, which has the record.
            terms: *controller
            check: [leader(orders-0) == b2, leo(orders-0) == 1]
          - after: elected + 4s
            view: partition
            focus: orders-0
            point: high-watermark
            text: b3's fetch confirms the record to b2, so the high watermark moves and r1 reads it.
            check: [hw(orders-0) == 1, consumed(r1) == 1]
        explains: &lucky >-
          A new leader keeps its whole log, even above the high watermark. So the record survives, but only because b2
          fetched it in time. With acks=1, the producer cannot tell this case from a loss.
      fetched-acks-all:
        group: *fetched
        label: acks=all
        predict: p1 uses acks=all. Both followers fetch the record, and b1 crashes before it learns that. What happens to it?
        answer: *resent
        answer-check: *outcome
        moments: &retry-is-recognized
          - after: crash + 1s
            view: partition
            focus: orders-0
            point: p1
            text: Both followers have the record, but b1 crashed before it could acknowledge it.
            check: [acked(p1) == 0, view(b2).leo(orders-0) == 1, view(b3).leo(orders-0) == 1, consumed(r1) == 0]
          - *elected-with-record
          - after: elected + 4s
            view: partition
            focus: orders-0
            point: p1
            messages: nodes=p1,b2 apis=Produce
            text: p1 sends the record again, and b2 acknowledges the copy that it already has.
            check: [acked(p1) == 1, leo(orders-0) == 1, consumed(r1) == 1]
        explains: >-
          Without an acknowledgement, p1 cannot know whether the record was stored, so it retries. Kafka's Java producer
          numbers its batches by default, and b2 recognizes the number. Lesson 4.4 shows what happens without that.
      confirmed-acks-1:
        group: &confirmed One follower has confirmed it
        label: acks=1
        predict: >-
          p1 uses acks=1. Both followers have the record. b1 gets b2's next fetch, and crashes before b3's arrives. What
          happens to the record?
        answer: *kept
        answer-check: *outcome
        moments: *survives-unconfirmed
        explains: *lucky
      confirmed-acks-all:
        group: *confirmed
        label: acks=all
        predict: >-
          p1 uses acks=all. Both followers have the record. b1 gets b2's next fetch, and crashes before b3's arrives.
          What happens to the record?
        answer: *resent
        answer-check: *outcome
        moments: *retry-is-recognized
        explains: >-
          Two of three replicas are not enough: acks=all waits for every replica that is in sync. So p1 retries. Kafka's
          Java producer numbers its batches by default, and b2 recognizes the number.
      committed-acks-1:
        group: &committed The high watermark has moved
        label: acks=1
        predict: p1 uses acks=1. The high watermark moves, b1 sends its responses, and then it crashes. What happens to the record?
        answer: *kept
        answer-check: *outcome
        moments: &survives-committed
          - after: crash + 1s
            view: partition
            focus: orders-0
            point: b1
            messages: nodes=p1,b1 apis=Produce
            text: Before b1 crashed, p1 got its acknowledgement and r1 read the record.
            check: [acked(p1) == 1, consumed(r1) == 1]
          - *elected-with-record
          - after: elected + 4s
            view: partition
            focus: orders-0
            point: high-watermark
            text: A new leader starts from the last high watermark that it heard of, and b3's next fetch brings it up to date.
            check: [hw(orders-0) == 1, consumed(r1) == 1]
        explains: &safe >-
          A record below the high watermark is on every in-sync replica, and the controller elects one of those. From
          this step on, the record survives the leader's crash with either setting. Only acks=all tells the producer that
          this step was reached.
      committed-acks-all:
        group: *committed
        label: acks=all
        predict: p1 uses acks=all. The high watermark moves, b1 sends its responses, and then it crashes. What happens to the record?
        answer: *kept
        answer-check: *outcome
        moments: *survives-committed
        explains: *safe
  in-production:
    metric: RemoteTimeMs for Produce requests is the time spent waiting for followers.
    check: [waits-for-followers]
    config: >-
      acks=all. By default, a fetch waits at the leader for new records (replica.fetch.wait.max.ms), and nearby brokers
      take all four steps within milliseconds.
  mistakes:
    - Assuming that the leader pushes records, or that followers send acknowledgements.
    - Assuming that a record without an acknowledgement was not stored.
  read: ["Kafka documentation: Design, Replication"]
  questions:
    - ask: When is a record committed?
      subject: Acknowledgements
      answer: >-
        When the leader knows that every in-sync replica has it, which it learns from each follower's next fetch. The
        ISR must also have at least min.insync.replicas members. The high watermark then moves past the record, and
        acks=all is acknowledged.
      also:
        - How does the leader know that a follower has received a message?
        - When does the high watermark advance?
        - Do followers send an acknowledgement to the leader?
        - When is a write considered successful?
        - How do I know that my message was replicated?
      view: partition
      focus: orders-0
      evidence:
        - {at: 5s, check: [hw(orders-0) == 1, acked(p1) == 1]}
        - {after: confirmed, check: [view(b2).leo(orders-0) == 1, view(b3).leo(orders-0) == 1, hw(orders-0) == 0, acked(p1) == 0]}
        - {after: committed + 5ms, check: [acked(p1) == 1]}
    - ask: What happens to a send that is in flight when the leader crashes?
      subject: Clients
      answer: >-
        The producer keeps each unacknowledged record, and retries it with the new leader until delivery.timeout.ms has
        passed. If that leader already has the record, idempotence prevents a second copy.
      also:
        - Does the producer retry automatically when a broker goes down?
        - Must my application resend messages after a failover?
        - What if the leader dies after replicating but before acknowledging?
        - What happens to messages sent during a leader election?
        - Does a new leader keep uncommitted messages?
      view: partition
      focus: orders-0
      evidence:
        - {variant: appended-acks-all, at: 16900ms, check: [leader(orders-0) == b2, acked(p1) == 1, leo(orders-0) == 1]}
        - {variant: appended-acks-all, after: elected, check: [acked(p1) == 0, leo(orders-0) == 0]}
        - {variant: fetched-acks-all, after: elected, check: [acked(p1) == 0, leo(orders-0) == 1]}
        - {variant: fetched-acks-all, after: elected + 4s, check: [acked(p1) == 1, leo(orders-0) == 1]}
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  # A waiting fetch would take the record at the instant of its append, which leaves no time to crash in between.
  config: {replica.fetch.wait.max.ms: 1}
  network: {rack-latency: 200ms, links: [{between: [a, c], latency: 202ms}]}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  p1: {produce: orders, count: 1, values: [tea], starts: 2050ms, acks: all}
  r1: {consume: orders}
steps:
  - {id: appended, when: leo(orders-0) == 1, note: The leader has appended the record}
  - {id: fetched, after: appended, when: lag(orders-0) == 0, note: The followers have fetched it}
  - {id: confirmed, after: fetched + 195ms, note: One follower has confirmed it}
  - {id: committed, after: confirmed, when: hw(orders-0) == 1, note: The high watermark has moved}
expect:
  - {id: replicated, sometimes: view(b3).leo(orders-0) == 1}
  - {id: b1-acknowledges, sometimes: acked(p1) == 1, between: [appended, appended + 1500ms]}
  - {id: durable, finally: no-lost-acks}
  - {id: once, finally: no-duplicates, optional: true}
  - {id: waits-for-followers, sometimes: "metric(RemoteTimeMs, Produce, p99) > 400ms"}
variants:
  appended-acks-1:
    patch:
      duration: 17s
      clients: {p1: {acks: 1}}
      steps: &crash-when-appended
        fetched: null
        confirmed: null
        committed: null
        crash: {after: appended + 2ms, kill: b1}
        elected: &elected {after: crash, when: leader(orders-0) == b2, note: b2 is the new leader}
    verdicts: {waits-for-followers: any, durable: violated, replicated: violated}
  appended-acks-all:
    patch: {duration: 17s, steps: *crash-when-appended}
    verdicts: {waits-for-followers: any, b1-acknowledges: violated}
  fetched-acks-1:
    patch:
      duration: 17s
      clients: {p1: {acks: 1}}
      steps: &crash-when-fetched
        confirmed: null
        committed: null
        crash: {after: fetched + 2ms, kill: b1}
        elected: *elected
    verdicts: {waits-for-followers: any}
  fetched-acks-all:
    patch: {duration: 17s, steps: *crash-when-fetched}
    verdicts: {waits-for-followers: any, b1-acknowledges: violated}
  confirmed-acks-1:
    patch:
      duration: 17s
      clients: {p1: {acks: 1}}
      steps: &crash-when-confirmed
        committed: null
        crash: {after: confirmed + 2ms, kill: b1}
        elected: *elected
    verdicts: {waits-for-followers: any}
  confirmed-acks-all:
    patch: {duration: 17s, steps: *crash-when-confirmed}
    verdicts: {waits-for-followers: any, b1-acknowledges: violated}
  committed-acks-1:
    patch:
      duration: 17s
      clients: {p1: {acks: 1}}
      steps: &crash-when-committed
        crash: {after: committed + 2ms, kill: b1}
        elected: *elected
    verdicts: {waits-for-followers: any}
  committed-acks-all:
    patch: {duration: 17s, steps: *crash-when-committed}
    verdicts: {waits-for-followers: any}
