lab: v2
name: last-replica-standing
duration: 38s
seed: 2
lesson:
  chapter: Disks and power loss
  title: The last replica standing
  teaches: Without eligible leader replicas, the last member of the ISR is elected again even if it has lost data.
  terms:
    ELR: The eligible leader replicas (KIP-966). They have left the ISR, but are known to have every committed record.
  details: [controllers, isr, min-isr, high-watermark, elr, page-cache]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    ELR is disabled. Both followers leave the ISR, so with min.insync.replicas=2 nothing more is acknowledged. Then the
    leader loses power and restarts. The followers still have every acknowledged record. Is anything lost?
  choices:
    - Yes, because only the last member of the ISR can be elected
    - No, one of the followers becomes the leader
    - No, but the partition stays offline permanently
  answer: Yes, because only the last member of the ISR can be elected
  answer-check: [durable, follower-leads]
  observations: [refused-alone, follower-leads, under-min-isr, elected-from-elr]
  moments:
    - after: alone + 1s
      view: partition
      focus: orders-0
      text: The ISR is below its minimum, so nothing new is acknowledged.
      check: [isr(orders-0).size == 1, rate(acked(p1)) == 0]
    - after: heal + 10s
      view: partition
      focus: orders-0
      point: b2
      text: b1 has lost power. b2 and b3 have every acknowledged record, but are not in the ISR and cannot be elected.
      check: [leader(orders-0) == none, view(b2).leo(orders-0) >= acked(p1), view(b3).leo(orders-0) >= acked(p1)]
    - after: back
      when: leo(orders-0) < acked(p1)
      view: partition
      focus: orders-0
      point: b1
      text: >-
        The operating system had written only part of the page cache to disk. b1 returns without the rest, and is
        elected anyway.
      check: [leader(orders-0) == b1]
    - after: rejoined + 500ms
      view: partition
      focus: orders-0
      point: b2
      text: The followers have truncated their logs to match, which destroys the remaining copies.
      check: [isr-full, same-log, durable]
  explains: >-
    The ISR records who was in sync, not what a machine has lost since. While the ISR is below min.insync.replicas, the
    high watermark cannot advance, so replicas that leave then still have every committed record. With ELR, the
    controller remembers them, and prefers them to a broker that did not shut down cleanly.
  change:
    variant: eligible-leader-replicas
    after: rejoined + 500ms
    view: partition
    focus: orders-0
    point: leader
    text: Enable eligible leader replicas.
    result: With ELR, a follower that has every acknowledged record is elected, and nothing is lost.
    check: [leader(orders-0) != b1, durable]
  in-production:
    metric: >-
      UnderMinIsrPartitionCount shows the risk. ElectionFromEligibleLeaderReplicasPerSec counts elections from the ELR.
    check: [under-min-isr, elected-from-elr]
    config: eligible.leader.replicas.version=1, the default for new clusters since Kafka 4.1.
  mistakes:
    - Assuming that the last member of the ISR has everything. After a power loss, it has only what reached its disk.
  read: ["Kafka documentation: Operations, Eligible Leader Replicas", KIP-966]
  questions:
    - ask: What if the last in-sync replica loses data?
      subject: The ISR
      answer: >-
        Without eligible leader replicas (ELR), it is elected again, and the others truncate to match. With ELR, the
        default for new clusters since Kafka 4.1, and min.insync.replicas=2, a follower that has every committed record
        can be elected instead.
      also:
        - Which problem do eligible leader replicas solve?
        - Can data be lost despite acks=all and min.insync.replicas=2?
        - What does KIP-966 change?
      view: partition
      focus: orders-0
      evidence:
        - {at: 37s, check: [leader(orders-0) == b1], verdicts: {durable: violated, same-log: holds}}
        - {variant: eligible-leader-replicas, verdicts: {elected-from-elr: holds, durable: holds}}
cluster:
  brokers: 3
  controllers: 1
  features: {eligible.leader.replicas.version: 0}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: cut, at: 10s, isolate: followers(orders-0)}
  - {id: alone, after: cut, when: isr(orders-0).size == 1, timeout: 45s, note: The ISR is below its minimum}
  - {id: dark, after: alone + 2s, power-off: leader(orders-0), as: victim}
  - {id: heal, after: dark + 1s, heal: cut}
  - {id: back, after: heal + 11s, start: $victim}
  - {id: rejoined, after: back, when: isr(orders-0).size == 3, timeout: 30s}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
  - {id: refused-alone, eventually: rate(acked(p1)) > 2, between: [alone, dark], verdict: violated}
  - {id: follower-leads, eventually: leader(orders-0) != $victim, between: [heal, back], verdict: violated}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: under-min-isr, sometimes: metric(UnderMinIsrPartitionCount) > 0}
  - {id: elected-from-elr, sometimes: metric(ElectionFromEligibleLeaderReplicasPerSec) > 0, verdict: violated}
variants:
  eligible-leader-replicas:
    patch: {cluster: {features: {eligible.leader.replicas.version: 1}}}
    verdicts: {durable: holds, follower-leads: holds, elected-from-elr: holds}
