lab: v2
name: charge-twice
duration: 20s
lesson:
  title: Make billing charge an order twice
  teaches: After a crash, a consumer repeats what it had processed but not committed.
  terms:
    committed offset: The position that a consumer has saved in Kafka. An offset is a record's number in its partition.
  exercise:
    task: >-
      A consumer saves its position from time to time. That is its committed offset, where it continues after a crash.
      Try crashing w1.
    yours: [steps, duration]
    solution: {steps: [{id: crash, at: 8500ms, kill: w1, for: 1s}]}
    wrong:
      clean-stop: {steps: [{id: stop, at: 8500ms, stop: w1, for: 2s}]}
    mission:
      picture: topic
      controls: [commit, consumers]
      goals:
        - text: w1 has processed an order
          when: [consumed(w1) > 0]
        - text: That order is not committed yet
          when: [uncommitted(billing) > 0]
          lasts: 20ms  # longer than a commit takes
          setbacks:
            - when: [w1 in crashed, uncommitted(billing) == 0]
              text: w1 had committed all of its work, so that crash repeats nothing. Crash it while the flag is behind.
            - when: [w1 in down(clients), uncommitted(billing) == 0]
              text: w1 committed before it stopped, so it repeats nothing. A crash leaves no time for that.
          hints:
            - when: [broken == none, auto-commits(w1) == 0]
              text: w1 commits with each order, which leaves almost no time for a crash.
              action: commit w1 auto
              blocks: true
        - text: The same order is processed again
          when: [repeated(billing) > 0]
          requires: [uncommitted(billing) > 0]
          hints:
            - when: [broken == none]
              text: The flag is {uncommitted(billing)} behind what w1 has processed. What would w1 know if it started again now?
              action: restart w1
            - when: [w1 in crashed]
              text: w1 has forgotten what it processed. Where will it continue?
              action: start w1
      why: >-
        A crash erases everything that a consumer knows except its committed offset, so it repeats the work after that.
        Committing more often narrows the gap but never closes it, so billing has to recognize an order that it has seen.
cluster:
  brokers: 3
  controllers: 3
  config: {group.initial.rebalance.delay.ms: 0}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 1/s}
  # A static member gets its partition back at once after a crash, instead of after its 45 s session.
  w1: {consume: orders, group: billing, config: {auto.offset.reset: earliest, group.instance.id: w1}}
