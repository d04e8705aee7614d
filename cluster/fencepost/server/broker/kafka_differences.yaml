# Intentional differences between Fencepost and Apache Kafka 4.2. docs/reference/kafka.md is generated from this file.
#
#   kafka, fencepost   the behavior of each
#   why                the reason
#   internal           true if a user cannot act on the difference; the manual then leaves it out
#   risk               how it can change the outcome of a run; without it, only details or short delays differ
#   warning            with `risk`: the ID of the detector in scenario/run/checks/kafka_notes.py that warns about it
#   seen               the response fields in which `make parity` observes the difference (`*` matches any text).
#                      It fails on a difference that no entry matches, and on an entry that matches no difference.
#                      An entry without `seen` is not visible to clients.

- kafka: Error messages come from Java exceptions
  fencepost: The texts differ, so test for the error code
  why: Messages that state the cause and the remedy help with diagnosis
  seen:
    - {field: "*error_message", fencepost: "?*"}

- kafka: Some invalid requests get UNKNOWN_SERVER_ERROR
  fencepost: They get a specific error code
  why: An internal error does not help the client
  internal: true
  seen:
    - {field: "*error_code", kafka: "UNKNOWN_SERVER_ERROR"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "responses", kafka: "*UNKNOWN_SERVER_ERROR*"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "responses", kafka: "[]", fencepost: "*UNKNOWN_TOPIC_ID*"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "error_code", fencepost: "INVALID_REQUEST"}
    - {api: "ShareFetch", conversation: "rejected_share_fetches", field: "acquisition_lock_timeout"}

- kafka: Kafka Streams can let the brokers assign its tasks, with `group.protocol=streams` (KIP-1071)
  fencepost: That is not supported. Use `group.protocol=classic`, the default. The feature `streams.version` has no effect, and is listed only after an upgrade has raised it
  why: Task assignment is unrelated to replication
  seen:
    - {api: "ApiVersions", field: "api_keys[88]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[89]", fencepost: "absent"}
    - {api: "ApiVersions", field: "*_features[streams.version]", fencepost: "absent"}
    - {api: "*Configs", conversation: "group_config_streams_*"}

- kafka: Controllers and brokers fetch the metadata log from the active controller (KIP-595)
  fencepost: The active controller sends it to them, as in the Raft paper
  why: Standard Raft is easier to learn
  risk: On Kafka, a slow disk can make another controller take over. On a slow network, or if connections between controllers fall silent, the active controller can be replaced at another time. Neither has a quorum while a round trip exceeds `controller.quorum.request.timeout.ms`
  warning: raft-push

- kafka: Brokers store the metadata log on disk
  fencepost: Brokers keep metadata in memory and fetch it again at startup
  why: The controllers have the log, and it is small
  risk: If the controllers lose metadata, as when all their disks are erased, brokers keep their records and ignore the controllers. Kafka's brokers may exit instead
  warning: metadata-in-memory

- kafka: A snapshot of the cluster's metadata can have any size (KIP-630)
  fencepost: A snapshot is held in memory. Above 64 MiB, none is taken, and the metadata log keeps growing
  why: Test clusters have little metadata

- kafka: A node that is behind fetches up to 8 MiB of metadata at a time, which can time out again and again on a slow link
  fencepost: It gets 64 KiB at a time, so it catches up on slower links, but needs more round trips
  why: A small message arrives within the request timeout
  internal: true

- kafka: Brokers use the Kafka protocol with each other
  fencepost: Brokers use gRPC. So a Kafka broker cannot join the cluster, and a client that poses as a follower is treated as a consumer
  why: Faults can target each inter-node call by name

- kafka: A cluster with a fixed set of controllers can be upgraded, so that controllers can be added (KIP-853)
  fencepost: To add controllers later, create the cluster with `--voters`. The feature `kraft.version` is 1 either way
  why: Clusters and scenarios of earlier releases keep their behavior

- kafka: A new controller can join at any address
  fencepost: Every controller that will ever join must exist when the cluster is created
  why: The active controller connects to the others, and local ports change at each start
  seen:
    - {api: "DescribeConfigs", field: "*[controller.quorum.bootstrap.servers]*"}
    - {api: "DescribeConfigs", field: "*[controller.quorum.voters]*"}

- kafka: A starting broker listens once it is unfenced
  fencepost: It listens once it has registered, and lists itself in Metadata if all brokers are still fenced
  why: It is reachable as soon as it is announced
  internal: true

