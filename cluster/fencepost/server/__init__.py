"""The Kafka implementation: brokers, controllers and their state machines.

With `fencepost.safeguards.enable`, nodes protect data as docs/reference/behavior.md lists. They also differ from Kafka
in these ways, for speed and convenience:

- Writes. A broker appends a producer's next request while the previous one is still being replicated, as long as
  replication takes under 100 ms. Followers fetch up to 20 ms of records at once, and concurrent writes go to disk
  together.
- Replication. A follower starts to copy a new partition at once, and retries after 50 ms if the leader is not ready. In
  Kafka, the first `acks=all` write can wait for `replica.fetch.wait.max.ms`. Several replicas can move between disks at
  the same time.
- First use. The first group or idempotent producer waits up to 5 s for the cluster to prepare, instead of getting a
  retriable error. Kafka's internal topics get fewer replicas if there are too few brokers. A member of a share group,
  or one that subscribes to a pattern, gets its partitions as soon as it joins.
- Admin requests. A broker applies a change before it responds, so the next request sees it. Listing reassignments needs
  no controller.
- Failover. A broker sends its next request to a new active controller as soon as it knows of one. In Kafka, each kind
  of request first has to fail at the old controller.
- Silent connections. A node replaces one within about 4 s, once a new connection works. In Kafka, most kinds of
  request first wait for a timeout of 30 s.
- Fencing. If all brokers are fenced, each still lists itself to clients. Kafka lists none, which can stall librdkafka
  for minutes.
- Shutdown. A stopping broker asks the controller every 50 ms whether it may exit. Stopping a broker that is still
  starting does not count as a crash.
"""
