lab: v2
name: lose-an-invoice
duration: 30s
lesson:
  title: Lose an invoice, then keep them all
  teaches: A service that reads and writes loses output in a crash, unless it commits only after its writes are acknowledged.
  terms:
    commits: Saves its position in Kafka. After a crash, it does not read anything before that position again.
  exercise:
    task: >-
      w1 reads each order, and writes an invoice to another topic. It collects invoices for up to 10 s before it sends
      them, and it commits every 5 s. Try to lose an invoice with one crash.
    yours: [steps, duration]
    solution:
      steps:
        - {id: crash, at: 7500ms, kill: w1, for: 1s}
        - {id: careful, at: 11s, reconfigure: {client: w1, commit: after}}
        - {id: crash-again, at: 18500ms, kill: w1, for: 1s}
    wrong:
      clean-stop:
        steps:
          - {id: stop, at: 7500ms, stop: w1, for: 2s}
          - {id: careful, at: 11s, reconfigure: {client: w1, commit: after}}
          - {id: crash, at: 18500ms, kill: w1, for: 1s}
      commits-first:
        steps:
          - {id: crash, at: 7500ms, kill: w1, for: 1s}
          - {id: hasty, at: 11s, reconfigure: {client: w1, commit: before}}
          - {id: crash-again, at: 18500ms, kill: w1, for: 1s}
    mission:
      picture: topic
      controls: [commit, consumers]
      goals:
        - text: w1 has committed an order whose invoice is only in its memory
          when: [uncopied(w1) > 0]
          setbacks:
            - when: [w1 in crashed]
              text: w1 had not committed the orders in its memory, so it reads them again. Crash it after the flag has passed them.
            - when: [w1 in down(clients)]
              text: w1 sent its invoices before it stopped, so none is lost. A crash leaves no time for that.
          hints:
            - when: [broken == none, commits-after(w1) == 1]
              text: w1 commits only the orders whose invoices are stored, so a crash cannot lose one.
              action: commit w1 auto
              blocks: true
            - when: [w1 in down(clients)]
              text: w1 has to run, so that it reads and commits.
              action: start w1
            - when: [broken == none]
              text: Watch the flag. The automatic commit does not wait for the invoices.
        - text: A crash loses that invoice
          when: [copies-lost(w1) > 0, crashes(w1) > 0]
          lasts: 100ms  # a batch that was on its way still arrives
          requires: [uncopied(w1) > 0]
          hints:
            - when: [broken == none]
              text: Kafka has w1's commit, but not its invoices. What would w1 know if it started again now?
              action: restart w1
        - text: w1 commits only after its invoices are stored
          when: [commits-after(w1) == 1, broken == none]
          grows: {copies-stored(w1): 1}
          hints:
            - when: [w1 in down(clients)]
              text: w1 continues from its committed offset, beyond the lost invoices.
              action: start w1
            - when: [broken == none, commits-after(w1) == 0]
              text: The commit came before the write was acknowledged. Which setting reverses that order?
              action: commit w1 after
        - text: w1 crashes again
          grows: {crashes(w1): 1}
          requires: [commits-after(w1) == 1]
          hints:
            - when: [broken == none]
              text: The flag no longer passes an order whose invoice is missing. Put that to the test.
              action: restart w1
        - text: Three more invoices are stored, and that crash lost none
          grows: {copies-stored(w1): 3}
          requires: [commits-after(w1) == 1, copies-lost(w1) == 0]
          hints:
            - when: [w1 in down(clients)]
              text: w1 will read every order that has no invoice yet.
              action: start w1
      why: >-
        send() only puts a record into the producer's memory, and an automatic commit does not wait for it. A service
        that commits after its writes are acknowledged loses nothing in a crash, but may write an invoice twice.
        With the default linger.ms the gap is milliseconds, until the output's leader fails.
cluster:
  brokers: 3
  controllers: 3
  config: {group.initial.rebalance.delay.ms: 0}
  topics:
    orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}
    invoices: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}
clients:
  p1: {produce: orders, rate: 1/s}
  # A static member gets its partition back at once after a crash, instead of after its 45 s session.
  w1:
    consume: orders
    to: invoices
    group: billing
    config: {auto.offset.reset: earliest, group.instance.id: w1, linger.ms: 10000}