- kafka: An unclean cancellation of a reassignment puts the first original replica in the ISR, even if it is down
  fencepost: The ISR then stays empty, and the first original replica that returns is elected
  why: The checks require that no fenced broker is in an ISR
  internal: true

- kafka: DescribeQuorum returns the controllers' Kafka listeners
  fencepost: It returns their gRPC addresses
  why: Controllers have no other listeners
  internal: true
  seen:
    - {api: "DescribeConfigs", field: "*listeners]*", kafka: "*CONTROLLER://*"}

- kafka: Quotas can limit a client's request time, its connections, and how fast it creates or deletes partitions
  fencepost: Only byte rates are enforced. `request_percentage` and `controller_mutation_rate` are stored with a warning, and IP quotas are rejected
  why: Byte rates are the most common quotas
  seen:
    - {api: "AlterClientQuotas", field: "*error_code", kafka: "NONE", fencepost: "INVALID_REQUEST"}

- kafka: '`controller_id` in Metadata is a random broker'
  fencepost: It is the live broker with the lowest ID
  why: The same seed must give the same run
  internal: true

- kafka: '`log.cleaner.threads` compact logs in parallel, with an I/O throttle'
  fencepost: One log is compacted at a time, in steps of a few milliseconds
  why: Compaction shares the broker's only thread
  internal: true

- kafka: The paths in `log.dirs` are directories of the machine
  fencepost: They are names of folders in the node's data directory, and an empty one is formatted at startup
  why: All brokers share one machine and one config

- kafka: If a broker crashes at the end of moving a replica to another disk, an incomplete copy can replace the original
  fencepost: The copy catches up first
  why: The checks treat a move as something that loses no records
  risk: Kafka can lose that replica's last records
  warning: interrupted-move

- kafka: New logs take turns among the log directories in the order of a hash table, leaders first
  fencepost: They take turns in the order of their partitions, leaders first
  why: Each directory gets as many leaders and followers as on Kafka
  internal: true

- kafka: A queued verification is replaced by a later one with the same transactional ID
  fencepost: Both are sent
  why: The later one gets the same response
  internal: true

- kafka: A classic group is `CompletingRebalance` until its assignment is replicated
  fencepost: It is described as `Stable` once the assignment is written
  why: Its members get the assignment only after that in both
  internal: true

- kafka: Consumer and share groups are described as of the last replicated write
  fencepost: They are described as of the last write
  why: Only admin tools see the difference
  internal: true

- kafka: A consumer group's metadata hash is XXH3 and includes racks
  fencepost: It is BLAKE2 over topic names, IDs and partition counts
  why: The hash is only compared with itself
  internal: true

- kafka: Share state is written with Kafka requests, as snapshots and updates
  fencepost: It is written over gRPC. Every record in `__share_group_state` is a snapshot, and the topic is compacted
  why: One record type is easier to follow in a trace
  internal: true
  seen:
    - {api: "ApiVersions", field: "api_keys[83]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[84]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[85]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[86]", fencepost: "absent"}
    - {api: "ApiVersions", field: "api_keys[87]", fencepost: "absent"}

- kafka: After a share group's offsets are reset, its lag is unknown until a delivery ends (KIP-1226)
  fencepost: The lag is shown at once. The first unfinished offset is shown up to date, whereas Kafka's lags by one acknowledgement
  why: Only admin tools see the difference
  internal: true
  seen:
    - {conversation: "offsets_of_share_groups", api: "DescribeShareGroupOffsets", field: "*.lag", kafka: "-1"}

- kafka: Where a share group starts, and its isolation level, must be set for each group
  fencepost: '`group.share.auto.offset.reset` and `group.share.isolation.level` set cluster-wide defaults'
  why: Tests need less setup

- kafka: An internal topic that is created explicitly must have its configured number of partitions, until the brokers restart
  fencepost: Any number works
  why: A scenario can place these partitions without repeating their number
  internal: true

- kafka: If the tombstone of an expired transactional ID is not replicated within `request.timeout.ms`, the ID stays until the next check
  fencepost: The ID expires once the tombstone is replicated
  why: The ID has been idle for `transactional.id.expiration.ms` in both
  internal: true

- kafka: When a producer's 32,766 epochs are used up, its next and previous producer IDs are kept only in memory
  fencepost: They are also written to `__transaction_state`
  why: Only a failover during that one transaction shows the difference
  internal: true

