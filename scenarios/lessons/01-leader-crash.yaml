lab: v2
name: leader-crash
duration: 33s
lesson:
  chapter: Replication
  title: A leader crashes
  teaches: A partition survives the crash of its leader, but is unavailable until the controller detects the failure.
  terms:
    ISR: The in-sync replicas, meaning the leader and the followers that keep up with it.
    acks: >-
      The producer setting for who must have a record before it is acknowledged. acks=all means the whole ISR, acks=1
      only the leader.
  details: [controllers, isr]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: The leader of orders-0 is killed while a producer writes with acks=all. What does the producer notice?
  choices:
    - Nothing, because another replica takes over within milliseconds
    - A short pause, and the last acknowledged records are lost
    - A pause of about nine seconds, but no acknowledged record is lost
  answer: A pause of about nine seconds, but no acknowledged record is lost
  answer-check: [long-pause, failover, durable]
  observations: [silence, long-pause, next-epoch, isr-shrinks, broker-fenced, under-replicated]
  moments:
    - at: 4s
      view: partition
      details: [min-isr]
      focus: orders-0
      point: leader
      text: >-
        All three replicas are in the ISR, one more than min.insync.replicas requires. Records are being acknowledged.
      terms:
        min.insync.replicas: The smallest ISR with which the leader accepts acks=all.
      check: [isr(orders-0).size == 3, rate(acked(p1)) > 8]
    - after: crash + 4s
      view: partition
      focus: orders-0
      point: p1
      text: The leader is dead and nothing is acknowledged. The controller is still waiting for its next heartbeat.
      terms:
        heartbeat: A periodic request that shows that a process is alive.
      check: [leader(orders-0) == none, rate(acked(p1)) == 0, metric(FencedBrokerCount) == 0]
    - after: elected + 2s
      decides: true
      view: partition
      details: [epochs]
      focus: orders-0
      point: leader
      text: >-
        Nine seconds after the broker's last heartbeat, the controller has fenced it and elected a follower. Writes
        continue in leader epoch 1, with an ISR of two.
      terms:
        fence: To exclude a broker or client that is presumed dead or was replaced.
        leader epoch: A counter that increases with each new leader, so that an outdated one can be recognized.
      check: [leader-epoch(orders-0) == 1, isr(orders-0).size == 2, rate(acked(p1)) > 0]
    - after: rejoined + 1s
      view: partition
      focus: orders-0
      text: >-
        The old leader has restarted as a follower, caught up, and rejoined the ISR. No acknowledged record is missing.
      check: [$victim in isr(orders-0), leader(orders-0) != $victim, durable]
  explains: >-
    With acks=all, every replica in the ISR has each acknowledged record, so any of them can take over. But a crash is
    not detected instantly: the controller waits broker.session.timeout.ms for a heartbeat before it fences the broker
    and elects a new leader.
  change:
    variant: stop-in-good-order
    after: crash + 4s
    view: partition
    focus: orders-0
    point: leader
    text: Shut the broker down gracefully instead of killing it.
    result: After a graceful shutdown, a follower takes over at once, and the long pause disappears.
    check: [leader(orders-0) != $victim, rate(acked(p1)) > 8]
  in-production:
    metric: >-
      FencedBrokerCount and UnderReplicatedPartitions rise after the timeout. OfflinePartitionsCount stays at 0, because
      fencing and election are one step.
    check: [broker-fenced, under-replicated, never-reported-offline]
    config: >-
      broker.session.timeout.ms (9 s) accounts for most of the pause. A shorter one risks fencing healthy brokers when the
      active controller falls silent.
  mistakes:
    - Blaming the election for the pause. The election takes milliseconds; detecting the failure takes seconds.
  read: [KIP-631, "Kafka documentation: Design, Replication"]
  questions:
    - ask: What happens when a partition's leader crashes?
      subject: Leaders
      answer: >-
        The partition pauses until the controller elects an in-sync follower. Producers and consumers then switch to it
        by themselves, and no record that was acknowledged under acks=all is lost.
      also:
        - What happens when a broker goes down?
        - Is failover automatic?
        - How do clients behave when one broker of the cluster fails?
        - What triggers a leader election?
        - Are messages lost if a broker dies?
      view: partition
      focus: orders-0
      evidence:
        - {at: 19s, check: [leader(orders-0) != $victim, rate(acked(p1)) > 0, rate(consumed(r1)) > 0], verdicts: {long-pause: holds, durable: holds}}
    - ask: How long does a failover take?
      subject: Leaders
      answer: >-
        About nine seconds after a crash: with KRaft, the controller waits broker.session.timeout.ms from the broker's
        last heartbeat. A shorter session risks fencing healthy brokers. A graceful shutdown hands over without that wait.
      also:
        - How does the controller detect that a broker is dead?
        - How much time does a leader election take?
        - Why is a partition unavailable for several seconds after a kill?
        - How does a controlled shutdown differ from a crash?
        - Can I make failover faster?
        - How does the cluster know that a broker is alive?
      view: partition
      focus: orders-0
      evidence:
        - {at: 10s, check: [leader(orders-0) == none, metric(FencedBrokerCount) == 0], verdicts: {long-pause: holds}}
        - {after: crash + 10500ms, check: [leader(orders-0) != $victim, metric(FencedBrokerCount) == 1]}
        - {variant: stop-in-good-order, after: crash + 1s, check: [leader(orders-0) != $victim]}
    - ask: How does a producer find the leader?
      subject: Clients
      answer: >-
        It asks any broker for metadata, which names each partition's leader, and then sends directly to that leader.
        When the leader fails, it asks again.
      also:
        - How does a client know which broker to send to?
        - How do producers and consumers learn that the leader has changed?
        - When does a client refresh its metadata?
        - Who tells the producer about the new leader?
        - Do I need a load balancer to route requests?
      view: partition
      focus: orders-0
      evidence:
        - {variant: metadata-is-late, at: 23s, check: [leader(orders-0) != $victim, rate(acked(p1)) > 0]}
        - {variant: metadata-is-late, at: 18s, check: [leader(orders-0) != $victim, rate(acked(p1)) == 0]}
        - {at: 18s, check: [rate(acked(p1)) > 0]}
    - ask: Do records stay in order after a failover?
      subject: Leaders
      answer: >-
        Followers copy a partition in the leader's order, so the new leader has the same order. An idempotent producer
        also keeps its retries in order.
      also:
        - Is ordering preserved when the leader changes?
        - Can a broker failure reorder messages?
        - Do all replicas have the same order?
      view: partition
      focus: orders-0
      evidence:
        - {variant: empty-disk, at: 19s, check: [leader(orders-0) != $victim, rate(acked(p1)) > 0], verdicts: {in-order: holds, same-log: holds}}
    - ask: Does a consumer get a record once from each replica?
      subject: Clients
      answer: >-
        A consumer reads from one replica at a time, so more replicas cause no duplicates. After a failover, it
        continues at the same offset on the new leader.
      also:
        - Does replication cause duplicate messages?
        - Will I receive the same message several times?
        - Does a consumer continue where it left off after a failover?
      view: partition
      focus: orders-0
      evidence:
        - {at: 4s, check: [isr(orders-0).size == 3, consumed(r1) == hw(orders-0), consumed(r1) > 0]}
        - {at: 22s, check: [leader(orders-0) != $victim, consumed(r1) == hw(orders-0), rate(consumed(r1)) > 0]}
    - ask: How does a replica get back into the ISR?
      subject: The ISR
      answer: >-
        By itself: it fetches what it lacks from the leader, and rejoins once it has caught up. A broker that returns
        with the same ID and an empty disk copies the whole log.
      also:
        - What happens when a failed broker comes back online?
        - How does an out-of-sync follower catch up?
        - Does a restarted broker recover the messages that it missed?
        - What if a broker loses its disk?
        - How do I replace a dead broker?
        - When does the ISR expand?
      view: partition
      focus: orders-0
      evidence:
        - {variant: empty-disk, at: 32s, check: [b1 in isr(orders-0), view(b1).leo(orders-0) >= hw(orders-0)], verdicts: {same-log: holds}}
        - {verdicts: {isr-shrinks: holds, isr-heals: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: crash, at: 5s, kill: leader(orders-0), as: victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim, timeout: 15s, note: A replica from the ISR is the new leader}
  - {id: back, after: crash + 20s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 15s, note: The old leader is back in the ISR}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: silence, sometimes: leader(orders-0) == none}
  - {id: failover, eventually: leader(orders-0) != $victim, within: 12s, of: crash}
  - {id: next-epoch, sometimes: leader-epoch(orders-0) == 1}
  - {id: isr-shrinks, sometimes: isr(orders-0).size == 2}
  - {id: isr-heals, eventually: isr(orders-0).size == 3, within: 15s, of: back}
  - {id: broker-fenced, sometimes: metric(FencedBrokerCount) == 1, optional: true}
  - {id: under-replicated, sometimes: metric(UnderReplicatedPartitions) > 0, optional: true}
  - {id: never-reported-offline, always: metric(OfflinePartitionsCount) == 0, optional: true}
  - {id: long-pause, always: rate(acked(p1)) == 0, between: [crash + 100ms, crash + 6s]}
variants:
  stop-in-good-order:
    patch: {steps: {crash: {kill: null, stop: leader(orders-0)}}}
    verdicts: {silence: violated, long-pause: violated}
  metadata-is-late:
    patch: {steps: {no-metadata: {at: 4s, hold: p1 -> brokers, apis: [Metadata], for: 15s}}}
  empty-disk:
    patch:
      cluster: {topics: {orders: {replicas: [[b1, b2, b3]]}}}
      steps: {crash: {kill: null, wipe: leader(orders-0)}}
      expect: {same-log: {finally: replicas-identical-below-high-watermark}, in-order: {finally: per-partition-order}}
