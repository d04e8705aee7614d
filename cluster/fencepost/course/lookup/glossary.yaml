# The glossary of the manual, the terminal and the web UI. After a change, run `make generate`.
#
#   text      the definition, in Markdown
#   also      other names by which a search finds it. Case, punctuation and a plural s do not matter
#   lesson    the lesson that shows it best
#   tooltip   a regular expression for the words that the web UI explains with it. If two match, the earlier one wins

Kafka:
  Last stable offset (LSO):
    text: >-
      The first offset of the oldest open transaction, or the high watermark if that is lower. `read_committed`
      consumers stop there.
    lesson: last-stable-offset
    tooltip: last stable offset|read_committed
  High watermark (HW):
    text: >-
      The offset after the last committed record. The leader knows that every in-sync replica has all records before it,
      so consumers may read up to it.
    also: [HWM, watermark]
    lesson: high-watermark
    tooltip: high watermark
  Log end offset (LEO):
    text: The offset that a replica's next record will get.
    also: [log end]
    lesson: high-watermark
    tooltip: log end|next offset
  Synced:
    text: Forced to disk, or *flushed*. Synced records survive a power loss. Later ones may be only in the page cache.
    also: [fsync, flush, flushed]
    lesson: crash-is-not-power-loss
    tooltip: synced
  '`min.insync.replicas`':
    text: >-
      The smallest ISR with which a partition accepts `acks=all` writes. The leader counts as one, and the default is 1.
      A value above the number of replicas counts as that number.
    also: [min ISR, minimum in-sync replicas]
    lesson: isr-of-one
    tooltip: min\.insync\.replicas|min ISR
  '`acks=all`':
    text: >-
      The leader responds when every in-sync replica has the record. That may be the leader alone, unless
      `min.insync.replicas` requires more.
    lesson: leader-crash
    tooltip: acks=all
  '`acks=1`':
    text: The leader responds as soon as it has the record, without waiting for any follower.
    lesson: acks-1-loses
    tooltip: acks=1
  '`acks=0`':
    text: The producer gets no response, so it cannot know whether a record was stored.
    lesson: acks-0-never-knows
    tooltip: acks=0
  Acknowledged:
    text: The producer received a successful response. `acks` determines how many replicas have the record by then.
    also: [acknowledgement, acknowledgment]
    lesson: acks-1-loses
    tooltip: acknowledge\w*|acked
  Under-replicated:
    text: At least one replica of the partition is not in the ISR.
    also: [URP, under-replicated partition]
    lesson: flapping-isr
    tooltip: under-replicated
  Offline partition:
    text: A partition without a running leader. It can be neither written nor read.
    also: [offline]
    lesson: leader-crash
    tooltip: offline
  Out of sync:
    text: >-
      Not in the ISR, because its broker is down, cut off or too slow. The leader no longer waits for such a replica,
      which rejoins once it has caught up.
    lesson: flapping-isr
    tooltip: out of (sync|the ISR)|not in sync
  ISR:
    text: >-
      In-sync replicas: the leader, and the followers that keep up with it. The next leader is normally one of them,
      because they have every committed record. A follower leaves when it lags for `replica.lag.time.max.ms`, or its
      broker is fenced or shuts down. The leader tracks its followers, and the controller records each change.
    also: [in-sync replica, in sync]
    lesson: flapping-isr
    tooltip: in[ -]sync|\bISRs?\b
  ELR:
    text: >-
      Eligible leader replicas: replicas outside the ISR that are known to have every committed record, so they can be
      elected safely. A partition has them only while its ISR is smaller than `min.insync.replicas`.
    also: [eligible leader replica]
    lesson: last-replica-standing
    tooltip: \bELR\b
  Session:
    text: The time for which a broker or a group's member counts as alive after its last heartbeat. Then the broker is fenced, or the member removed.
  Zombie:
    text: >-
      A leader, producer or group member that has been replaced but still acts, for example after a pause. Its old epoch
      gets it rejected.
    also: [stale leader]
    lesson: zombie-leader
    tooltip: stale leader|still acts as (the )?leader|zombie
  Fencing:
    text: Excluding a broker that missed its heartbeats, so that it cannot lead, or a client with an old epoch.
    also: [fence, fenced]
    lesson: leader-crash
    tooltip: fenced?
  Unclean election:
    text: The election of a leader that may lack committed records, which are then lost.
    also: [unclean leader election]
    lesson: unclean-election
    tooltip: unclean
  Preferred replica:
    text: The first in a partition's list of replicas. Kafka periodically makes it the leader again.
    also: [preferred leader]
    lesson: leaders-do-not-come-home
    tooltip: preferred
  Epoch:
    text: >-
      A counter that increases when a role changes hands, so that the previous holder's requests can be rejected. A
      partition's is its *leader epoch*, which `top` shortens to `epoch`. Raft's is its *term*.
    also: [leader epoch]
    lesson: truncation-by-epoch
    tooltip: \bepochs?\b
  Truncation:
    text: A follower's removal of the records at the end of its log that its new leader lacks.
    also: [truncate]
    lesson: truncation-by-epoch
    tooltip: truncat\w+
  Controller:
    text: >-
      A server that keeps the cluster's metadata. The active one elects partition leaders. Fencepost names them `c1`,
      `c2`, ....
    lesson: controller-quorum-lost
    tooltip: controllers?
  Term:
    text: >-
      A number that increases with each controller election. KRaft calls it the epoch. A term has at most one leader.
    lesson: no-split-brain
    tooltip: \bterm\b
  Vote:
    text: Each controller has one vote per term. A candidate needs a majority of all controllers.
    lesson: no-split-brain
    tooltip: \bvote[sd]?\b
  Commit index:
    text: The last metadata entry that is known to be on a majority of the controllers.
    lesson: controller-quorum-lost
    tooltip: commit index
  Lost record:
    text: A record that was acknowledged, but is no longer in the leader's log.
    also: [data loss]
    lesson: acks-1-loses
    tooltip: \blost\b
  Committed offset:
    text: The position from which a consumer group resumes.
    lesson: commit-before-or-after
    tooltip: committed (offsets?|\d+)
  Committed:
    text: >-
      A record is committed once the leader knows that the whole ISR has it, and the ISR has at least
      `min.insync.replicas` members. Consumers may then read it. An offset is committed when a group has saved it, and a
      transaction when it has ended successfully.
    also: [commit, committed record, committed message, committed transaction]
    lesson: high-watermark
    tooltip: \bcommit(ted|s)?\b
  Position:
    text: The offset of the next record that a consumer's poll will return. It exists only in the consumer's memory.
    lesson: commit-before-or-after
    tooltip: \bposition\b
  Next to process:
    text: >-
      The first record that the application has not finished. Kafka does not know it: the consumer's position is already
      at the end of the polled batch.
    lesson: commit-before-or-after
    tooltip: next to process
  Rebalance:
    text: >-
      The redistribution of partitions among the members of a consumer group. It starts a new *generation*, and commits
      from older ones are rejected.
    also: [rebalancing]
    lesson: rebalance-storm
    tooltip: generation|rebalanc\w+
  Share group:
    text: >-
      Consumers that share partitions like a queue. Each record is locked for one member, which accepts it, rejects it,
      or releases it for another attempt. The group's *start offset* is that of its oldest unfinished record.
    lesson: share-groups
    tooltip: share groups?
  Compaction:
    text: The removal of each record that a newer one with the same key has replaced.
    also: [log compaction]
    lesson: compaction
    tooltip: compact\w+
  Retention:
    text: The deletion of old records, by their age or the size of the log.
    lesson: retention
    tooltip: retention|log start
  Consumer group:
    text: Consumers with the same `group.id`. Each partition is read by one of them.
    also: [group.id]
    lesson: sharing-work
    tooltip: \bgroups?\b
  Lag:
    text: >-
      How many records a consumer or a follower is behind. A group's lag is the distance from its committed offset to
      the high watermark.
    lesson: commit-before-or-after
    tooltip: \blag\b
  Transaction:
    text: Writes that `read_committed` consumers see either completely or not at all.
    lesson: zombie-producer
    tooltip: transactions?
  Coordinator:
    text: The broker that manages a consumer group or a transactional ID.
    lesson: coordinator-is-a-partition
    tooltip: coordinator
  Unknown outcome:
    text: No response arrived. The record may be stored, so a retry may duplicate it.
    lesson: retries-duplicate
    tooltip: unknown
  Produce:
    text: The request that sends batches of records to a partition's leader.
    lesson: acks-1-loses
    tooltip: \bProduce\b
  Fetch:
    text: The request with which consumers and followers read records. A follower's Fetch also reports its log end.
    lesson: high-watermark
    tooltip: \bFetch(es)?\b
  Leader:
    text: The replica that accepts writes. The other replicas copy its log.
    lesson: leader-crash
    tooltip: \bleads?\b|\bleaders?\b
  Follower:
    text: A replica that copies the leader's log by fetching from it, and can replace it.
    lesson: why-replicas
    tooltip: followers?
  Replica:
    text: One broker's copy of a partition.
    lesson: why-replicas
    tooltip: replicas?\b
  Producer:
    text: A client that writes records.
    lesson: topics-and-offsets
    tooltip: producers?
  Consumer:
    text: A client that reads records in offset order.
    lesson: topics-and-offsets
    tooltip: consumers?
  Offset:
    text: A record's position in its partition. `orders-0@23` is offset 23 of `orders-0`.
    lesson: topics-and-offsets
    tooltip: \boffsets?\b
  Network partition:
    text: A failure that splits machines into groups that cannot reach each other.
    lesson: no-split-brain
    tooltip: network partition
  Partition:
    text: An ordered log that holds part of a topic. `orders-0` is partition 0 of `orders`.
    lesson: topics-and-offsets
    tooltip: \bpartitions?\b
  '`acks`':
    text: 'What a producer waits for: nothing (`0`), the leader (`1`), or all in-sync replicas (`all`).'
    lesson: acks-1-loses
  ACL:
    text: A rule that allows or denies a user an operation.
    lesson: group-without-read
  At-least-once:
    text: Every record is processed, but a failure can make some be processed again.
    lesson: commit-before-or-after
  Broker:
    text: A server that stores partitions and serves clients. Fencepost names them `b1`, `b2`, ....
    lesson: topics-and-offsets
  Dead-letter topic:
    text: A topic for the inputs that a service gives up on. Each of its records is a *dead letter*.
  Exactly-once:
    text: >-
      Every record has its effect once, even after a failure. Kafka provides it with transactions, for output that goes
      to Kafka.
    also: [EOS]
    lesson: zombie-producer
  Feature level:
    text: A number that turns on a change of the protocol for the whole cluster.
  Idempotent producer:
    text: A producer that numbers its batches, so that a retry is not stored twice.
    also: [idempotence, idempotent, enable.idempotence]
    lesson: retries-duplicate
  Internal topic:
    text: >-
      A topic in which Kafka stores groups (`__consumer_offsets`), transactions (`__transaction_state`) or share groups'
      progress (`__share_group_state`).
    lesson: coordinator-is-a-partition
  KIP:
    text: 'Kafka Improvement Proposal: one of Kafka''s design documents.'
  KIP-848 group:
    text: >-
      A consumer group with `group.protocol=consumer`, whose partitions the broker assigns. Other consumer groups are
      *classic*.
    also: [KIP-848]
    lesson: incremental-rebalance
  KRaft:
    text: Kafka's way of keeping metadata in a log that the controllers replicate with Raft. It replaced ZooKeeper.
    also: [Raft, ZooKeeper]
    lesson: raft-election
  Listener:
    text: An address at which a server accepts clients.
  Log directory:
    text: One of a broker's disks, listed in `log.dirs`. Using several is called JBOD.
    also: [JBOD]
    lesson: one-disk-fails
  Bootstrap:
    text: >-
      A client's first contact with a cluster. It asks one of the brokers in `bootstrap.servers` for metadata, and then
      connects to the brokers that the metadata names.
    also: [bootstrapping, bootstrap server, bootstrap broker]
    lesson: why-replicas
  Metadata:
    text: >-
      The description of a cluster: its brokers and their addresses, its topics, and each partition's replicas, leader
      and ISR. The controllers keep it, and a client can request it from any broker.
    also: [cluster metadata]
    lesson: leader-crash
  Metadata image:
    text: A node's view of the cluster, built from the metadata log.
  Metadata log:
    text: The log in which the controllers keep the cluster's metadata, such as its topics and their leaders.
    lesson: majority-commits
  Outbox:
    text: >-
      A database table into which a service writes its events, in the same transaction as its data. A relay then sends
      them to Kafka.
  Page cache:
    text: The memory in which written data waits until it is *synced*, or forced to disk.
    lesson: crash-is-not-power-loss
  Pre-vote:
    text: A trial election, so that a controller starts a new term only if it can win.
    lesson: pre-vote
  Quorum:
    text: >-
      The controllers, which agree on metadata through the Raft protocol. A majority must be running, and a change is
      committed once a majority has it.
    lesson: controller-quorum-lost
  Rack:
    text: A group of nodes that can fail together, such as an availability zone.
    also: [rack awareness, broker.rack]
    lesson: power-fails-everywhere
  Segment:
    text: One of the files that hold a replica's log.
    lesson: retention
  Tombstone:
    text: A record with a key and a null value. Compaction removes the key's earlier records, and later the tombstone.
    lesson: compaction
  Transaction marker:
    text: A record that ends a transaction in one partition, as committed or aborted.
    also: [marker]
    lesson: isolation-level
  Voter, observer:
    text: A controller that counts towards the quorum's majority, and one that only copies the metadata log.
    lesson: replacing-a-controller
  Replication:
    text: >-
      Keeping each partition on several brokers, so that it survives the failure of one. Producers write to the leader,
      and followers fetch from it asynchronously. With `acks=all`, the leader waits for those in the ISR.
    also: [replicate, replicated, fault tolerance, fault tolerant, high availability, redundancy]
    lesson: why-replicas
  Replica assignment:
    text: >-
      A partition's list of brokers. The controller spreads a new partition's replicas over racks, and then over
      brokers, with at most one per broker. They stay there when brokers fail or are added, until a reassignment.
    also: [replica placement]
    lesson: replication-factor
  Replication factor:
    text: >-
      The number of replicas of each partition, including the leader. It cannot exceed the number of brokers. The
      default is 1, and 3 is usual. Each further replica tolerates one more failure, and costs disk space and traffic.
    also: [RF]
    lesson: why-replicas
  Reassignment:
    text: A change of a partition's list of replicas. It moves the partition, or changes its replication factor.
    also: [reassign]
    lesson: replication-factor
  Leader election:
    text: >-
      The controller's choice of a partition's new leader, normally the first available in-sync replica in its list of
      replicas.
    also: [failover]
    lesson: leader-crash
  Controlled shutdown:
    text: >-
      A stop in which a broker first has its leaderships moved to other replicas, and then syncs its logs. Clients look
      up the new leaders and retry there.
    also: [graceful shutdown, clean shutdown]
    lesson: grace-period
  Rolling restart:
    text: >-
      Restarting one broker at a time, as for an upgrade or a patch. With three replicas and `min.insync.replicas=2`,
      `acks=all` writes continue and none is lost, if each broker rejoins the ISR before the next one stops.
    also: [rolling upgrade, rolling update]
    lesson: grace-period
  Durability:
    text: >-
      Whether acknowledged records survive failures. It usually takes three replicas, `acks=all`,
      `min.insync.replicas=2` and no unclean elections.
    also: [durable]
    lesson: isr-of-one

