# The scenarios of why.py, by name: damaged records, and waits of producers and of groups.
acks1-cut-leader:
  duration: 25s
  cluster: {controllers: 1, topics: {clicks: {replicas: [[b1, b2, b3]], config: {retention.ms: 86400000}}}}
  clients: {web: {produce: clicks, rate: 10/s, acks: 1, config: {linger.ms: 20, request.timeout.ms: 5000}}}
  steps: [{id: split, at: 4s, partition: {island: [b1, web], main: [rest]}, for: 14s}]
added-partition:
  duration: 16s
  cluster:
    controllers: 1
    profile: fast
    config: {offsets.topic.num.partitions: 1}
    topics: {orders: {replication-factor: 3}}
  clients:
    shop: {produce: orders, rate: 10/s, count: 110, starts: 2s, config: {metadata.max.age.ms: 500}}
    billing: {consume: orders, group: billing, config: {auto.offset.reset: latest, metadata.max.age.ms: 9000}}
  steps: [{id: grow, at: 3s, add-partitions: {topic: orders, total: 2}}]
  expect:
    - {id: no-lag, always: 'lag(group:billing) == 0', between: [grow + 11s, grow + 12s]}
    - {id: all-read, finally: worked-at-least-once}
below-min-isr:
  duration: 55s
  cluster: {topics: {orders: {replicas: [[b1, b2]], config: {min.insync.replicas: 2}}}}
  clients: {shop: {produce: orders, rate: 5/s, config: {delivery.timeout.ms: 5000, request.timeout.ms: 3000}}}
  steps: [{id: patch, at: 10s, stop: b2, for: 40s}]
  expect: [{id: durable, finally: no-lost-acks}]
coordinator-stopped:
  duration: 60s
  cluster:
    config: {min.insync.replicas: 2, offsets.topic.replication.factor: 2}
    topics: {orders: {partitions: 2, replication-factor: 3}}
  clients:
    shop: {produce: orders, rate: 5/s}
    worker: {consume: orders, group: billing, commit: after, config: {auto.offset.reset: earliest}}
  steps: [{id: patch, at: 10s, stop: 'coordinator(group:billing)'}]
  expect: [{id: all, finally: worked-at-least-once}]
dead-member:
  duration: 30s
  cluster: {controllers: 1, topics: {orders: {partitions: 2, replication-factor: 3, config: {min.insync.replicas: 2}}}}
  clients:
    shop: {produce: orders, rate: 2/s}
    w1: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
    w2: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
  steps: [{at: 10s, kill: w1}]
  expect:
    - {finally: outage(shop) < 25s}
    - {finally: outage(orders) < 25s}
    - {finally: 'outage(group:billing) < 28s'}
    - {finally: acked(shop) == sent(shop)}
empty-last-leader:
  duration: 50s
  cluster:
    brokers: 3
    controllers: 1
    config: {broker.session.timeout.ms: 5000, broker.heartbeat.interval.ms: 1000}
    topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
  clients: {p1: {produce: orders, rate: 20/s, acks: all, count: 40}}
  steps:
    - {id: crash, when: acked(p1) == 40, kill: 'b2,b3'}
    - {id: disk, after: crash, when: isr(orders-0).size == 1, wipe: b1}
    - {id: back, after: disk, when: leader(orders-0) == none, start: 'b1,b2,b3'}
  expect: [{id: durable, finally: no-lost-acks}]
failover:
  duration: 6s
  cluster:
    controllers: 1
    profile: fast
    topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
  clients: {shop: {produce: orders, rate: 20/s, acks: all}, billing: {consume: orders}}
  steps: [{at: 2s, kill: b1, for: 3s}]
group-overtaken-by-retention:
  duration: 16s
  cluster:
    brokers: 3
    controllers: 1
    profile: fast
    config: {offsets.topic.num.partitions: 1, log.retention.check.interval.ms: 500}
    topics: {orders: {partitions: 1, replication-factor: 3, config: {retention.ms: 3000, segment.ms: 1000}}}
  clients: {p1: {produce: orders, rate: 2/s, acks: all}, w1: {consume: orders, group: g1, commit: after}}
  steps: [{id: away, at: 2s, isolate: w1, for: 8s}]
  expect: [{id: none-skipped, finally: worked-at-least-once, verdict: violated}]
isolated-leader:
  duration: 28s
  cluster: {config: {offsets.topic.num.partitions: 1}, topics: {trades: {replicas: [[b1, b2, b3]]}}}
  clients:
    feed: {produce: trades, rate: 4/s, config: {request.timeout.ms: 3000}}
    pricer: {consume: trades, group: pricing, config: {request.timeout.ms: 3000}}
  steps: [{id: gone, at: 6s, isolate: b1, for: 20s}]
lost-replies:
  duration: 20s
  cluster: {controllers: 1, topics: {pay: {replicas: [[b1, b2, b3]]}}}
  clients:
    till: {produce: pay, rate: 10/s, config: {enable.idempotence: false, request.timeout.ms: 2000}}
    books: {consume: pay, group: books}
  steps: [{id: mute, at: 5s, hold: b1 -> till, for: 6s}]
