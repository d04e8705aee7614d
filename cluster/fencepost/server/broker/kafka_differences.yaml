# Intentional differences between Fencepost and Apache Kafka 4.2. docs/reference/kafka.md is generated from this file.
#
#   kafka, fencepost   the behavior of each
#   why                the reason
#   risk               how it can change the outcome of a run; without it, only details or short delays differ
#   seen               the response fields in which `make parity` observes the difference (`*` matches any text).
#                      It fails on a difference that no entry matches, and on an entry that matches no difference.
#                      An entry without `seen` is not visible to clients.

- kafka: Error messages come from Java exceptions, and some errors have none
  fencepost: Messages state the cause and, if there is one, the remedy
  why: They help with diagnosis
  seen:
    - {field: "*error_message", fencepost: "?*"}

- kafka: Some invalid requests cause UNKNOWN_SERVER_ERROR and a stack trace in the log
  fencepost: The error identifies the problem
  why: An internal error does not help the client
  seen:
    - {field: "*error_code", kafka: "UNKNOWN_SERVER_ERROR"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "responses", kafka: "*UNKNOWN_SERVER_ERROR*"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "responses", kafka: "[]", fencepost: "*UNKNOWN_TOPIC_ID*"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "error_code", fencepost: "INVALID_REQUEST"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "acquisition_lock_timeout"}

- kafka: Kafka Streams can use its own group protocol (KIP-1071)
  fencepost: Not supported, and `streams.version` is not advertised. Use `group.protocol=classic`, the default
  why: Task assignment is unrelated to replication
  seen:
    - {api: "ApiVersions", field: "api_keys[88]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[89]", fencepost: "absent"}
    - {api: "ApiVersions", field: "*_features[streams.version]", fencepost: "absent"}
    - {api: "*Configs", conversation: "group_config_streams_*"}

- kafka: Controllers and brokers pull the metadata log (KIP-595)
  fencepost: The Raft leader pushes it, as in the Raft paper. Brokers receive committed records over a stream
  why: Standard Raft is easier to learn
  risk: A slow disk delays a Kafka controller's messages, and can cost it the leadership. On slow links, the leader changes up to 3 s later than in Kafka. The result says so

- kafka: Brokers store the metadata log on disk
  fencepost: Brokers keep metadata in memory and fetch it again at startup
  why: The controllers have the log, and it is small
  risk: If controllers lose committed metadata, brokers keep their data and stop following them. Kafka's may exit instead. The result says so

- kafka: Metadata snapshots are sent in chunks (KIP-630)
  fencepost: A snapshot is one message. Above 64 MiB, no snapshot is taken and the log is not truncated
  why: Test clusters have little metadata

- kafka: Brokers use the Kafka protocol with each other
  fencepost: Nodes use gRPC. A client that fetches with a broker's replica ID is treated as a consumer
  why: Faults can target each inter-node call by name

- kafka: The voter set is static, or can change (KIP-853)
  fencepost: It is static
  why: Membership changes are out of scope
  seen:
    - {api: "ApiVersions", field: "api_keys[80]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[81]", fencepost: "absent"}
    - {api: "DescribeConfigs", field: "*[controller.quorum.bootstrap.servers]*"}
    - {api: "DescribeConfigs", field: "*[controller.quorum.voters]*"}

- kafka: A follower receives a new high watermark with its next records, and lowers its own to a new leader's
  fencepost: It also receives it without records, within 25 ms, and lowers it only by truncation
  why: Consumers see records sooner at low write rates

- kafka: Topic, reassignment and config changes return when they are committed
  fencepost: The responding broker also applies them first, so the next request sees them
  why: A new topic can be used without retries

- kafka: The active controller handles ListPartitionReassignments
  fencepost: The broker responds from its own metadata
  why: Every broker has the metadata

- kafka: DescribeQuorum returns the controllers' Kafka listeners
  fencepost: It returns their gRPC addresses
  why: Controllers have no other listeners
  seen:
    - {api: "DescribeConfigs", field: "*listeners]*", kafka: "*CONTROLLER://*"}

