lab: v2
name: retry-storm
duration: 32s
lesson:
  chapter: Acknowledgements
  title: A retry storm
  teaches: Retries can keep a broker overloaded long after the problem that caused them has ended.
  terms:
    request handler: A thread of the broker that executes one request at a time.
    request queue: Where requests wait until a handler is free.
  details: [log-end]
  opening: {at: 4s, view: cluster}
  predict: >-
    Four producers keep b1's only request handler about 70% busy. Each retries a request that has no response after
    0.3 s. For three seconds, b1 becomes much slower. What happens once it has its full speed again?
  choices:
    - It catches up within seconds, because it has capacity to spare
    - It discards the requests that timed out, and recovers at once
    - It stays overloaded, although the applications write no more than before
  answer: It stays overloaded, although the applications write no more than before
  answer-check: [recovers, busy]
  observations: [busy, queue-time]
  moments:
    - at: 5s
      view: cluster
      point: b1
      text: The handler has time to spare, so requests hardly wait.
      check: [metric(RequestHandlerAvgIdlePercent) > 0.2]
    - after: slow + 2500ms
      view: cluster
      point: b1
      text: b1 is slow, and its request queue grows. The producers time out, connect again and retry.
      check: [metric(RequestQueueSize) > 4]
    - after: slow.end + 20s
      view: cluster
      point: b1
      text: >-
        b1 has had its full speed for 20 s, but requests still time out. It spends much of its time on requests whose
        producers have stopped waiting.
      check: [metric(TotalTimeMs) > 300ms]
  explains: >-
    A timeout does not take a request out of the queue. The broker executes it, and then executes the retry too.
    Idempotence keeps the second copy out of the log, but handling it still takes time. Meanwhile records pile up in the
    producers, so all four send at once, and the wait exceeds the timeout again. The overload now sustains itself.
  change:
    variant: default-timeout
    after: slow.end + 20s
    view: cluster
    point: b1
    text: Give the producers Kafka's default request.timeout.ms of 30 s.
    result: The producers wait instead of retrying. b1 handles each request once, and catches up.
    check: [metric(RequestHandlerAvgIdlePercent) > 0.2, "latency(p1, max, 3s) < 1s"]
  in-production:
    metric: RequestHandlerAvgIdlePercent falls to 0, and RequestQueueTimeMs approaches the clients' timeout.
    check: [busy, queue-time]
    config: request.timeout.ms and retry.backoff.ms of the clients; num.io.threads of the broker.
  mistakes:
    - Lowering a timeout to recover faster. On a busy broker, that adds requests.
  read: ["Kafka documentation: Operations, Monitoring"]
  questions:
    - ask: Can a send time out although its record was stored?
      subject: Acknowledgements
      answer: >-
        A timeout means only that no response arrived in time. The broker may have stored the record, or may still do
        so, so treat the outcome as unknown.
      also:
        - Does a timeout mean that my message was not written?
        - Why is a message in the topic although its send failed?
        - Can a write succeed after the producer has given up?
      view: partition
      focus: orders-0
      evidence:
        - {at: 20s, check: [metric(TotalTimeMs) > 300ms, leo(orders-0) > acked]}
cluster:
  brokers: 1
  controllers: 1
  capacity: {handler-rate: 58KB/s}
  config: {num.io.threads: 1}
  topics: {orders: {replicas: [[b1]]}}
clients:
  p1: {produce: orders, rate: 1/s, size: 10KB, config: {request.timeout.ms: 300}}
  p2: {produce: orders, rate: 1/s, size: 10KB, starts: 250ms, config: {request.timeout.ms: 300}}
  p3: {produce: orders, rate: 1/s, size: 10KB, starts: 500ms, config: {request.timeout.ms: 300}}
  p4: {produce: orders, rate: 1/s, size: 10KB, starts: 750ms, config: {request.timeout.ms: 300}}
steps:
  - {id: slow, at: 6s, limit: b1, handler-rate: 2KB/s, for: 3s}
expect:
  - {id: recovers, always: metric(TotalTimeMs) < 300ms, between: [slow.end + 20s, slow.end + 22s], verdict: violated}
  - {id: busy, sometimes: metric(RequestHandlerAvgIdlePercent) == 0, between: [slow.end + 15s, slow.end + 22s]}
  - {id: queue-time, sometimes: metric(RequestQueueTimeMs) > 200ms}
variants:
  default-timeout:
    patch:
      clients:
        p1: {config: {request.timeout.ms: 30000}}
        p2: {config: {request.timeout.ms: 30000}}
        p3: {config: {request.timeout.ms: 30000}}
        p4: {config: {request.timeout.ms: 30000}}
    verdicts: {recovers: holds, busy: violated}
