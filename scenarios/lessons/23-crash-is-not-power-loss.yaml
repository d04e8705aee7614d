lab: v2
name: crash-is-not-power-loss
duration: 25s
seed: 3
lesson:
  chapter: Disks and power loss
  title: A crash is not a power loss
  teaches: >-
    A process that crashes keeps everything that it wrote. A machine that loses power keeps only what reached the disk.
  terms:
    fsync: The system call that forces data from the page cache to the disk. Kafka calls this a flush.
  details: [controllers, isr, high-watermark, page-cache]
  opening: {at: 3s, view: partition, focus: orders-0}
  predict: >-
    Kafka does not call fsync for each record. All three brokers are killed with kill -9 at the same instant, and
    restarted. Which acknowledged records are lost?
  choices:
    - None
    - Those from the last few milliseconds
    - All that had not reached the disk, up to 30 seconds of records
  answer: None
  answer-check: [durable]
  observations: [all-gone, never-flushed]
  moments:
    - at: 9s
      view: partition
      focus: orders-0
      point: page-cache
      text: >-
        About 90 records are acknowledged, and no broker has flushed any of them. The operating system may have written
        some to disk, but nothing guarantees that.
      check: [acked(p1) > 80, metric(LogFlushRateAndTimeMs) == 0]
    - after: crash + 2s
      view: partition
      focus: orders-0
      point: page-cache
      text: >-
        All three broker processes are dead. Their records are still in the page caches, which belong to the operating
        systems.
      check: [leader(orders-0) == none, metric(PartitionCount) == none]
    - after: led-again + 50ms
      view: partition
      focus: orders-0
      point: leader
      text: The brokers have restarted, and the leader has every acknowledged record.
      check: [leo(orders-0) >= acked(p1), durable]
  explains: >-
    A write hands data to the page cache, which belongs to the operating system and outlives the process. Only a failure
    of the machine erases it, such as a power loss or a kernel panic. Replication protects against that, unless all
    replicas fail together.
  change:
    variant: power-loss
    after: led-again + 50ms
    view: partition
    focus: orders-0
    point: leader
    text: Cut the power instead of killing the processes.
    result: >-
      After a power loss, each broker has only what happened to reach its disk. The acknowledged records that the leader
      lacks are lost.
    check: [leo(orders-0) < acked(p1), durable]
  in-production:
    metric: LogFlushRateAndTimeMs shows how rarely Kafka flushes.
    check: [never-flushed]
    config: Give replicas separate power supplies. flush.messages=1 flushes every write, at the cost of latency.
  mistakes:
    - Testing durability with kill -9. It leaves the page cache intact.
  read: ["Kafka documentation: Operations, Hardware and OS, Application vs. OS Flush Management", KIP-966]
  questions:
    - ask: Is an acknowledged record on disk?
      subject: Acknowledgements
      answer: >-
        Even with acks=all, an acknowledged record may be only in each replica's page cache. That survives a crash of
        the brokers, but not a power loss on all of them. flush.messages=1 syncs each write first.
      also:
        - Does the broker fsync before it sends the ack?
        - Are messages persisted, or only in memory?
        - What if all brokers crash at the same time?
        - Can a power outage lose committed data?
      view: partition
      focus: orders-0
      evidence:
        - {at: 9s, check: [acked(p1) > 80], verdicts: {never-flushed: holds, durable: holds}}
        - {variant: power-loss, verdicts: {durable: violated}}
        - {variant: power-loss-fsync, verdicts: {durable: holds}}
cluster:
  brokers: 3
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
steps:
  - {id: writing, at: 1s, note: The producer is writing}
  - {id: crash, at: 10s, kill: brokers, as: victims}
  - {id: back, after: crash + 3s, start: $victims}
  - {id: led-again, after: back, when: all-partitions-led, timeout: 25s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: all-gone, sometimes: leader(orders-0) == none}
  - {id: led, eventually: all-partitions-led, within: 11s, of: back}
  - {id: same-log, finally: replicas-identical-below-high-watermark}
  - {id: never-flushed, always: metric(LogFlushRateAndTimeMs) == 0, between: [writing, crash], optional: true}
variants:
  power-loss:
    patch: {steps: {crash: {kill: null, power-off: brokers}}}
    verdicts: {durable: violated}
  power-loss-fsync:
    patch:
      cluster: {topics: {orders: {config: {flush.messages: 1}}}}
      steps: {crash: {kill: null, power-off: brokers}}
    verdicts: {never-flushed: violated}