- kafka: Quotas can limit request time, controller mutations and connections
  fencepost: Only produce and fetch byte rates are supported; other quotas are rejected
  why: Byte rates are the most common quotas
  seen:
    - {api: "AlterClientQuotas", field: "*error_code", kafka: "NONE", fencepost: "INVALID_REQUEST"}

- kafka: '`controller_id` in Metadata is a random broker'
  fencepost: It is the live broker with the lowest ID
  why: The same seed must give the same run

- kafka: Metadata lists no brokers while all are fenced
  fencepost: It lists the responding broker
  why: librdkafka drops all addresses after an empty list and stalls for minutes
  risk: A librdkafka client recovers from a complete outage sooner than with Kafka. The result says so

- kafka: A follower serves any consumer that uses Fetch version 11 or later (KIP-392)
  fencepost: It serves only consumers with a rack, and `kafka-replica-verification`. Others are redirected to the leader
  why: A consumer that sends no leader epoch would read stale data without noticing
  risk: A consumer that sends no leader epoch, such as aiokafka, finds a new leader sooner than with Kafka. The result says so
  seen:
    - {api: "Fetch", conversation: "fetching_what_is_not_there", kafka: "NONE", fencepost: "NOT_LEADER_OR_FOLLOWER"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "*partitions[0].high_watermark", fencepost: "-1"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "*partitions[0].last_stable_offset", fencepost: "-1"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "*partitions[0].log_start_offset", fencepost: "-1"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "*partitions[0].records", fencepost: "[]"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "*current_leader*", kafka: "-1"}
    - {api: "Fetch", conversation: "fetching_what_is_not_there", field: "node_endpoints"}

- kafka: '`log.cleaner.threads` compact logs in parallel, with an I/O throttle'
  fencepost: One log is compacted at a time, in steps of a few milliseconds
  why: Compaction shares the broker's only thread

- kafka: A broker can have several log directories
  fencepost: It has one
  why: A cluster on one machine does not need more

- kafka: A deleted segment's file remains for `file.delete.delay.ms`
  fencepost: It is removed immediately
  why: No reader still uses it
  risk: With `storage.capacity` or `disk-full`, Kafka's disk can fill sooner. The result says so

- kafka: A segment without record timestamps ages from its file's modification time
  fencepost: It ages from its last append, or from the broker's start if that is later
  why: A node's disk has no file times
  risk: After a restart, records without timestamps are kept for up to `retention.ms` longer. The result says so

- kafka: Creating an internal topic fails with fewer brokers than its replication factor, which defaults to 3
  fencepost: Unless the config is set, the topic gets one replica per broker
  why: Groups must work on a single broker
  risk: With one or two brokers and default configs, Kafka has no groups or transactions at all. The result says so

- kafka: The first FindCoordinator returns COORDINATOR_NOT_AVAILABLE while the topic is created
  fencepost: It waits up to 5 s for the topic, and InitProducerId does for a block of IDs
  why: The client's first attempt succeeds

- kafka: Until a new coordinator's high watermark catches up, OffsetFetch without `require_stable` may return older offsets
  fencepost: It waits for the high watermark, as it does for Java consumers in both
  why: A coordinator loads only its latest state
  risk: In Kafka, such a client may read records again after a failover. The result says so

- kafka: A transaction coordinator forgets a write that timed out, although it stays in the log
  fencepost: The write takes effect when it is committed. Until then, other changes get CONCURRENT_TRANSACTIONS
  why: The coordinator's state always matches its log
  risk: If a commit cannot be replicated for `transaction.timeout.ms`, Kafka may abort the transaction instead. The result says so

- kafka: A new transaction coordinator writes the markers of prepared transactions at once
  fencepost: It waits until the log that it loaded is committed
  why: A second failover could lose the decision after some markers are written
  risk: While the coordinator's partition cannot commit, `read_committed` consumers wait longer than with Kafka. The result says so