Client configs:
  '`client.rack`':
    text: A consumer's location. Brokers with a rack-aware `replica.selector.class` direct it to a replica there.
  '`delivery.timeout.ms`':
    text: How long a producer tries to deliver a record, including all retries.
  '`enable.auto.commit`':
    text: Whether a consumer periodically commits the offsets of the records that it has polled.
  '`group.instance.id`':
    text: >-
      A member's permanent name. If it restarts within its session timeout, it keeps its partitions without a rebalance.
  '`max.in.flight.requests.per.connection`':
    text: >-
      How many requests a producer sends before it waits for a response. Above 1, retries can reorder records unless it
      is idempotent.
  '`max.poll.records`':
    text: The most records that one poll returns.
  '`request.timeout.ms`':
    text: How long a client or a broker waits for a response before it gives up on that attempt.
  '`retry.backoff.ms`':
    text: How long a client waits before its first retry of a request.
  '`session.timeout.ms`':
    text: How long a classic group waits for a member's heartbeat before removing it.

Errors:
  '`NOT_ENOUGH_REPLICAS`':
    text: The ISR is smaller than `min.insync.replicas`, so the leader rejected an `acks=all` write without storing it.
    also: [Not enough in-sync replicas, fewer in-sync replicas than required]
    lesson: flapping-isr
  '`NOT_ENOUGH_REPLICAS_AFTER_APPEND`':
    text: >-
      The leader stored an `acks=all` write, but the ISR then fell below `min.insync.replicas`. Without idempotence, a
      retry can duplicate the record.
    also: [written to insufficient number of in-sync replicas, but to fewer in-sync replicas than required]
    lesson: flapping-isr
  '`NOT_LEADER_OR_FOLLOWER`':
    text: >-
      The broker does not lead the partition, usually because a new leader was elected. The client refreshes its
      metadata and retries.
  '`LEADER_NOT_AVAILABLE`':
    text: The partition has no leader. It is new, or no replica that may be elected is running.
  '`FENCED_LEADER_EPOCH`':
    text: The request has an older leader epoch than the broker, so its sender missed an election.
    also: [Leader epoch is older than broker epoch]
  '`UNKNOWN_LEADER_EPOCH`':
    text: The request has a newer leader epoch than the broker, which has not learned of the election yet.
    also: [Leader epoch is newer than broker epoch]
  '`OFFSET_NOT_AVAILABLE`':
    text: A new leader's high watermark has not caught up, so it cannot report the latest offset yet.
    also: [Leader high watermark is not caught up]
  '`INVALID_REPLICATION_FACTOR`':
    text: The replication factor is below 1, or larger than the number of brokers.
    also: [larger than available brokers]
    lesson: replication-factor
  '`INVALID_REPLICA_ASSIGNMENT`':
    text: A list of replicas is invalid. For example, it names a broker twice, or one that is not registered.
  '`REQUEST_TIMED_OUT`':
    text: >-
      A broker gave up waiting, as for the followers with `acks=all`, or the client's own timeout expired. The write may
      still be stored.
    also: [Message timed out]
  '`NETWORK_EXCEPTION`':
    text: The connection failed before the response arrived. The request may have taken effect.
    also: [DisconnectException, Broker transport failure]
  '`KAFKA_STORAGE_ERROR`':
    text: The disk that holds the replica's log directory has failed or is full.
    also: [Disk error when trying to access log file]
  '`OFFSET_OUT_OF_RANGE`':
    text: >-
      The log does not have the consumer's offset, usually because retention deleted it. `auto.offset.reset` decides
      where the consumer continues.
  '`UNKNOWN_TOPIC_OR_PARTITION`':
    text: The broker does not know the partition. The topic was never created, was deleted, or is very new.
  '`MESSAGE_TOO_LARGE`':
    text: A batch exceeds the topic's `max.message.bytes`, or a record exceeds the producer's own limit.
    also: [Message size too large]
  '`OUT_OF_ORDER_SEQUENCE_NUMBER`':
    text: An idempotent producer's batch does not follow the last one that the leader has.
  '`COORDINATOR_NOT_AVAILABLE`':
    text: The coordinator's partition of an internal topic is offline, cannot be written, or is still being created.
  '`NOT_COORDINATOR`':
    text: This broker is not the coordinator of the group or transaction. The client looks it up again.
  '`REBALANCE_IN_PROGRESS`':
    text: The group is rebalancing, so the member must join again.
  '`STALE_MEMBER_EPOCH`':
    text: The member's assignment has changed, so it must retry after its next heartbeat.
  '`UNKNOWN_MEMBER_ID`':
    text: The group has removed this member, for example after its session timeout.
    also: [Unknown member]
  '`CommitFailedException`':
    text: >-
      The consumer is no longer in its group, so it cannot commit. Usually it took longer than `max.poll.interval.ms`
      between polls.
    lesson: max-poll-eviction
  '`PRODUCER_FENCED`':
    text: The producer's epoch is old, usually because a newer producer has its `transactional.id`. It must close.
  '`INVALID_PRODUCER_EPOCH`':
    text: The producer's epoch is old, because it was replaced or its transaction timed out.
    also: [operation with an old epoch]
  '`GROUP_AUTHORIZATION_FAILED`':
    text: The ACLs do not give the user permission for the consumer group.
    also: [Not authorized to access group]
  '`SASL_AUTHENTICATION_FAILED`':
    text: The broker rejected the login, for example because the password is wrong.
    also: [AuthenticationException]
  '`CONCURRENT_TRANSACTIONS`':
    text: The producer's previous transaction is still ending. The client retries.
  '`COORDINATOR_LOAD_IN_PROGRESS`':
    text: The coordinator is still loading its state, or the broker has no producer IDs yet. The client retries.
  '`INVALID_TXN_STATE`':
    text: The request does not fit the transaction's state, such as a commit after an abort.
  '`MEMBER_ID_REQUIRED`':
    text: A normal step of joining a group. The consumer joins again with the ID in the response.
  '`REPLICA_NOT_AVAILABLE`':
    text: The broker does not have that replica, for example because a reassignment has not created it yet.
  '`TOPIC_ALREADY_EXISTS`':
    text: The topic exists. An earlier attempt that timed out may have created it.
  '`TRANSACTION_ABORTABLE`':
    text: The transaction cannot continue. The producer may abort it and begin another.
  '`INCONSISTENT_TOPIC_ID`':
    text: The request's topic ID differs from that of the broker's log, because the topic was deleted and created again.
  '`UNKNOWN_TOPIC_ID`':
    text: The broker knows no topic with that ID. The topic was deleted, or is very new.
  '`NEW_LEADER_ELECTED`':
    text: The controller accepted a leader's change to the ISR, which completed a reassignment and replaced that leader.

