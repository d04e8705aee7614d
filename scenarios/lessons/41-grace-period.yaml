lab: v2
name: grace-period
duration: 38s
lesson:
  chapter: Disks and power loss
  title: A restart that is cut short
  teaches: A broker that is killed before it has shut down must recover its logs, and is out of the ISR for much longer.
  terms:
    grace period: The time that Kubernetes or Docker gives a process to stop, before it kills it.
    log recovery: After an unclean shutdown, a broker rereads the segments that it may not have flushed.
  details: [controllers, isr, min-isr, high-watermark]
  opening: {at: 2s, view: overview}
  predict: >-
    A script restarts b3, and 20 s later stops b2. A broker needs 5 s to shut down and 5 s to start. But the grace period
    is only 3 s, and reading its logs after an unclean shutdown takes about 20 s. With
    min.insync.replicas=2, do writes continue?
  choices:
    - Yes, because killing b3 early only makes its restart faster
    - No, because b3 is still recovering its logs when b2 stops
    - No, because b3 has lost acknowledged records
  answer: No, because b3 is still recovering its logs when b2 stops
  answer-check: [keeps-writing, durable]
  observations: [under-replicated, under-min-isr]
  moments:
    - after: first + 2s
      view: overview
      point: b3
      text: b3 has left the ISR and is closing its logs. It needs 5 s for that, but will be killed after 3 s.
      check: [isr(orders-0).size == 2]
    - after: first + 16s
      view: overview
      point: b3
      text: >-
        b3 runs again, but its shutdown was unclean. It stays fenced until it has recovered its logs, and replicates
        nothing meanwhile.
      check: [isr(orders-0).size == 2, view(b3).leo(orders-0) < leo(orders-0)]
    - after: second + 5s
      view: overview
      point: b1
      text: The script has moved on to b2. Only b1 is in sync, so it rejects acks=all writes.
      check: [isr(orders-0).size == 1, rate(acked(p1)) == 0]
  explains: >-
    A clean shutdown flushes the logs and leaves a marker, so the next start can trust them. Without the marker, the broker
    rereads every segment from its last flush on, and the controller keeps it fenced. That time grows with the data, so a
    fixed pause between restarts is not safe. Give brokers time to stop, and restart the next one only when the ISR is full.
  change:
    variant: longer-grace-period
    after: second + 5s
    view: overview
    point: b3
    text: Raise the grace period to 30 s.
    result: b3 shuts down cleanly and needs no recovery. It is in sync again before b2 stops, so writes continue.
    check: [isr(orders-0).size == 2, rate(acked(p1)) > 0]
  in-production:
    metric: UnderReplicatedPartitions must return to 0 before the next restart. UnderMinIsrPartitionCount shows the outage.
    check: [under-replicated, under-min-isr]
    config: terminationGracePeriodSeconds in Kubernetes, 30 s by default, and stop_grace_period in Compose, 10 s by default.
  mistakes:
    - Treating a running process as a ready broker. A broker in recovery is running, but holds no in-sync replica.
  read: ["Kafka documentation: Operations, Graceful shutdown"]
cluster:
  brokers: 3
  controllers: 1
  restarts: {startup-time: 5s, shutdown-time: 5s, recovery-rate: 4KB/s, grace: 3s}
  topics:
    orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}
    payments: {replicas: [[b1, b2, b3]], records: 20, record-size: 4KB}  # what the brokers have to recover
clients:
  p1: {produce: orders, rate: 5/s, acks: all}
steps:
  - {id: first, at: 3s, restart: b3}
  - {id: second, at: 23s, restart: b2}
expect:
  - {id: keeps-writing, always: rate(acked(p1)) > 0, within: 10s, of: second, verdict: violated}
  - {id: durable, finally: no-lost-acks}
  - {id: under-replicated, sometimes: metric(UnderReplicatedPartitions) > 0}
  - {id: under-min-isr, sometimes: metric(UnderMinIsrPartitionCount) > 0}
variants:
  longer-grace-period:
    patch: {cluster: {restarts: {grace: 30s}}}
    verdicts: {keeps-writing: holds, under-min-isr: violated}
