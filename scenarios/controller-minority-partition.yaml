lab: v2
name: controller-minority-partition
duration: 90s
lesson:
  teaches: A minority of controllers cannot elect a leader or shrink an ISR, so its side cannot acknowledge acks=all.
  predict: Which producer keeps writing, and does the disconnected leader know that it was replaced?
  observations: [zombie-seen, no-zombie-acks]
cluster:
  brokers: 3
  controllers: 3
  # With the default of 2 s, the majority's brokers sometimes find the new controller too late, and are fenced too.
  config: {controller.quorum.request.timeout.ms: 1000}
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  # A producer looks for a new leader only when a request times out, by default after 30 s.
  p-main: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
  p-cut: {produce: orders, rate: 20/s, acks: all, config: {request.timeout.ms: 4000}}
steps:
  - id: split
    at: 15s
    partition: {cut: [active-controller, leader(orders-0), p-cut], main: [rest]}
    as: side
    for: 40s
  - {id: new-term, after: split, when: active-controller in $side.main, timeout: 10s, note: The majority elects a leader in a higher term}
  - {id: moved, after: split, when: leader(orders-0) in $side.main, timeout: 20s, note: The disconnected leader is now a zombie}
  - {id: healed, after: split.end, when: isr(orders-0).size == 3, timeout: 30s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: one-controller, always: one-active-controller-per-epoch}
  - {id: one-leader, always: one-leader-per-epoch}
  - {id: zombie-seen, sometimes: zombie-leader(orders-0), optional: true}
  - {id: no-zombie-acks, always: rate(acked(p-cut)) == 0, between: [moved, split.end]}
  - {id: still-writable, eventually: rate(acked(p-main)) > 10, between: [moved, split.end]}
  - {id: controller-back, eventually: active-controller in $side.main, within: 6s, of: split}
variants:
  acks-1: {patch: {clients: {p-cut: {acks: 1}}}, verdicts: {durable: violated, no-zombie-acks: violated}}
  min-isr-1: {patch: {cluster: {topics: {orders: {config: {min.insync.replicas: 1}}}}}}   # still holds