Fencepost:
  Aborted:
    text: Written in a transaction that was rolled back.
  Accepted, released, archived, locked, redelivered:
    text: >-
      A share group's [outcomes](results.md#outcomes). A member holds a *locked* record, and a *redelivered* one was
      handed out again.
  Anomaly:
    text: >-
      A lost, duplicated, reordered or skipped record. It is *permitted* if Kafka may do the same with that
      configuration.
  Backend:
    text: 'Where a scenario runs: `sim`, `local`, `docker` or `kafka`.'
  Backlog:
    text: The records that are still waiting for an acknowledgement, or for a reader. CSV and JSON call it `pending`.
  Baseline:
    text: The run without faults with which `fencepost test` starts.
  Before its first position:
    text: >-
      Records before the offset at which a group started, as with `auto.offset.reset=latest`. They do not count as
      skipped. For a share group, results say *before its first start offset*.
  Case:
    text: One [standard failure](failures.md#cases) with one target, such as the crash of a topic's leader.
  Check:
    text: A condition or invariant that a scenario or test expects to hold.
  Condition:
    text: An expression about the cluster, such as `isr(orders-0).size == 3`.
  Contract:
    text: A statement of which outcomes are correct. The check `contract` derives it from the configuration, and `fencepost test` is given one for a service's outputs.
  Copier:
    text: A built-in client that reads one topic and writes a copy of each record to another, with or without transactions.
  Delivered, processed, repeated:
    text: >-
      A record is *delivered*, or *received*, once a group has fetched it. It is *processed* once the application
      reports that it finished it, and *repeated* if that happened more than once.
  Dependency:
    text: Another server that a tested service uses, such as its database.
  Explore:
    text: Run a scenario under many random fault schedules.
  Failed send:
    text: A send that [certainly did not take effect](figures.md).
  Fault:
    text: An injected failure. To *heal* it is to undo it.
  Figure:
    text: A [measurement](figures.md) of a run, such as its lost records.
  Goal:
    text: What a consumer must do with its input, [stated in a test](python.md#goals).
  Harm:
    text: A figure that a healthy run would not have, such as lost records or a long wait. `--why` looks for its cause.
  Held record:
    text: An output that a service writes only when more input arrives.
  History:
    text: An ordered log of events. A result shows the history of a harmed record, and checks read [that of a client](../checks.md#histories).
  Hit:
    text: A message, request or disk operation that a fault affected.
  Inconclusive:
    text: Neither passed nor failed, because evidence is missing. Such a check has *no verdict*.
  Invariant:
    text: A named rule about a whole run, such as `no-lost-acks`.
  Link:
    text: The traffic from one node or client to another, written `b1 -> b2`.
  Lower bound:
    text: >-
      The length of a wait that had not ended when the faults were healed, so that it could have been longer. Results
      show it with `≥` or "at least".
  Mark:
    text: The time from which checks examine a running cluster. `mark()` sets one at the start of a test.
  Mission:
    text: An exercise that you solve by injecting faults into a simulated cluster in the web UI.
  Moment:
    text: A point at which a lesson's run stops and shows a text.
  Node:
    text: A broker or a controller.
  Operator step:
    text: An administrative action, such as a reassignment or a config change.
  Outage:
    text: >-
      A period in which a client, a partition or the controllers made no progress. The *total outage* adds up such
      periods. An offline partition is one cause, and too few in-sync replicas are another.
    also: [downtime]
  Overtime:
    text: >-
      The [part of a run](runs.md#overtime) after its `duration` in which the load stops and the faults stay, so
      that the open waits end or time out.
  Playground:
    text: A simulated cluster in the web UI that you break by hand.
  Probe:
    text: A record that a run sends after its `duration`, only to find whether writes work. It is in no count.
  Profile:
    text: >-
      A set of timeouts: `kafka` (the defaults), `fast` (about a tenth) or `steady` (like `fast`, but slower to give up
      on a node).
  Read-back:
    text: 'The end of a run: after all faults are healed, every partition is read in full.'
  Recovery:
    text: The time from a fault until a client or a service works again.
  Remark:
    text: A [note in a result](results.md#remarks) on what the run did not cover, or did differently from the scenario.
  Report:
    text: The HTML page of a result.
  Safeguards:
    text: Fencepost's [optional improvements on Kafka](behavior.md#safeguards).
  Scenario:
    text: A YAML file with a cluster, clients, steps and checks.
  Schedule:
    text: The faults of a run and their timing.
  Scope:
    text: The [time that a check covers](scenarios.md#checks).
  Screened:
    text: >-
      Tried by `--why` in [shorter or lighter runs](why-and-tune.md#screening). A change that is *only screened* did
      not help there.
  Seed:
    text: The number that determines every random choice in a simulated run.
  Selector:
    text: A name or role that a fault targets, such as `leader(orders-0)`.
  Shrink:
    text: Reduce a failing scenario to a smaller one that still fails.
  Simulator:
    text: Runs Fencepost's broker code with virtual time and a simulated network and disks.
  Sink:
    text: An HTTP API that `fencepost test` serves. Your service's requests to it count as outputs.
  Skipped:
    text: A group moved past the record, or the log removed it, before it was processed or delivered.
  Stall:
    text: An outage of a client or a [tested service](service-tests.md#waits).
  Start-up:
    text: The time in which a client first connects, or joins its group. A result's longest wait omits it.
  Step:
    text: An entry in a scenario that says when to act, and usually names a fault.
  Stored, blocked, removed, rejected, dropped:
    text: A record's [outcomes in its topic](results.md#outcomes).
  Supervisor:
    text: The process that `fencepost up` leaves running to manage the nodes.
  Sweep:
    text: The runs of a scenario with every combination of some settings.
  Threshold:
    text: The value in a [range](experiments.md#ranges) at which checks begin to fail.
  Trace:
    text: The events of a run, from which results and reports are derived. The command `trace` draws its messages.
  Variant:
    text: A named set of changes to a scenario.
  Verdict:
    text: >-
      The outcome of a check or a run: pass, fail or inconclusive.
  Wait, delay:
    text: >-
      The [time](results.md#delays) from the send of one record until its producer had the outcome, or its reader
      finished it. A check calls it `delay`.
  Watcher:
    text: The process with which `fencepost attach` observes nodes that it did not start.
  Window:
    text: The values of a setting with which every check holds, as a sweep or `tune` found them.
  Workload, built-in client:
    text: A producer or consumer that a scenario runs itself.