- kafka: A queued verification is replaced by a later one with the same transactional ID
  fencepost: Both are sent
  why: The later one gets the same response

- kafka: If the write of a static member's new ID times out, the coordinator restores the old ID
  fencepost: It keeps the new ID
  why: The new instance retries, and fences the old one in both

- kafka: A classic group is `CompletingRebalance` until its assignment is replicated
  fencepost: It is described as `Stable` once the assignment is written
  why: Its members get the assignment only after that in both

- kafka: Consumer and share groups are described as of the last replicated write
  fencepost: They are described as of the last write
  why: Only admin tools see the difference

- kafka: With `group.protocol=consumer`, regular expressions are resolved in the background, within ten minutes
  fencepost: They are resolved at the next heartbeat after topics or ACLs change
  why: Tests should not have to wait
  seen:
    - {api: "ConsumerGroupHeartbeat", conversation: "consumers_with_expressions", field: "assignment.topic_partitions", kafka: "[]"}
    - {api: "ConsumerGroupHeartbeat", conversation: "consumers_with_expressions", field: "member_epoch"}
    - {api: "ConsumerGroupHeartbeat", conversation: "acls_on_group_members", field: "member_epoch"}
    - {api: "ConsumerGroupDescribe", conversation: "consumers_with_expressions", field: "*_epoch"}

- kafka: A consumer group's metadata hash is XXH3 and includes racks
  fencepost: It is BLAKE2 over topic names, IDs and partition counts
  why: The hash is only compared with itself

- kafka: Share state is written with Kafka requests, as snapshots and updates
  fencepost: It is written over gRPC. Every record in `__share_group_state` is a snapshot, and the topic is compacted
  why: One record type is easier to follow in a trace
  seen:
    - {api: "ApiVersions", field: "api_keys[83]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[84]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[85]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[86]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[87]", fencepost: "absent"}

- kafka: Share groups report their lag (KIP-1226), and a whole batch may exceed `group.share.partition.max.record.locks`
  fencepost: The lag is unknown, and the lock limit is strict
  why: Neither changes which records are delivered

- kafka: A share group member gets its partitions with its second heartbeat, after their state is initialized
  fencepost: It gets them with the first. The leader initializes the state on first use
  why: Members start one heartbeat interval sooner
  seen:
    - {api: "ShareGroupHeartbeat", field: "assignment.topic_partitions", kafka: "[]"}
    - {api: "ShareGroupHeartbeat", field: "member_epoch"}
    - {api: "ShareGroupDescribe", field: "*_epoch"}

- kafka: If a log loses records that a share group has read, the group stalls until the log reaches its old length
  fencepost: The group continues at the new end of the log
  why: Truncation should not stall a group
  risk: After an unclean election, a share group gets records that it would miss in Kafka. The result says so

- kafka: A share group's initial offset and isolation level are group configs only
  fencepost: '`group.share.auto.offset.reset` and `group.share.isolation.level` set cluster-wide defaults'
  why: Tests need less setup

- kafka: Transaction markers and verification use the Kafka protocol
  fencepost: They use gRPC. Clients such as `kafka-transactions` can still send the Kafka requests
  why: Faults can target each inter-node call by name

- kafka: SASL/PLAIN passwords are in the broker's JAAS configuration
  fencepost: PLAIN uses the SCRAM credentials, which `kafka-configs` changes
  why: A user has one password for all mechanisms

- kafka: Keystores can be JKS, PKCS12 or PEM
  fencepost: They must be PEM
  why: Most other tools use PEM

- kafka: A listener's certificates can change at run time, and most security configs can be set per listener
  fencepost: Security configs are read at startup. Only `ssl.client.auth` and `sasl.enabled.mechanisms` take the prefix `listener.name.NAME.`
  why: A broker restarts within a second

