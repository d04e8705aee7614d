# Each variant injects faults that also interrupt a watcher's view of a node. Two of them lose records on purpose.
lab: v2
name: container-faults
duration: 16s
cluster:
  brokers: 3
  controllers: 3
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: all}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps:
  - {id: fault, at: 2s, kill: leader(orders-0), for: 12s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: once, finally: no-duplicates}
  - {id: one-leader, always: one-leader-per-epoch}
  - {id: hw-only, always: consumers-below-high-watermark}
variants:
  kill-controller: {patch: {steps: {fault: {kill: active-controller, for: 6s}}}}
  pause-leader: {patch: {steps: {fault: {kill: null, pause: leader(orders-0)}}}}
  pause-controller: {patch: {steps: {fault: {kill: null, pause: active-controller, for: 8s}}}}
  disconnect-leader: {patch: {steps: {fault: {kill: null, disconnect: leader(orders-0)}}}}
  disconnect-controller: {patch: {steps: {fault: {kill: null, disconnect: active-controller, for: 8s}}}}
  power-off-leader: {patch: {steps: {fault: {kill: null, power-off: leader(orders-0)}}}}
  disk-full-leader: {patch: {steps: {fault: {kill: null, disk-full: leader(orders-0)}}}}
  loss-by-kill:
    patch:
      clients: {p1: {acks: 1}}
      steps:
        behind: {at: 1s, hold: leader(orders-0) -> followers(orders-0), for: 4s}
        fault: {at: 3s}
    verdicts: {durable: violated}
  loss-by-disconnect:
    patch:
      clients: {p1: {acks: 1}}
      steps:
        behind: {at: 1s, hold: leader(orders-0) -> followers(orders-0), for: 14s}
        fault: {at: 3s, kill: null, disconnect: leader(orders-0)}
    verdicts: {durable: violated}
