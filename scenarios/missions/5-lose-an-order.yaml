lab: v2
name: lose-an-order
duration: 20s
lesson:
  title: Lose an order that was acknowledged
  teaches: With acks=1, a leader that is cut off acknowledges records that its successor lacks.
  terms:
    acknowledges: The leader responds to the producer that the record is stored.
    acks: The producer's setting for how many brokers must have a record first, 0, 1 (the leader) or all that are in sync.
  exercise:
    task: When the leader acknowledges an order, the shop trusts it to be safe. Try changing p1's acks, then break the network.
    yours: [steps, duration]
    solution:
      steps:
        - {id: hasty, at: 1s, reconfigure: {client: p1, acks: 1}}
        - {id: split, at: 3s, partition: {cut-off: [b1, p1], main: [rest]}}
    wrong:
      acks-all: {steps: [{id: split, at: 3s, partition: {cut-off: [b1, p1], main: [rest]}}]}
    mission:
      controls: [acks, split, brokers]
      goals:
        - text: p1 is set to wait for the leader only
          when: [chosen-acks(p1) == 1]
          hints:
            - when: [broken == none]
              text: Which setting lets the leader {elected(orders-0)} respond as soon as it has an order itself?
              action: acks p1 1
            - when: [elected(orders-0) in cut-off, p1 in cut-off]
              text: With this setting, {elected(orders-0)} acknowledges nothing while it is cut off.
              action: acks p1 1
              blocks: true
            - when: [p1 in cut-off, elected(orders-0) in available(brokers)]
              text: p1 cannot reach the leader, {elected(orders-0)}. They have to be on the same side of the split.
              action: repair
              blocks: true
        - text: Only the leader has two acknowledged orders
          when: [unreplicated(orders-0) >= 2]
          lasts: 50ms  # in a healthy cluster, it is true for a moment after each batch
          requires: [chosen-acks(p1) == 1]
          hints:
            - when: [elected(orders-0) in down(brokers)]
              text: The leader has to keep running, so that it acknowledges orders while its followers cannot copy them.
              action: repair
              blocks: true
            - when: [broken == none, isr(orders-0).size == 3]
              text: >-
                {followers(orders-0)} copy each order within milliseconds. What if p1 could reach {elected(orders-0)},
                but they could not?
              action: split {elected(orders-0)} p1
            - when: [broken.size == 2, elected(orders-0) in cut-off, p1 in cut-off]
              text: "{elected(orders-0)} still acknowledges p1's orders. Let a few of them arrive."
            - when: [p1 in cut-off, elected(orders-0) in available(brokers)]
              text: p1 cannot reach the leader, {elected(orders-0)}. They have to be on the same side of the split.
              action: repair
              blocks: true
            - when: [elected(orders-0) in available(brokers), available(brokers).size == 1, p1 in available(clients)]
              text: "{elected(orders-0)} still acknowledges p1's orders. Let a few of them arrive."
            - when: [cut-off == none, down(brokers) != none]
              text: The leader has to keep running while its followers cannot copy from it. Try the network instead.
              action: repair
              blocks: true
        - text: Another broker takes over without them
          grows: {lost: 1}
          requires: [broken != none]
          setbacks:
            - when: [broken == none]
              text: That was repaired before another broker took over. Leave the leader cut off for at least 9 seconds.
          hints:
            - when:
                - elected(orders-0) in cut-off
                - in-sync-followers(orders-0) in available(brokers)
                - available(controllers).size >= 2
              text: Leave it broken. After 9 seconds of silence, another broker replaces {elected(orders-0)}.
      why: >-
        With acks=1, the leader acknowledges an order before any other broker has it.
        The new leader's log is what counts, so the old leader discards those orders when it returns.
cluster:
  brokers: 3
  controllers: 3
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1:
    produce: orders
    rate: 1/s
    acks: all
    # Changing acks starts a new producer, possibly behind the split. It must find the one broker that it can reach, and
    # that broker cannot get a producer ID from the controllers.
    config:
      enable.idempotence: false
      socket.connection.setup.timeout.ms: 200
      socket.connection.setup.timeout.max.ms: 3000
