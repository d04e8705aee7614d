# Finds consumers that do not reconnect after losing every broker at once, as when a proxy restarts. After the failover,
# each remaining broker leads a part of the input. Holding the fetches leaves one in flight to each.
lab: v2
name: dropped-reads
description: A broker dies, then the others drop their fetches
duration: 30m
cluster:
  topics:
    input: {replicas: [[b3, b1, b2], [b3, b2, b1]]}
clients:
  service:
    run: [python, service.py]
    verify: {input: input, output: output, needs: [input-topic]}
steps:
  - {id: started, when: working(service), timeout: 10m}
  - {id: crash, after: started, kill: leader(input-0)}
  - {id: moved, after: crash + 1s, when: electable-partitions-led, timeout: 90s}
  - {id: recovered, after: moved, when: working(service), timeout: 10m}
  - {id: in-flight, after: recovered, hold: service -> brokers, apis: [Fetch, ShareFetch]}
  - {id: hit, after: in-flight, when: hits(service) > 0, timeout: 90s}
  - {id: close, after: hit + 2s, lose-reply: brokers, clients: [service], apis: [Fetch, ShareFetch]}
  - {id: release, after: close, heal: in-flight}
  - {id: reconnect, after: release + 1s, heal: close}