- kafka: Transaction markers and verification use the Kafka protocol
  fencepost: They use gRPC. Clients such as `kafka-transactions` can still send the Kafka requests
  why: Faults can target each inter-node call by name
  internal: true

- kafka: Passwords for SASL/PLAIN logins are in a file on the broker
  fencepost: A user's SCRAM password also works for PLAIN. Change it with `kafka-configs`
  why: A user has one password for all mechanisms

- kafka: Keystores can be JKS, PKCS12 or PEM
  fencepost: They must be PEM
  why: Most other tools use PEM

- kafka: Certificates can change while a broker runs, and most security configs can differ between its listeners (ports)
  fencepost: Restart the broker to change them. Only `ssl.client.auth` and `sasl.enabled.mechanisms` can differ, with the prefix `listener.name.NAME.`
  why: A broker restarts within a second

- kafka: '`sasl.enabled.mechanisms` and `ssl.enabled.protocols` accept any value at run time'
  fencepost: Unknown values are rejected
  why: A typo would lock out all clients
  internal: true
  seen:
    - {api: "*Configs", conversation: "broker_config_sasl_enabled_mechanisms"}
    - {api: "*Configs", conversation: "broker_config_ssl_enabled_protocols"}

- kafka: Java plugins, such as authorizers, principal builders and metrics reporters
  fencepost: Not supported
  why: Nodes do not run in a JVM

- kafka: Admin tools can always connect to controllers (KIP-919). Controllers check the ACLs of forwarded requests, and fill in the configs of a CreateTopics response
  fencepost: '`--bootstrap-controller` needs `fencepost.controller.port`. The node that receives a request checks its ACLs, and fills in those configs'
  why: Nodes use gRPC with each other

- kafka: Groups, their members and their topics are listed in no particular order
  fencepost: Groups and topics are sorted, and members are in the order in which they joined
  why: The protocol does not define an order
  internal: true

- kafka: Kerberos and tiered storage
  fencepost: Not supported
  why: They need external services

- kafka: Logins with delegation tokens
  fencepost: Not supported. Use OAUTHBEARER tokens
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
  internal: true
  seen:
    - {api: "*Configs", conversation: "topic_config_internal_segment_bytes"}

- kafka: A power loss can undo the renaming or deletion of a file
  fencepost: In the simulator, it undoes only recent writes, or the replacement of a small file
  why: This matches a journaling file system

- kafka: A broker sends corrupt records to clients unchecked, and may not start if another of its files is corrupt
  fencepost: A read of corrupt records fails with CORRUPT_MESSAGE. Index and checkpoint files are rebuilt
  why: The file formats differ in their details
  risk: After the fault `damage`, `bit-rot` or `disk-misread`, Kafka may fail in another way
  warning: corrupt-files

- kafka: In 3.9, a consumer of Kafka 0.10 or older whose fetch starts at a transaction marker can get the next batch twice
  fencepost: It gets each batch once
  why: That is a bug of the release, in its conversion of message formats
  internal: true

- kafka: A broker needs several seconds to start, and more to recover large logs
  fencepost: It starts at once, unless the scenario states a start-up time and a recovery rate
  why: The time depends on the machine and the data
  risk: Outages are shorter. To get realistic ones, set `startup-time` and `recovery-rate` under `cluster/restarts`
  warning: startup-time

- kafka: A node of another release runs that release's code
  fencepost: It behaves like 4.2, except for [the listed changes](operations.md#versions)
  why: Fencepost has one implementation

- kafka: DescribeConfigs lists only Kafka's configs
  fencepost: It also lists the `fencepost.*` configs that are set
  why: They change how a broker behaves
  internal: true
  seen:
    - {api: "DescribeConfigs", field: "*[fencepost.*", kafka: "absent"}

- kafka: A compacted segment keeps the modification time of the segments that it replaces
  fencepost: It keeps that time only until the broker restarts
  why: Only records without timestamps in a topic with `cleanup.policy=compact,delete` age by it
  internal: true

- kafka: A closed segment is synced in the background right after the roll
  fencepost: It is synced within a second
  why: One task syncs the closed segments of all logs
  internal: true

- kafka: A producer snapshot is also written after recovery and after truncation
  fencepost: It is written at a roll and at shutdown
  why: Only a later truncation reads it, and then remembers fewer of the batches from before
  internal: true