- kafka: '`sasl.enabled.mechanisms` and `ssl.enabled.protocols` accept any value at run time'
  fencepost: Unknown values are rejected
  why: A typo would lock out all clients
  seen:
    - {api: "*Configs", conversation: "broker_config_sasl_enabled_mechanisms"}
    - {api: "*Configs", conversation: "broker_config_ssl_enabled_protocols"}

- kafka: Kerberos and tiered storage
  fencepost: Not supported
  why: They need external services

- kafka: Delegation tokens
  fencepost: Not supported
  why: Only the Java client uses them, and OAUTHBEARER works with all clients
  seen:
    - {api: "ApiVersions", field: "api_keys[38]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[39]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[40]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[41]", fencepost: "absent"}

- kafka: Configs of a disabled feature accept any value, such as `local.retention.*` without tiered storage
  fencepost: Configs of unsupported features accept only their defaults
  why: A test should not appear to use a feature that is missing
  seen:
    - {api: "*Configs", conversation: "topic_config_local_retention_*"}
    - {api: "*Configs", conversation: "topic_config_remote_log_*"}

- kafka: '`internal.segment.bytes` accepts any value and returns it as written'
  fencepost: It must be at least 1, and is normalized
  why: An empty segment cannot hold a record
  seen:
    - {api: "*Configs", conversation: "topic_config_internal_segment_bytes"}

- kafka: A power loss can undo unsynced renames and deletes
  fencepost: In the simulator it can undo unsynced writes and replacements of small files; other operations are durable immediately
  why: This matches a journaling file system

- kafka: '`-stray` directories remain until an operator removes them'
  fencepost: They are removed after seven days
  why: They would fill a laptop's disk

- kafka: Retention first runs 30 s after a broker starts (`log.initial.task.delay.ms`)
  fencepost: Unless that config is set, it first runs after `log.retention.check.interval.ms` if that is shorter
  why: A test cluster is only seconds old
  risk: Records can be deleted up to 30 s sooner. The result says so

- kafka: A broker sends corrupt batches unchecked, and may not start with a corrupt checkpoint
  fencepost: A read of a corrupt batch fails with CORRUPT_MESSAGE. Indexes and checkpoints are rebuilt
  why: The file formats differ in their details
  risk: After `damage`, `bit-rot` or `disk-misread`, Kafka may fail in another way. The result says so

- kafka: A broker needs several seconds to start, and more to recover large logs
  fencepost: It starts at once
  why: The time depends on the machine and the data
  risk: Outages are shorter, so add your start-up time to the fault's duration. The result says so if a partition was offline until a restart

- kafka: A producer snapshot has each producer's last batch
  fencepost: It has the last five
  why: A retry is recognized in the same way before and after a restart
  risk: If several responses are lost and the same broker leads again after a restart, Kafka rejects the older retries. The result says so

- kafka: A connection handles one request at a time
  fencepost: A Produce request is appended while the previous one waits for followers, as long as such waits are below 100 ms
  why: Throughput would otherwise be much lower than Kafka's

- kafka: Sessions are checked eight times per `broker.session.timeout.ms`, and a controlled shutdown is approved at a regular heartbeat
  fencepost: A broker is fenced when its session expires, and repeats its shutdown request every 50 ms
  why: Kafka's extra delay is at most a few seconds, and varies from run to run

- kafka: A follower that learns of an election before its new leader waits `replica.fetch.backoff.ms`
  fencepost: It retries once after 50 ms
  why: In Kafka, this race delays only some elections

- kafka: DescribeConfigs lists only Kafka's configs
  fencepost: It also lists the `fencepost.*` configs that are set, such as the safeguards of `up`
  why: They change how a broker behaves
  seen:
    - {api: "DescribeConfigs", field: "*[fencepost.*", kafka: "absent"}

- kafka: The log start offset is saved once a minute (`log.flush.start.offset.checkpoint.interval.ms`)
  fencepost: It is saved at once
  why: Recovery uses it to tell deleted records from lost ones
  risk: If all replicas crash soon after DeleteRecords, Kafka serves the deleted records again. The result says so
