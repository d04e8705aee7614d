lab: v2
name: one-disk-fails
duration: 34s
lesson:
  chapter: Disks and power loss
  title: One of several disks fails
  teaches: A broker with several disks keeps running when one fails, unless that disk holds its metadata log.
  terms:
    log directory: A folder in which a broker stores replicas, usually one for each disk. log.dirs lists them.
  details: [controllers, isr, high-watermark]
  opening: {at: 3s, view: cluster, focus: orders-1}
  predict: >-
    Each broker has two disks. b1 leads orders-0, which is on its /disk1, and orders-1, which is on its /disk2. Then
    /disk2 of b1 fails. What happens?
  choices:
    - b1 shuts down, and both partitions get a new leader
    - b1 copies orders-1 to /disk1 and keeps leading both
    - Only orders-1 gets a new leader
  answer: Only orders-1 gets a new leader
  answer-check: [b1-keeps-leading, orders-1-fails-over]
  observations: [b1-keeps-leading, directory-offline]
  moments:
    - after: fails + 1s
      decides: true
      view: cluster
      focus: orders-1
      point: b1
      text: >-
        A write has failed, so b1 has taken the whole directory offline and reported that to the controller. The
        controller knows which replicas were in it, and has elected b2 for orders-1.
      check: [leader(orders-1) == b2, isr(orders-1).size == 2, metric(OfflineLogDirectoryCount) == 1]
    - after: fails + 4s
      view: partition
      focus: orders-0
      point: b1
      text: orders-0 is on the other disk. Its leader and its ISR have not changed.
      check: [leader(orders-0) == b1, isr(orders-0).size == 3, leader-epoch(orders-0) == 0]
    - after: repaired + 4s
      view: partition
      focus: orders-1
      point: b1
      text: The disk works again, but b1 does not retry an offline directory. Its replica falls further behind.
      check: [isr(orders-1).size == 2, metric(OfflineLogDirectoryCount) == 1]
    - after: rejoined + 500ms
      view: cluster
      focus: orders-1
      point: b1
      text: After a restart, b1 has opened both directories, caught up, and rejoined every ISR.
      check: [isr-full, metric(OfflineLogDirectoryCount) == 0, durable]
  explains: >-
    A replica is stored in exactly one log directory, and the broker reports which one to the controller. When a
    directory fails, the broker names it in its next heartbeat, and the controller moves only the leaderships in it.
    Kafka does not rebuild those replicas on the remaining disks. They stay offline until the broker restarts.
  change:
    variant: metadata-on-that-disk
    after: fails + 1s
    view: cluster
    focus: orders-0
    point: b1
    text: Keep the broker's copy of the metadata log on the disk that fails.
    result: A broker cannot run without its metadata log. b1 exits, so orders-0 loses its leader too.
    check: [leader(orders-0) == none]
  in-production:
    metric: OfflineLogDirectoryCount. A broker with a failed disk still passes a health check of its process or port.
    check: [directory-offline]
    config: metadata.log.dir on a disk of its own. By default, the metadata log is in the first entry of log.dirs.
  mistakes:
    - Waiting for a repaired disk to come back by itself. Only a restart of the broker brings it online.
  read: ["Kafka documentation: Operations, Disks and Filesystem", KIP-112, KIP-858]
cluster:
  brokers: 3
  controllers: 1
  config: {log.dirs: "/disk1,/disk2"}
  topics: {orders: {replicas: [[b1, b2, b3], [b1, b2, b3]], config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all, partitioner: round-robin}
steps:
  - {id: fails, at: 5s, disk-error: b1, directory: /disk2}
  - {id: repaired, after: fails + 6s, heal: fails}
  - {id: restart, after: repaired + 5s, restart: b1}
  - {id: rejoined, after: restart + 1s, when: isr-full, timeout: 30s}
expect:
  - {id: b1-keeps-leading, always: leader(orders-0) == b1, between: [fails, repaired]}
  - {id: orders-1-fails-over, eventually: leader(orders-1) == b2, between: [fails, rejoined]}
  - {id: directory-offline, sometimes: metric(OfflineLogDirectoryCount) > 0}
  - {id: durable, finally: no-lost-acks}
variants:
  metadata-on-that-disk:
    patch: {cluster: {config: {metadata.log.dir: /disk2}}}
    verdicts: {b1-keeps-leading: violated}
