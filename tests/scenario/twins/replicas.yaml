lab: v2
name: replicas
description: The leader crashes. In the twin, its followers have crashed before.
duration: 10s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: b}, {id: b4, rack: c}]
  controllers: 1
  profile: fast
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 10/s, config: {request.timeout.ms: 3000, delivery.timeout.ms: 4000}}
  reader: {consume: orders}
steps:
  - {id: before, at: 500ms, kill: b4}
  - {id: crash, at: 2s, kill: b1, as: victim, for: 3s}
variants:
  twin: {patch: {steps: {before: {kill: [b2, b3]}, crash: {for: 7s}}}}
expect:
  - {eventually: all-partitions-led, within: 2s, of: crash}
  - {eventually: leader(orders-0) != $victim, between: [crash, crash.end]}
  - {eventually: isr-full}
  - {always: leader(orders-0) in brokers, within: 1s, of: crash + 2s}
  - {always: leader(orders-0) in rack(b), between: [crash + 2s, crash.end]}
  - {always: isr(orders-0).size >= 2}
  - {never: leader(orders-0) == none, within: 1s, of: crash + 2s}
  - {never: leader(orders-0).size == 0, between: [crash + 2s, crash.end]}
  - {never: elr(orders-0).size > 0}
  - {sometimes: leader(orders-0) == b2}
  - {sometimes: followers(orders-0).size == 2, within: 1s, of: crash + 2s}
  - {sometimes: leader(orders-0) != preferred(orders-0), between: [crash, crash.end]}
  - {sometimes: isr(orders-0) == replicas(orders-0), within: 6s, of: crash + 2s}
  - {finally: leader-epoch(orders-0) == 1}
  - {eventually: hw(orders-0) > 50}
  - {eventually: leo(orders-0) > 50}
  - {eventually: lso(orders-0) > 50}
  - {eventually: lag(orders-0) == 0, within: 6s, of: crash + 1s}
  - {eventually: view(c1).leader(orders-0) == b2}
  - {finally: view(c1).leader-epoch(orders-0) == 1}
  - {always: view(c1).isr(orders-0).size >= 2}
  - {always: view(c1).elr(orders-0) == none}
  - {eventually: view(b2).role(orders-0) == leader}
  - {eventually: view(b1).hw(orders-0) > 50}
  - {eventually: view(b1).leo(orders-0) > 50}
  - {finally: acked == sent}
  - {finally: acked(shop) == sent(shop)}
  - {finally: unknown == 0}
  - {never: unknown(shop) > 0}
  - {eventually: consumed > 50}
  - {eventually: consumed(reader) > 50}
  - {eventually: batches(shop) > 50}
  - {eventually: rate(acked(shop)) > 5, within: 5s, of: crash}
  - {eventually: rate(consumed(reader)) > 5, within: 5s, of: crash}
  - {eventually: rate(metric(MessagesInPerSec)) > 5, within: 5s, of: crash}
  - {never: metric(OfflinePartitionsCount) > 0}
  - {finally: "latency(shop, p99) < 3s"}
  - {never: "latency(shop, max, 2s) > 3s"}
  - {finally: delay(shop) < 3s}
  - {finally: outage(shop) < 3s}
  - {always: outage(orders) < 3s}
  - {never: outage(orders-0) > 3s, between: [crash, crash.end]}
  - {finally: outage(b1) < 6s}
