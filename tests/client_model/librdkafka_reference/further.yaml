# Scenarios that were written after the model, to see whether it holds beyond the measured faults. `may` has the
# harms that depend on timing.
records-expire-while-too-few-replicas-are-in-sync:
  clients: {p: {produce: single, config: {message.timeout.ms: 5000}}, r: {consume: single}}
  steps: [{at: 3s, stop: [b2, b3], for: 12s}]
  duration: 24s
message-timeout-ends-the-wait-for-a-paused-leader:
  clients: {p: {produce: orders, config: {delivery.timeout.ms: 12000}}}
  steps: [{at: 3s, pause: b1}]
  duration: 24s
leader-resumes-after-requests-have-timed-out:
  clients: {p: {produce: single, config: {socket.timeout.ms: 2000}}, r: {consume: single}}
  steps: [{at: 3s, pause: b1, for: 6s}]
  duration: 14s
idempotent-producer-in-a-rolling-restart:
  clients:
    p: {produce: orders, rate: 10/s, config: {enable.idempotence: true}}
    w: {consume: orders, group: g, committed: end}
  steps: [{at: 3s, rolling-restart: brokers, down: 1s, up: 4s}]
  duration: 28s
killed-member-repeats-since-its-last-automatic-commit:
  clients:
    p: {produce: orders, rate: 10/s}
    w: {consume: orders, group: g, committed: end, instances: 2, config: {session.timeout.ms: 8000, heartbeat.interval.ms: 1000, auto.commit.interval.ms: 60000}}
  steps: [{at: 5s, kill: w-1}]
  duration: 20s
paused-member-loses-its-session:
  clients:
    p: {produce: orders, rate: 10/s}
    w:
      {consume: orders, group: g, committed: end, instances: 2, commit: after, work: 20ms,
       config: {session.timeout.ms: 6000, heartbeat.interval.ms: 1000, partition.assignment.strategy: cooperative-sticky}}
  steps: [{at: 4s, pause: w-1, for: 12s}]
  duration: 26s
coordinator-killed-under-manual-commits:
  clients:
    p: {produce: orders}
    w: {consume: orders, group: g, committed: end, commit: after}
  steps: [{at: 4s, kill: coordinator(group:g)}]
  duration: 22s
static-member-restarts-within-its-session:
  clients:
    p: {produce: orders}
    w: {consume: orders, group: g, committed: end, instances: 2, config: {group.instance.id: pod, session.timeout.ms: 20000}}
  steps: [{at: 4s, stop: w-1, for: 6s}]
  duration: 18s
producer-cut-off-from-one-leader:
  clients: {p: {produce: orders, acks: 1, config: {socket.timeout.ms: 4000, retries: 0}}, r: {consume: orders}}
  steps: [{at: 3s, partition: {one: [p], other: [b1]}, for: 10s}]
  duration: 24s
  may: [reordered] # the simulator's network delivers what a closed connection had sent, once the partition heals
coordinator-paused-with-a-short-session:
  clients:
    p: {produce: orders, config: {socket.timeout.ms: 10000}}
    w: {consume: orders, group: g, committed: end, config: {session.timeout.ms: 15000, auto.commit.interval.ms: 1000}}
  steps: [{at: 6s, pause: coordinator(group:g)}]
  duration: 44s
  may: [repeated]
expiry-makes-an-idempotent-producer-store-records-again:
  clients: {p: {produce: single, config: {enable.idempotence: true, message.timeout.ms: 3000, reconnect.backoff.max.ms: 300}}}
  steps: [{at: 3s, stop: b3}, {at: 5s, pause: b2, for: 6s}]
  duration: 14s
