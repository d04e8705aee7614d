# Faults that were measured with librdkafka 2.17.0. `waits` has the range of each client's longest wait in seconds, and
# `harms` all that happened to records. See library_comparison.py for what the scenarios have in common.
leader-killed:
  clients: {p: {produce: orders}, r: {consume: orders}}
  steps: [{at: 4s, kill: b1}]
  duration: 18s
  waits: {p: [9, 10], r: [10, 11]}
leader-stopped:
  clients: {p: {produce: orders}, r: {consume: orders}}
  steps: [{at: 4s, stop: b1}]
  duration: 8s
  waits: {p: [0, 1], r: [0, 1]}
leader-paused:
  clients:
    p: {produce: orders}
    lone: {produce: single}
    other-timeout: {produce: orders, config: {request.timeout.ms: 10000}}
    r: {consume: orders}
  steps: [{at: 4s, pause: b1}]
  duration: 80s
  waits: {p: [61, 61], lone: [61, 71], other-timeout: [61, 61], r: [61, 68]}
leader-isolated:
  clients: {p: {produce: orders}, r: {consume: orders}}
  steps: [{at: 4s, isolate: b1}]
  duration: 75s
  waits: {p: [61, 61], r: [61, 68]}
leader-paused-with-short-timeout:
  clients:
    p: {produce: orders, config: {socket.timeout.ms: 10000}}
    lone: {produce: single, config: {socket.timeout.ms: 10000}}
  steps: [{at: 4s, pause: b1}]
  duration: 28s
  waits: {p: [11, 11], lone: [11, 21]}
coordinator-paused:
  clients:
    p: {produce: orders, config: {socket.timeout.ms: 10000}}
    w: {consume: orders, group: plain, committed: end}
    tuned: {consume: orders, group: short, committed: end, config: {socket.timeout.ms: 10000}}
    new: {consume: orders, group: epochs, committed: end, config: {group.protocol: consumer}}
  steps: [{at: 8s, pause: coordinator(group:plain)}]
  duration: 106s
  waits: {plain: [91, 94], short: [11, 12], epochs: [11, 14]}
  may: [repeated]
blackhole:
  clients:
    p: {produce: orders}
    r: {consume: orders}
    tuned: {produce: single, config: {socket.timeout.ms: 10000}}
    tuned-reader: {consume: single, config: {socket.timeout.ms: 10000}}
  steps: [{at: 4s, blackhole: clients -> brokers}]
  duration: 75s
  waits: {p: [61, 61], r: [61, 66], tuned: [10, 11], tuned-reader: [10, 11]}
  may: [reordered]
all-brokers-down:
  clients: {p: {produce: orders}, r: {consume: orders}}
  steps: [{at: 4s, kill: brokers, for: 25s}]
  duration: 45s
  waits: {p: [27, 30], r: [27, 36]}
  may: [reordered]
full-queue:
  clients: {p: {produce: orders, rate: 5/s, config: {queue.buffering.max.messages: 50}}}
  steps: [{at: 4s, kill: brokers, for: 25s}]
  duration: 42s
  harms: [failed]
  may: [reordered]
lost-replies:
  clients: {p: {produce: single, rate: 2/s}}
  steps:
    - {at: 1s, lose-reply: b1, apis: [Produce], count: 1}
    - {at: 2500ms, lose-reply: b1, apis: [Produce], count: 1}
  duration: 4s
  harms: [duplicated]
lost-replies-with-idempotence:
  clients: {p: {produce: single, rate: 2/s, config: {enable.idempotence: true}}}
  steps:
    - {at: 2s, lose-reply: b1, apis: [Produce], count: 1}
    - {at: 3500ms, lose-reply: b1, apis: [Produce], count: 1}
  duration: 5s
rejected-request:
  clients: {p: {produce: single, rate: 20/s, config: {max.in.flight: 1}}}
  steps:
    - {at: 1s, slow: b1 -> p, latency: 200ms, for: 2s}
    - {at: 2s, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, count: 1}
  duration: 4s
  harms: [reordered]
rejected-request-with-idempotence:
  clients: {p: {produce: single, rate: 20/s, config: {enable.idempotence: true}}}
  steps:
    - {at: 2s, slow: b1 -> p, latency: 200ms, for: 2s}
    - {at: 3s, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, count: 1}
  duration: 5s
unclean-election:
  clients: {p: {produce: risky, config: {enable.idempotence: true}}}
  steps:
    - {at: 3s, kill: b2}
    - {at: 17s, kill: b1}
    - {at: 18s, start: b2}
  duration: 34s
  overtime: false
  harms: [failed, lost]
killed-in-a-slow-record:
  clients:
    p: {produce: single, count: 1, starts: 1s}
    w: {consume: single, group: g, committed: end, work: 4s, config: {session.timeout.ms: 6000, auto.commit.interval.ms: 500}}
  steps: [{at: 4s, kill: w, for: 1s}]
  duration: 22s
  overtime: false
  harms: [skipped]
killed-in-a-slow-record-with-own-store:
  clients:
    p: {produce: single, count: 1, starts: 1s}
    w:
      {consume: single, group: g, committed: end, work: 4s,
       config: {session.timeout.ms: 6000, auto.commit.interval.ms: 500, enable.auto.offset.store: false}}
  steps: [{at: 4s, kill: w, for: 1s}]
  duration: 22s
record-outlasts-the-poll-interval:
  clients:
    p: {produce: single, count: 2, starts: 1s}
    w: {consume: single, group: g, committed: end, work: 10s, config: {session.timeout.ms: 6000, max.poll.interval.ms: 8000}}
  duration: 32s
consumer-isolated:
  clients:
    p: {produce: orders, rate: 100/s, count: 400}
    w: {consume: orders, group: g, committed: end, work: 150ms}
  steps: [{at: 6s, isolate: w, for: 55s}]
  duration: 130s
  harms: [repeated]
consumer-isolated-with-epochs:
  clients:
    p: {produce: orders, rate: 100/s, count: 400}
    w: {consume: orders, group: g, committed: end, work: 150ms, config: {group.protocol: consumer}}
  steps: [{at: 6s, isolate: w, for: 55s}]
  duration: 130s
  harms: [repeated]
member-leaves-and-returns:
  clients:
    p: {produce: orders, rate: 10/s}
    a: {consume: orders, group: eager, committed: end, instances: 2}
    b: {consume: orders, group: cooperative, committed: end, instances: 2, config: {partition.assignment.strategy: cooperative-sticky}}
    c: {consume: orders, group: epochs, committed: end, instances: 2, config: {group.protocol: consumer}}
  steps: [{at: 4s, stop: [a-1, b-1, c-1], for: 8s}]
  duration: 26s
member-is-stuck-in-a-record:
  clients:
    p: {produce: orders}
    a: {consume: orders, group: classic, committed: end, instances: 2, commit: after, work: 1ms, config: {session.timeout.ms: 6000, max.poll.interval.ms: 6000}}
    b: {consume: orders, group: epochs, committed: end, instances: 2, commit: after, work: 1ms, config: {group.protocol: consumer, max.poll.interval.ms: 6000}}
  steps:
    - {at: 3s, reconfigure: {client: a-1, work: 30s}, for: 2s}
    - {at: 3s, reconfigure: {client: b-1, work: 30s}, for: 2s}
  duration: 40s
  waits: {classic: [7, 9], epochs: [30, 35]}
  harms: [repeated]
