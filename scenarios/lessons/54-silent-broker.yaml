lab: v2
name: silent-broker
duration: 58s
lesson:
  chapter: Replication
  title: A silent broker is worse than a dead one
  teaches: A producer notices a crashed process at once, but a silent broker only when its request times out.
  details: [controllers, isr]
  opening: {at: 2500ms, view: partition, focus: orders-0}
  predict: >-
    The leader's process crashes, and later restarts. Then the new leader's network cable is cut. Each time, the
    controller elects another leader after about 9 s. How long do p1's records wait?
  choices:
    - About 9 s after the crash, and 30 s after the cut
    - About 9 s both times, until the election
    - About 9 s after the crash, and after the cut until the cable is repaired
  answer: About 9 s after the crash, and 30 s after the cut
  answer-check: [back-after-crash, back-after-cut, back-after-timeout]
  observations: [back-after-crash, back-after-timeout, never-reported-offline]
  moments:
    - after: crash + 100ms
      view: partition
      focus: orders-0
      point: p1
      messages: nodes=p1 apis=Produce,Metadata from=-700ms
      text: >-
        b1's process has died, but its machine still runs and resets the connection. p1 notices at once, and starts
        asking the other brokers who leads.
      terms:
        connection reset: TCP's notice that the other end of a connection is gone. A normal close has the same effect.
        Metadata request: A client's request for the current leaders. Any broker can respond to it.
      check: [leader(orders-0) == none, metric(FencedBrokerCount) == 0]
    - after: crash + 3s
      when: rate(acked(p1)) > 0
      view: partition
      focus: orders-0
      point: p1
      messages: nodes=p1 apis=Produce,Metadata from=-5ms
      text: >-
        b2 is elected, and p1's next Metadata request finds it. The 9 s count from b1's last heartbeat, not from its
        crash, so the timeline shows a little less.
      check: [leader(orders-0) == b2, "latency(p1, max) > 7s", "latency(p1, max) < 12s"]
    - after: cut + 20s
      decides: true
      view: partition
      focus: orders-0
      point: p1
      messages: nodes=p1 apis=Produce,Metadata from=-20s
      text: >-
        b2's cable was cut 20 s ago. Nothing comes back, not even a reset, so p1's requests hang. b1 leads again, but p1
        sees no reason to ask.
      check: [leader(orders-0) == b1, rate(acked(p1)) == 0, failed(p1) == 0]
    - when: rate(acked(p1)) > 0
      view: partition
      focus: orders-0
      point: p1
      messages: nodes=p1 apis=Produce,Metadata from=-5ms
      text: After 30 s, the first request times out. Only now does p1 ask who leads, and send its records to b1.
      terms:
        request.timeout.ms: How long the Java producer waits for a response before it closes the connection and retries.
      check: [leader(orders-0) == b1, "latency(p1, max) > 30s", "latency(p1, max) < 32s"]
  explains: >-
    The controller replaces a dead leader and a silent one equally fast, but it does not notify clients. A reset makes
    the producer ask at once. A cut cable, a power loss or a frozen process sends no reset, and looks just like a slow
    broker. So the producer waits for request.timeout.ms, although the partition has long had a new leader.
  change:
    variant: short-timeout
    after: cut + 20s
    view: partition
    focus: orders-0
    point: p1
    text: >-
      Shorten the request timeout to 12 s. The cost: p1 also retries when a broker is only slow, which adds load.
    result: p1 gives up on b2 soon after the election, so its records wait 12 s instead of 30 s.
    check: [leader(orders-0) == b1, rate(acked(p1)) > 0, "latency(p1, max) > 12s", "latency(p1, max) < 13s"]
  in-production:
    metric: OfflinePartitionsCount stays at 0. Only the producer sees the whole wait, so measure how long its sends take.
    check: [never-reported-offline]
    config: >-
      request.timeout.ms (30 s) in Java, but socket.timeout.ms (60 s) in librdkafka. Stay above your slowest normal
      response, or retries can overload a broker (lesson 4.5). A timeout of 5 s is no faster than one of
      12 s: it ends before the election, and p1's new connection to the silent broker hangs too.
  mistakes:
    - Testing failover only with kill -9. That is the easy case, because the machine closes the connections.
    - >-
      Expecting a wait of 5 s from a timeout of 5 s. No new leader exists yet, so p1 connects to the silent one again,
      and that attempt hangs for socket.connection.setup.timeout.ms (10 s).
    - Lowering request.timeout.ms in librdkafka. There, it only tells the broker how long to wait for its followers.
  read: ["Kafka documentation: Configuration, Producer Configs, request.timeout.ms"]
  questions:
    - ask: Why does a producer still wait after a new leader is elected?
      subject: Clients
      answer: >-
        A broker that falls silent resets no connection, so the producer waits for request.timeout.ms (30 s), or in
        librdkafka for socket.timeout.ms (60 s). A shorter timeout helps, but also retries requests that are only slow.
      also:
        - Why does my producer hang for 30 seconds?
        - What happens when a broker's network cable is cut?
        - Should I lower request.timeout.ms?
      view: partition
      focus: orders-0
      evidence:
        - {at: 45s, check: [leader(orders-0) == b1, rate(acked(p1)) == 0], verdicts: {back-after-timeout: holds}}
        - {variant: short-timeout, at: 38s, check: [rate(acked(p1)) > 0]}
        - {variant: timeout-of-5-seconds, at: 45s, check: [rate(acked(p1)) > 0, "latency(p1, max) > 12500ms"]}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  p1: {produce: orders, rate: 1/s, acks: all}
steps:
  - {id: crash, at: 3500ms, kill: b1}
  - {id: back, at: 17s, start: b1}
  - {id: cut, at: 23500ms, isolate: b2}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: back-after-crash, sometimes: rate(acked(p1)) > 0, between: [crash + 3s, crash + 12s]}
  - {id: back-after-cut, sometimes: rate(acked(p1)) > 0, between: [cut + 3s, cut + 30s], verdict: violated}
  - {id: back-after-timeout, sometimes: rate(acked(p1)) > 0, between: [cut + 30s, cut + 33s]}
  - {id: never-reported-offline, always: metric(OfflinePartitionsCount) == 0, optional: true}
variants:
  short-timeout:
    patch: {clients: {p1: {config: {request.timeout.ms: 12000}}}}
    verdicts: {back-after-cut: holds}
  timeout-of-5-seconds:
    patch: {clients: {p1: {config: {request.timeout.ms: 5000}}}}
    verdicts: {back-after-cut: holds}