only-broker-killed:
  duration: 24s
  cluster: {brokers: 1, controllers: 1, topics: {orders: {}}}
  clients: {shop: {produce: orders, rate: 40/s}}
  steps: [{id: crash, at: 4s, kill: b1, for: 12s}]
  expect: [{id: prompt, finally: 'latency(shop, p95) < 500ms'}]
only-replica-killed:
  duration: 35s
  cluster: {controllers: 1, topics: {orders: {partitions: 1, replication-factor: 1}}}
  clients: {shop: {produce: orders, rate: 4/s, config: {delivery.timeout.ms: 5000, request.timeout.ms: 2000}}}
  steps: [{id: fault, at: 5s, kill: leader(orders-0), for: 20s}]
  expect: [{finally: failed(shop) == 0}]
paused-leader:
  duration: 30s
  cluster: {controllers: 1, topics: {orders: {partitions: 2, replication-factor: 3, config: {min.insync.replicas: 2}}}}
  clients:
    shop: {produce: orders, rate: 2/s}
    w1: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
    w2: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
  steps: [{at: 10s, pause: leader(orders-0)}]
  expect:
    - {finally: outage(shop) < 25s}
    - {finally: outage(orders) < 25s}
    - {finally: 'outage(group:billing) < 28s'}
    - {finally: acked(shop) == sent(shop)}
power-cut:
  duration: 20s
  cluster: {controllers: 1, topics: {ledger: {replication-factor: 3, config: {min.insync.replicas: 2}}}}
  clients: {bank: {produce: ledger, rate: 10/s, config: {compression.type: gzip}}}
  steps: [{id: dark, at: 5s, power-off: 'b1,b2,b3', for: 3s}]
reordering:
  duration: 25s
  cluster: {brokers: 5, topics: {trades: {replicas: [[b1, b2, b3]]}}}
  clients: {desk: {produce: trades, rate: 5/s, acks: 1, config: {request.timeout.ms: 2000}}}
  steps: [{id: split, at: 3s, partition: {island: [b1, b2], main: [rest]}, for: 18s}]
replicas-cut-off:
  duration: 16s
  cluster: {brokers: 4, controllers: 1, topics: {orders: {replicas: [[b1, b2]]}}}
  clients: {shop: {produce: orders, rate: 5/s}}
  steps: [{id: cut, at: 3s, partition: {island: [b1, b2], main: [rest]}, for: 7s}]
  expect: [{id: available, finally: outage(orders) < 5s}]
restarted-member:
  duration: 30s
  cluster: {brokers: 1, controllers: 1, config: {offsets.topic.num.partitions: 1}, topics: {jobs: {partitions: 1}}}
  clients:
    feed: {produce: jobs, rate: 2/s}
    w1: {consume: jobs, group: workers, config: {session.timeout.ms: 20000, auto.offset.reset: earliest}}
  steps: [{id: crash, at: 7s, kill: w1, for: 1s}]
slow-disk:
  duration: 30s
  cluster:
    brokers: 1
    controllers: 1
    config: {offsets.topic.replication.factor: 1, offsets.topic.num.partitions: 1}
    topics: {ingest: {replicas: [[b1]]}}
  clients:
    relay: {produce: ingest, rate: 4/s, config: {request.timeout.ms: 5000, delivery.timeout.ms: 10000}}
    worker: {consume: ingest, group: workers, commit: after}
  steps: [{id: stall, at: 6s, disk-slow: b1, operations: [write, sync], latency: 6s, for: 20s}]
slow-worker:
  duration: 30s
  cluster:
    controllers: 1
    config: {offsets.topic.num.partitions: 1}
    topics: {jobs: {partitions: 2, replication-factor: 3}}
  clients:
    feed: {produce: jobs, rate: 5/s}
    w1: {consume: jobs, group: crew, work: 20ms, config: {session.timeout.ms: 12000, max.poll.interval.ms: 20000, auto.offset.reset: earliest}}
    w2: {consume: jobs, group: crew, work: 20ms, config: {session.timeout.ms: 12000, max.poll.interval.ms: 20000, auto.offset.reset: earliest}}
  steps: [{id: gc, at: 8s, pause: w1, for: 16s}]
too-few-replicas:
  duration: 30s
  cluster: {controllers: 1, topics: {orders: {partitions: 2, replication-factor: 3, config: {min.insync.replicas: 3}}}}
  clients:
    shop: {produce: orders, rate: 2/s}
    w1: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
    w2: {consume: orders, group: billing, work: 5ms, commit: after, config: {auto.offset.reset: earliest}}
  steps: [{at: 10s, kill: leader(orders-0)}]
  expect:
    - {finally: outage(shop) < 25s}
    - {finally: outage(orders) < 25s}
    - {finally: 'outage(group:billing) < 28s'}
    - {finally: acked(shop) == sent(shop)}
