"""The definitions of all configs of Kafka 3.9 to 4.4, and of Fencepost's own.

Each is that of the newest release that has the config. `release_changes` says how the releases differ.

A line is one config: its name, type, default (`null`: it has none) and then, in any order

- the valid values: ranges and words, as in `-1|1..9`; `as:x` names a check of `types`;
- `cluster-wide` or `per-broker`: the update mode of a dynamic config;
- `topic:x`, `group:x`: its topic-level or group-level synonym;
- `topic-only`, `group-only`: brokers have no default for it;
- `else:x*n`: a fallback config, and the factor that converts its unit;
- `broker:n..`: the broker's range, if it differs from the topic's;
- `lab:n..`: a lower minimum for scenarios and `up`;
- `hidden`: it is reported only when it was set;
- `unchecked`: only a plugin reads it, so Kafka accepts any value and does not report it.

The indented line documents it. Configs without effect are grouped by the reason instead.
"""

EFFECTIVE = """
controller.quorum.fetch.timeout.ms int 2000 1..
    Time without contact with the active controller after which a voter starts an election
controller.quorum.election.timeout.ms int 1000 1..
    Time after which a controller without a majority of votes starts a new election
controller.quorum.request.timeout.ms int 2000 0..
    Timeout of requests between controllers, and of a broker's request for the metadata log
metadata.log.max.record.bytes.between.snapshots long 20971520 1..
    Bytes of metadata records between two snapshots
metadata.max.retention.bytes long 104857600
    Limits the metadata records that stay in the log after a snapshot, of which there are never more than 4 MiB

broker.session.timeout.ms int 9000 1..
    The controller fences a broker that sends no heartbeat for this long
broker.heartbeat.interval.ms int 2000 1..
    Time from a broker's heartbeat response to its next heartbeat; also the timeout of a heartbeat
initial.broker.registration.timeout.ms int 60000
    A starting broker exits if it cannot register within this time
controller.socket.timeout.ms int 30000
    Timeout of a broker's request to the controller
request.timeout.ms int 30000
    Timeout of a request between brokers, such as a follower's fetch
controlled.shutdown.enable boolean true
    Move partition leadership to other brokers before shutting down
auto.leader.rebalance.enable boolean true
    Periodically move leadership back to the preferred replicas
leader.imbalance.check.interval.seconds long 300 1..
    Interval between checks for partitions that are not led by their preferred replica
unclean.leader.election.enable boolean false cluster-wide topic:unclean.leader.election.enable
    Allow an out-of-sync replica to become leader as a last resort, which can lose committed records
unclean.leader.election.interval.ms long 300000 1.. hidden
    Interval between checks for partitions that need an unclean election

auto.create.topics.enable boolean true
    Create a topic when a client first requests its metadata
delete.topic.enable boolean true
    Clients may delete topics
num.partitions int 1 1..
    Default number of partitions of a new topic
default.replication.factor int 1 1..64
    Default number of replicas of a new topic; fencepost up sets it to the number of brokers, at most 3
min.insync.replicas int 1 1.. cluster-wide topic:min.insync.replicas
    Minimum ISR size for accepting writes with acks=all

ssl.keystore.location string null per-broker
    File with the broker's private key and certificate chain
ssl.keystore.type string JKS JKS|PKCS12|PEM per-broker
    Format of the keystore; must be set to PEM
ssl.key.password password null per-broker
    Password of the private key in the keystore
ssl.truststore.location string null per-broker
    File with the CA certificates that may sign client certificates
ssl.truststore.type string JKS JKS|PKCS12|PEM per-broker
    Format of the truststore; must be set to PEM
ssl.client.auth string none none|requested|required per-broker
    Whether clients of an SSL listener must present a certificate
ssl.enabled.protocols list TLSv1.2,TLSv1.3 TLSv1.2|TLSv1.3 per-broker
    TLS versions that clients may use
ssl.principal.mapping.rules string DEFAULT
    Rules that map a certificate's distinguished name to a user name

authorizer.class.name string "" org.apache.kafka.metadata.authorizer.StandardAuthorizer
    Enables ACLs; without an authorizer, every request is allowed
super.users string "" unchecked
    Principals that bypass ACLs, such as User:admin;User:CN=ops
allow.everyone.if.no.acl.found boolean false unchecked
    Allow any access to a resource that has no ACLs

sasl.enabled.mechanisms list GSSAPI GSSAPI|PLAIN|SCRAM-SHA-256|SCRAM-SHA-512|OAUTHBEARER per-broker
    SASL mechanisms that clients may use; GSSAPI (Kerberos) is not supported
sasl.oauthbearer.jwks.endpoint.url string null
    JWKS file for verifying OAUTHBEARER tokens; without it, only unsigned tokens are accepted
sasl.oauthbearer.sub.claim.name string sub
    Token claim that holds the user name
sasl.oauthbearer.expected.issuer string null
    Required value of a token's iss claim
sasl.oauthbearer.expected.audience list ""
    Accepted values of a token's aud claim
sasl.oauthbearer.clock.skew.seconds int 30
    Allowed clock difference between the broker and the token issuer
connection.failed.authentication.delay.ms int 100 0..
    Delay before the response to a failed authentication
connections.max.reauth.ms long 0
    Time after which a SASL client must authenticate again; 0 means never

replica.lag.time.max.ms long 30000 1..
    A follower that has not caught up for this long leaves the ISR
replica.fetch.wait.max.ms int 500 1..
    Maximum time that a follower's fetch waits for new records
replica.fetch.max.bytes int 1048576 0..
    Maximum bytes per partition in a follower's fetch
replica.fetch.response.max.bytes int 10485760 0..
    Maximum bytes in the response to a follower's fetch
replica.socket.timeout.ms int 30000
    Maximum time that a follower waits for a connection to the leader
log.dirs list null as:log-dirs
    The log directories of each broker. The paths are only names: the files stay in the node's data directory
metadata.log.dir string null
    The directory with the metadata log, without which a broker stops; by default the first of log.dirs
log.dir.failure.timeout.ms long 30000 1..
    A broker exits if it cannot report a failed log directory to the controller within this time
replica.alter.log.dirs.io.max.bytes.per.second long 9223372036854775807 0.. cluster-wide hidden
    Limit on copying replicas between a broker's log directories
num.replica.alter.log.dirs.threads int null
    Threads that each move one replica at a time between log directories; by default, one per directory
alter.log.dirs.replication.quota.window.num int 11 1..
    The number of windows over which copying between log directories is measured
alter.log.dirs.replication.quota.window.size.seconds int 1 1..
    Length of each window over which copying between log directories is measured
replica.high.watermark.checkpoint.interval.ms long 5000
    Interval between checkpoints of the high watermarks
replica.fetch.backoff.ms int 1000 0..
    A follower pauses for this long after a failed fetch
leader.replication.throttled.rate long 9223372036854775807 0.. cluster-wide hidden
    Maximum bytes per second that a leader sends for throttled replicas
follower.replication.throttled.rate long 9223372036854775807 0.. cluster-wide hidden
    Maximum bytes per second that a follower fetches for throttled replicas
leader.replication.throttled.replicas list "" as:throttled-replicas topic-only
    Replicas that are throttled as leaders: partition:broker,... or *
follower.replication.throttled.replicas list "" as:throttled-replicas topic-only
    Replicas that are throttled as followers: partition:broker,... or *
replication.quota.window.num int 11 1..
    The number of windows over which throttled replication is measured
replication.quota.window.size.seconds int 1 1..
    Length of each window over which throttled replication is measured

log.segment.bytes int 1073741824 1048576.. cluster-wide topic:segment.bytes lab:1024..
    Size at which a new log segment is started
internal.segment.bytes int null 1.. topic-only hidden
    Overrides segment.bytes and allows smaller values, for tests
log.roll.ms long null 1.. cluster-wide topic:segment.ms else:log.roll.hours*3600000
    Age at which a new log segment is started
log.roll.hours int 168 1..
    Age at which a new log segment is started, if log.roll.ms is not set
log.index.interval.bytes int 4096 0.. cluster-wide topic:index.interval.bytes
    Bytes of log between two index entries
log.index.size.max.bytes int 10485760 4.. cluster-wide topic:segment.index.bytes
    Index size at which a new log segment is started
log.flush.interval.messages long 9223372036854775807 1.. cluster-wide topic:flush.messages
    Number of records after which a log is synced to disk
log.flush.interval.ms long null 0.. cluster-wide topic:flush.ms broker:.. else:log.flush.scheduler.interval.ms*1
    Time since the last sync after which the flush scheduler syncs a log
log.flush.scheduler.interval.ms long 9223372036854775807
    Interval of the flush scheduler; by default it does not repeat, so flush.ms alone has no effect
log.initial.task.delay.ms long 30000 0.. hidden
    Time from a broker's start to its first retention check, scheduled flush and log start offset checkpoint
log.flush.start.offset.checkpoint.interval.ms int 60000 0..
    Interval at which log start offsets are saved; a crash before that brings deleted records back
log.segment.delete.delay.ms long 60000 0.. cluster-wide topic:file.delete.delay.ms
    Time for which the files of a deleted segment or partition still use disk space
log.retention.ms long null -1.. cluster-wide topic:retention.ms broker:..-1|1.. \
else:log.retention.minutes*60000 else:log.retention.hours*3600000
    Age at which segments are deleted; -1 means no limit
log.retention.minutes int null
    Age at which segments are deleted, if log.retention.ms is not set
log.retention.hours int 168
    Age at which segments are deleted, if neither log.retention.ms nor log.retention.minutes is set
log.retention.bytes long -1 cluster-wide topic:retention.bytes
    Partition size above which the oldest segments are deleted; -1 means no limit
log.retention.check.interval.ms long 300000 1..
    Interval between checks for segments to delete
log.cleanup.policy list delete compact|delete cluster-wide topic:cleanup.policy
    How old segments are cleaned up: delete, compact, both, or not at all if empty
log.message.timestamp.type string CreateTime CreateTime|LogAppendTime cluster-wide topic:message.timestamp.type
    Whether records carry the producer's timestamp or the leader's
log.message.timestamp.before.max.ms long 9223372036854775807 0.. cluster-wide topic:message.timestamp.before.max.ms
    How far in the past a record's CreateTime may be
log.message.timestamp.after.max.ms long 3600000 0.. cluster-wide topic:message.timestamp.after.max.ms
    How far in the future a record's CreateTime may be
log.message.timestamp.difference.max.ms long 9223372036854775807 0.. cluster-wide \
topic:message.timestamp.difference.max.ms
    How far in the past or the future a record's CreateTime may be, where no other limit is set
log.message.downconversion.enable boolean true cluster-wide topic:message.downconversion.enable
    Whether records are converted for consumers of Kafka 0.10 and older, which otherwise get UNSUPPORTED_VERSION
message.max.bytes int 1048588 0.. cluster-wide topic:max.message.bytes
    Maximum size of a record batch
compression.type string producer uncompressed|zstd|lz4|snappy|gzip|producer cluster-wide topic:compression.type
    Compression codec of stored batches; producer keeps the producer's codec
compression.gzip.level int -1 -1|1..9 cluster-wide topic:compression.gzip.level
    Compression level when compression.type is gzip
compression.lz4.level int 9 1..17 cluster-wide topic:compression.lz4.level
    Compression level when compression.type is lz4
compression.zstd.level int 3 -131072..22 cluster-wide topic:compression.zstd.level
    Compression level when compression.type is zstd

log.cleaner.enable boolean true
    Enable log compaction
log.cleaner.backoff.ms long 15000 0.. cluster-wide
    Interval between checks for logs to compact
log.cleaner.min.cleanable.ratio double 0.5 0..1 cluster-wide topic:min.cleanable.dirty.ratio
    Uncompacted fraction of a log at which it is compacted
log.cleaner.min.compaction.lag.ms long 0 0.. cluster-wide topic:min.compaction.lag.ms
    Minimum age of a record before it can be compacted
log.cleaner.max.compaction.lag.ms long 9223372036854775807 1.. cluster-wide topic:max.compaction.lag.ms
    Age at which records are compacted regardless of the uncompacted fraction
log.cleaner.delete.retention.ms long 86400000 0.. cluster-wide topic:delete.retention.ms
    Compaction keeps a tombstone for this long, so that readers can see it
log.cleaner.dedupe.buffer.size long 134217728 1048577.. cluster-wide lab:1..
    The memory for the keys of one compaction, in bytes

producer.id.expiration.ms int 86400000 1.. cluster-wide
    Idle time after which a leader drops a producer's sequence numbers
producer.id.expiration.check.interval.ms int 600000 1.. hidden
    Interval of the check for idle producers
transaction.partition.verification.enable boolean true cluster-wide
    Verify with the coordinator that a transaction is open before appending to it (KIP-890)
add.partitions.to.txn.retry.backoff.ms int 20 1..
    Pause before a leader retries adding a partition while the previous transaction is completing
add.partitions.to.txn.retry.backoff.max.ms int 100 0..
    Time after which those retries end
transaction.state.log.num.partitions int 50 1..
    Number of partitions of __transaction_state
transaction.state.log.replication.factor short 3 1..64
    Replication factor of __transaction_state
transaction.state.log.segment.bytes int 104857600 1024..
    The segment.bytes of __transaction_state
transaction.state.log.min.isr int 2 1..
    The min.insync.replicas of __transaction_state
transaction.max.timeout.ms int 900000 1..
    Maximum transaction.timeout.ms that a producer may request
transactional.id.expiration.ms int 604800000 1..
    Idle time after which a transactional ID expires
transaction.abort.timed.out.transaction.cleanup.interval.ms int 10000 1..
    Interval between checks for timed-out transactions
transaction.remove.expired.transaction.cleanup.interval.ms int 3600000 1..
    Interval between checks for expired transactional IDs

offsets.topic.num.partitions int 50 1..
    Number of partitions of __consumer_offsets
offsets.topic.replication.factor short 3 1..64
    Replication factor of __consumer_offsets
offsets.topic.segment.bytes int 104857600 1024..
    The segment.bytes of __consumer_offsets
offsets.commit.timeout.ms int 5000 1..
    A group coordinator waits this long for its records to be committed
offset.metadata.max.bytes int 4096 0..
    Maximum size of the metadata in an offset commit
offsets.retention.minutes int 10080 1..
    Time after which the offsets of an empty group or an unsubscribed topic expire
offsets.retention.check.interval.ms long 600000 1..
    Interval between checks for expired offsets
group.initial.rebalance.delay.ms int 3000 0..
    A new group waits this long for more members after the first
group.min.session.timeout.ms int 6000 1..
    Minimum session timeout that a member may request
group.max.session.timeout.ms int 1800000 1..
    Maximum session timeout that a member may request
group.max.size int 2147483647 1..
    Maximum number of members in a classic group

group.consumer.session.timeout.ms int 45000 1.. group:consumer.session.timeout.ms
    The coordinator fences a member that sends no heartbeat for this long (KIP-848)
group.consumer.min.session.timeout.ms int 45000 1..
    Minimum session timeout that a group may have
group.consumer.max.session.timeout.ms int 60000 1..
    Maximum session timeout that a group may have
group.consumer.heartbeat.interval.ms int 5000 1.. group:consumer.heartbeat.interval.ms
    Heartbeat interval of members with group.protocol=consumer
group.consumer.min.heartbeat.interval.ms int 5000 1..
    Minimum heartbeat interval that a group may have
group.consumer.max.heartbeat.interval.ms int 15000 1..
    Maximum heartbeat interval that a group may have
group.consumer.max.size int 2147483647 1..
    Maximum number of members in a group with group.protocol=consumer
group.consumer.assignors list uniform,range uniform|range
    Server-side assignors; the first is the default
group.consumer.migration.policy string bidirectional bidirectional|upgrade|downgrade|disabled as:any-case
    Whether a group may change its protocol while it has members

group.coordinator.rebalance.protocols list classic,consumer,streams as:group-protocols
    Enabled group protocols; share has no effect, as in Kafka, and streams is not supported
group.share.enable boolean false hidden
    Enables share groups even if the feature share.version is 0
group.share.session.timeout.ms int 45000 1.. group:share.session.timeout.ms
    The coordinator fences a share group's member that sends no heartbeat for this long (KIP-932)
group.share.min.session.timeout.ms int 45000 1..
    Minimum session timeout that a share group may have
group.share.max.session.timeout.ms int 60000 1..
    Maximum session timeout that a share group may have
group.share.heartbeat.interval.ms int 5000 1.. group:share.heartbeat.interval.ms
    Heartbeat interval of share group members
group.share.min.heartbeat.interval.ms int 5000 1..
    Minimum heartbeat interval that a share group may have
group.share.max.heartbeat.interval.ms int 15000 1..
    Maximum heartbeat interval that a share group may have
group.consumer.regex.refresh.interval.ms int 600000 10000.. hidden
    Time after which a consumer group's regular expressions are resolved again, even without new topics
group.share.initialize.retry.interval.ms int 30000 1.. hidden
    Time after which an unfinished initialization of a share partition is started again
group.share.max.size int 200 1..1000
    Maximum number of members of a share group
group.share.max.share.sessions int 2000 1..
    Maximum number of share sessions of one broker
group.share.delivery.count.limit int 5 2.. broker:2..10 group:share.delivery.count.limit
    Number of delivery attempts after which a record is archived
group.share.min.delivery.count.limit int 2 2..5
    Minimum delivery limit that a share group may have
group.share.max.delivery.count.limit int 10 5..25
    Maximum delivery limit that a share group may have
group.share.min.partition.max.record.locks int 100 100..2000
    Minimum limit on in-flight records that a share group may have
group.share.max.partition.max.record.locks int 4000 2000..10000
    Maximum limit on in-flight records that a share group may have
group.share.partition.max.record.locks int 2000 100.. broker:100..10000 group:share.partition.max.record.locks
    Maximum number of in-flight records per share group and partition
group.share.record.lock.duration.ms int 30000 1000..3600000 group:share.record.lock.duration.ms lab:1..
    Time that a member has to acknowledge a record before it is redelivered
group.share.min.record.lock.duration.ms int 15000 1000..30000 lab:1..
    Minimum record lock duration of a share group
group.share.max.record.lock.duration.ms int 60000 30000..3600000 lab:1..
    Maximum record lock duration of a share group
share.coordinator.write.timeout.ms int 5000 1..
    A share coordinator waits this long for its records to be committed
share.coordinator.state.topic.num.partitions int 50 1..
    Number of partitions of __share_group_state
share.coordinator.state.topic.replication.factor short 3 1..64
    Replication factor of __share_group_state
share.coordinator.state.topic.segment.bytes int 104857600 1024..
    The segment.bytes of __share_group_state
share.coordinator.state.topic.min.isr short 2 1..
    The min.insync.replicas of __share_group_state

connections.max.idle.ms long 600000
    Idle time after which a client connection is closed; a negative value means never
socket.request.max.bytes int 104857600 1..
    Maximum size of a request
fetch.max.bytes int 57671680 1024..
    Maximum bytes in a fetch response to a client
max.request.partition.size.limit int 2000 1..
    Maximum number of partitions in one response to DescribeTopicPartitions
max.incremental.fetch.session.cache.slots int 1000 0..
    Maximum number of fetch sessions per broker; further consumers send full fetch requests
quota.window.num int 11 1..
    The number of windows over which client quotas are measured
quota.window.size.seconds int 1 1..
    Length of each window over which client quotas are measured
replica.selector.class string null as:replica-selector
    The class that chooses the replica from which a consumer reads; without one it is the leader
"""

OWN = """
fencepost.as.version string "" as:release
    Kafka release whose requests the broker accepts; --as-version sets it
fencepost.broker.version string "" as:broker-version
    Kafka release of this broker or controller, from 3.9 on; --kafka-version sets it
fencepost.zookeeper.compatibility.enable boolean false
    Unless a release is stated, also accept what Kafka 3.9 accepts; a container that names ZooKeeper enables it
fencepost.initial.release string "" as:broker-version
    Kafka release whose feature levels a new cluster gets; by default, that of its first active controller
fencepost.trace.records.enable boolean false
    Log the records of each Produce request in the run's trace; fencepost test enables it
fencepost.startup.time.ms int 0 0..3600000
    Time that a restarted broker takes before it contacts the controller
fencepost.loading.time.ms int 0 0..3600000
    Time that a registered broker takes to load its logs; a second opinion sets it to Kafka's
fencepost.handoff.time.ms int 0 0..3600000
    Time that a stopping broker waits before it repeats its request to shut down; a second opinion sets it to Kafka's
fencepost.replica.placement list "" as:placement
    Replicas for new partitions, such as orders-0:2:3:1, instead of random ones; a second opinion sets it to Kafka's
fencepost.first.controller.id int -1 -1..
    Voter that a new quorum elects, instead of the one with the lowest ID; a second opinion sets it to Kafka's
fencepost.recovery.bytes.per.second long 0 0..
    Rate at which a broker recovers its logs after an unclean shutdown; with 0 that takes no time
fencepost.shutdown.time.ms int 0 0..3600000
    Time that a stopping broker takes to close its logs, after it has handed off its leaderships
fencepost.safeguards.enable boolean false
    Protect records from damaged files, and skip some waits, unlike Kafka; fencepost up and fencepost node enable it
fencepost.authorizer.protect.cluster boolean false
    While the cluster has no ACL, only super users may alter it, unlike in Kafka; --security enables it
fencepost.controller.port int 0 0..65000
    First controller's port for --bootstrap-controller; the others follow it in the order of their IDs. 0 means none
fencepost.initial.voters list ""
    Node IDs of the first voters, if voters can be added later (KIP-853). If empty, all controllers vote
fencepost.controlled.shutdown.timeout.ms int 300000 0..
    Time after which a stopping broker no longer waits for the controller; Kafka's value is fixed
eligible.leader.replicas.enable boolean true
    In a new cluster, track which replicas outside the ISR can safely lead (KIP-966)
initial.transaction.version int 2 0..2
    Level of transaction.version in a new cluster. From 2, every transaction has its own epoch (KIP-890)
initial.group.version int 1 0..1
    Level of group.version in a new cluster. With 0, there are no KIP-848 groups
initial.share.version int 1 0..2
    Level of share.version in a new cluster. With 0, there are no share groups
initial.metadata.version int 29 7..33
    Level of metadata.version in a new cluster. It limits only the versions of brokers and the other features
min.incremental.fetch.session.eviction.ms int 120000 0..
    Idle time after which a broker may forget which partitions a client fetches
group.share.auto.offset.reset string latest as:offset-reset group:share.auto.offset.reset
    Initial offset of a share group: latest, earliest, or by_duration:PT1H
group.share.isolation.level string read_uncommitted read_committed|read_uncommitted group:share.isolation.level
    Whether share groups receive records of transactions that are open or were aborted
legacy.truncation string epoch epoch|high-watermark
    How a follower finds the offset to truncate to (KIP-101)
legacy.epoch.lookup string iterative iterative|once
    Whether a follower repeats the leader epoch lookup until the logs match (KIP-279)
legacy.consumer.fencing string epoch epoch|none
    Whether a leader fences consumers that know an older leader epoch (KIP-320)
legacy.high.watermark string maximal-isr maximal-isr|isr
    Which replicas limit the high watermark (KIP-497)
"""
"""Configs that Kafka does not have; they are reported only when they were set, or are requested by name."""

CLIENT_METRICS = """
metrics list ""
interval.ms int 300000 100..3600000
match list "" as:client-match
"""
"""Configs of subscriptions to clients' metrics (KIP-714)."""

GIVEN = """
node.id int null 0..
broker.id int -1
broker.rack string null
process.roles list null
listeners list PLAINTEXT://:9092 per-broker
advertised.listeners list null
listener.security.protocol.map string \
SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT per-broker
inter.broker.listener.name string null
early.start.listeners list null
controller.listener.names list null
controller.quorum.voters list ""
controller.quorum.bootstrap.servers list ""
log.dir list /tmp/kafka-logs
"""
"""Configs that the launcher sets for each node. They cannot be set for the cluster."""

ABSENT = {
    "TLS uses Python's ssl module and PEM files": """
ssl.allow.dn.changes boolean false
ssl.allow.san.changes boolean false
ssl.cipher.suites list "" per-broker
ssl.endpoint.identification.algorithm string https per-broker
ssl.engine.factory.class class null per-broker
ssl.keymanager.algorithm string SunX509 per-broker
ssl.keystore.certificate.chain password null per-broker
ssl.keystore.key password null per-broker
ssl.keystore.password password null per-broker
ssl.protocol string TLSv1.3 per-broker
ssl.provider string null per-broker
ssl.secure.random.implementation string null per-broker
ssl.trustmanager.algorithm string PKIX per-broker
ssl.truststore.certificates password null per-broker
ssl.truststore.password password null per-broker
""",
    "JAAS, Kerberos, delegation tokens and OAuth endpoints are not supported": """
delegation.token.expiry.check.interval.ms long 3600000
delegation.token.expiry.time.ms long 86400000
delegation.token.master.key password null
delegation.token.max.lifetime.ms long 604800000
delegation.token.secret.key password null
principal.builder.class class \
org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder per-broker
sasl.client.callback.handler.class class null
sasl.jaas.config password null per-broker
sasl.kerberos.kinit.cmd string /usr/bin/kinit per-broker
sasl.kerberos.principal.to.local.rules list DEFAULT per-broker
sasl.kerberos.service.name string null per-broker
sasl.login.callback.handler.class class null
sasl.login.class class null
sasl.login.connect.timeout.ms int null
sasl.login.read.timeout.ms int null
sasl.login.retry.backoff.max.ms long 10000
sasl.login.retry.backoff.ms long 100
sasl.mechanism.controller.protocol string GSSAPI
sasl.mechanism.inter.broker.protocol string GSSAPI per-broker
sasl.oauthbearer.assertion.algorithm string RS256
sasl.oauthbearer.assertion.claim.aud string null
sasl.oauthbearer.assertion.claim.exp.seconds int 300
sasl.oauthbearer.assertion.claim.iss string null
sasl.oauthbearer.assertion.claim.jti.include boolean false
sasl.oauthbearer.assertion.claim.nbf.seconds int 60
sasl.oauthbearer.assertion.claim.sub string null
sasl.oauthbearer.assertion.file string null
sasl.oauthbearer.assertion.private.key.file string null
sasl.oauthbearer.assertion.private.key.passphrase password null
sasl.oauthbearer.assertion.template.file string null
sasl.oauthbearer.client.credentials.client.id string null
sasl.oauthbearer.client.credentials.client.secret password null
sasl.oauthbearer.jwks.endpoint.refresh.ms long 3600000
sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms long 10000
sasl.oauthbearer.jwks.endpoint.retry.backoff.ms long 100
sasl.oauthbearer.jwt.retriever.class class \
org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever
sasl.oauthbearer.jwt.validator.class class \
org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator
sasl.oauthbearer.scope string null
sasl.oauthbearer.scope.claim.name string scope
sasl.oauthbearer.token.endpoint.url string null
sasl.server.callback.handler.class class null
sasl.server.max.receive.size int 524288
security.inter.broker.protocol string PLAINTEXT
security.providers string null
""",
    "tiered storage is not supported": """
log.local.retention.bytes long -2 cluster-wide topic:local.retention.bytes
log.local.retention.ms long -2 cluster-wide topic:local.retention.ms
remote.fetch.max.wait.ms int 500 cluster-wide
remote.list.offsets.request.timeout.ms long 30000 cluster-wide
remote.log.index.file.cache.total.size.bytes long 1073741824 cluster-wide
remote.log.manager.copier.thread.pool.size int 10 cluster-wide
remote.log.manager.copy.max.bytes.per.second long 9223372036854775807 cluster-wide
remote.log.manager.copy.quota.window.num int 11
remote.log.manager.copy.quota.window.size.seconds int 1
remote.log.manager.expiration.thread.pool.size int 10 cluster-wide
remote.log.manager.fetch.max.bytes.per.second long 9223372036854775807 cluster-wide
remote.log.manager.fetch.quota.window.num int 11
remote.log.manager.fetch.quota.window.size.seconds int 1
remote.log.manager.follower.thread.pool.size int 2 cluster-wide
remote.log.manager.task.interval.ms long 30000
remote.log.manager.task.retry.backoff.max.ms long 30000 hidden
remote.log.manager.task.retry.backoff.ms long 500 hidden
remote.log.manager.task.retry.jitter double 0.2 hidden
remote.log.manager.thread.pool.size int 2
remote.log.metadata.custom.metadata.max.bytes int 128
remote.log.metadata.manager.class.name string \
org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager
remote.log.metadata.manager.class.path string null
remote.log.metadata.manager.impl.prefix string rlmm.config.
remote.log.metadata.manager.listener.name string null
remote.log.reader.max.pending.tasks int 100
remote.log.reader.threads int 10 cluster-wide
remote.log.storage.manager.class.name string null
remote.log.storage.manager.class.path string null
remote.log.storage.manager.impl.prefix string rsm.config.
remote.log.storage.system.enable boolean false
remote.storage.enable boolean false topic-only
remote.log.copy.disable boolean false topic-only
remote.log.delete.on.disable boolean false topic-only
""",
    "brokers cannot load Java classes": """
alter.config.policy.class.name class null
client.quota.callback.class class null
config.providers list "" cluster-wide
create.topic.policy.class.name class null
group.share.assignors list simple
group.share.persister.class.name string \
org.apache.kafka.server.share.persister.DefaultStatePersister hidden
kafka.metrics.reporters list ""
metric.reporters list org.apache.kafka.common.metrics.JmxReporter cluster-wide
""",
    "Streams groups are not supported": """
group.streams.heartbeat.interval.ms int 5000 group:streams.heartbeat.interval.ms
group.streams.initial.rebalance.delay.ms int 3000 group:streams.initial.rebalance.delay.ms
group.streams.max.heartbeat.interval.ms int 15000
group.streams.max.session.timeout.ms int 60000
group.streams.max.size int 2147483647
group.streams.max.standby.replicas int 2
group.streams.min.heartbeat.interval.ms int 5000
group.streams.min.session.timeout.ms int 45000
group.streams.num.standby.replicas int 0 group:streams.num.standby.replicas
group.streams.session.timeout.ms int 45000 group:streams.session.timeout.ms
""",
    "the connection limit is fixed": """
max.connections int 2147483647 cluster-wide
max.connections.per.ip int 2147483647 cluster-wide
max.connections.per.ip.overrides string "" cluster-wide
max.connection.creation.rate int 2147483647 cluster-wide
""",
    "two-phase commit of transactions is not supported": """
transaction.two.phase.commit.enable boolean false
""",
    "controllers do not join the quorum by themselves": """
controller.quorum.auto.join.enable boolean false
""",
    "unstable APIs and features are not supported": """
unstable.api.versions.enable boolean false hidden
unstable.feature.versions.enable boolean false hidden
""",
}
"""Configs of unsupported features, by reason. Only their defaults are accepted."""

IDLE = {
    "nodes do not use SASL with each other": """
sasl.kerberos.min.time.before.relogin long 60000 per-broker
sasl.kerberos.ticket.renew.jitter double 0.05 per-broker
sasl.kerberos.ticket.renew.window.factor double 0.8 per-broker
sasl.login.refresh.buffer.seconds short 300 per-broker
sasl.login.refresh.min.period.seconds short 60 per-broker
sasl.login.refresh.window.factor double 0.8 per-broker
sasl.login.refresh.window.jitter double 0.05 per-broker
""",
    "segments have no roll jitter or preallocation": """
log.roll.jitter.ms long null 0.. cluster-wide topic:segment.jitter.ms else:log.roll.jitter.hours*3600000
log.roll.jitter.hours int 0 0..
log.preallocate boolean false cluster-wide topic:preallocate
""",
    "requests have no cost unless cluster/capacity or a limit fault states one": """
num.io.threads int 8 1.. cluster-wide as:thread-count
queued.max.requests int 500 1..
""",
    "a broker uses one event loop instead of thread pools": """
background.threads int 10 1.. cluster-wide as:thread-count
group.coordinator.threads int 4 1..
log.cleaner.threads int 1 0.. cluster-wide as:thread-count
num.network.threads int 3 1.. cluster-wide as:thread-count
num.recovery.threads.per.data.dir int 2 1.. cluster-wide as:thread-count
num.replica.fetchers int 1 1.. cluster-wide as:thread-count
share.coordinator.threads int 1 1..
group.coordinator.background.threads int 2 1..
group.consumer.assignor.offload.enable boolean true cluster-wide group:consumer.assignor.offload.enable hidden
group.share.assignor.offload.enable boolean true cluster-wide group:share.assignor.offload.enable hidden
""",
    "queues, buffers and socket options are not configurable": """
delete.records.purgatory.purge.interval.requests int 1
fetch.purgatory.purge.interval.requests int 1000
group.coordinator.append.linger.ms int -1 -1..
log.cleaner.io.buffer.load.factor double 0.9 cluster-wide
log.cleaner.io.buffer.size int 524288 0.. cluster-wide
log.cleaner.io.max.bytes.per.second double 1.7976931348623157E308 cluster-wide
offsets.load.buffer.size int 5242880 1..
producer.purgatory.purge.interval.requests int 1000
queued.max.request.bytes long -1
replica.fetch.min.bytes int 1
replica.socket.receive.buffer.bytes int 65536
share.coordinator.append.linger.ms int -1 -1..
share.coordinator.load.buffer.size int 5242880 1..
share.fetch.purgatory.purge.interval.requests int 1000
socket.connection.setup.timeout.max.ms long 30000
socket.connection.setup.timeout.ms long 10000
socket.listen.backlog.size int 50 1..
socket.receive.buffer.bytes int 102400
socket.send.buffer.bytes int 102400
transaction.state.log.load.buffer.size int 5242880 1..
controller.quorum.fetch.max.bytes int 1048576 1..
controller.quorum.fetch.snapshot.max.bytes int 1048576 1..
group.coordinator.cached.buffer.max.bytes int 1048588 524288.. cluster-wide
share.coordinator.cached.buffer.max.bytes int 1048588 524288.. cluster-wide
""",
    "the Raft leader pushes entries at once, and startup has no other time limit than registration's": """
controller.quorum.append.linger.ms int 25 0..
controller.quorum.election.backoff.max.ms int 1000 0..
controller.quorum.retry.backoff.ms int 20 0..
server.max.startup.time.ms long 9223372036854775807 0.. hidden
""",
    "the metadata log is one file, which is truncated after each snapshot": """
internal.metadata.delete.delay.millis long 60000 hidden
internal.metadata.log.segment.bytes int null hidden
internal.metadata.max.batch.size.in.bytes int 8388608 hidden
internal.metadata.max.fetch.size.in.bytes int 8388608 hidden
metadata.log.max.snapshot.interval.ms long 3600000 0..
metadata.log.segment.bytes int 1073741824 8388608..
metadata.log.segment.ms long 604800000
metadata.max.idle.interval.ms int 500 0..
metadata.max.retention.ms long 604800000
metadata.log.segment.min.bytes int 8388608 12.. hidden
""",
    "a broker writes its recovery points when they change": """
log.flush.offset.checkpoint.interval.ms int 60000 0..
""",
    "coordinators write uncompressed records and do not run these periodic tasks": """
offsets.topic.compression.codec int 0
share.coordinator.cold.partition.snapshot.interval.ms int 300000 1.. hidden
share.coordinator.snapshot.update.records.per.snapshot int 500 0..500
share.coordinator.state.topic.compression.codec int 0
share.coordinator.state.topic.prune.interval.ms int 300000 1.. hidden
""",
    "Kafka's metrics sampling and telemetry are not implemented": """
controller.performance.always.log.threshold.ms long 2000 0.. hidden
controller.performance.sample.period.ms long 60000 100.. hidden
controller.quota.window.num int 11 1..
controller.quota.window.size.seconds int 1 1..
kafka.metrics.polling.interval.secs int 10 1..
metrics.num.samples int 2 1..
metrics.recording.level string INFO
metrics.sample.window.ms long 30000 1..
telemetry.max.bytes int 1048576 1..
auto.include.jmx.reporter boolean true
""",
    "there are no Streams groups": """
group.streams.assignment.interval.ms int 1000 0.. cluster-wide group:streams.assignment.interval.ms
group.streams.max.assignment.interval.ms int 15000 0..
group.streams.min.assignment.interval.ms int 0 0..
group.streams.acceptable.recovery.lag long 10000 0.. group:streams.acceptable.recovery.lag hidden
group.streams.assignor.offload.enable boolean true cluster-wide group:streams.assignor.offload.enable hidden
group.streams.assignors list sticky
group.streams.max.warmup.replicas int 20 0.. hidden
group.streams.min.task.offset.interval.ms int 15000 1.. hidden
group.streams.num.warmup.replicas int 2 0.. group:streams.num.warmup.replicas hidden
group.streams.rack.aware.assignment.tags list "" group:streams.rack.aware.assignment.tags
group.streams.task.offset.interval.ms int 60000 1.. group:streams.task.offset.interval.ms hidden
group.streams.topology.description.plugin.class class null
streams.assignor.name string null group-only
""",
    "there is no tiered storage": """
follower.fetch.last.tiered.offset.enable boolean false cluster-wide
remote.log.index.file.cache.ttl.ms long 900000 -1.. hidden
log.remote.copy.lag.bytes long -1 -1.. cluster-wide topic:remote.copy.lag.bytes
log.remote.copy.lag.ms long 0 -1.. cluster-wide topic:remote.copy.lag.ms
""",
    "share groups have no dead-letter topics": """
errors.deadletterqueue.auto.create.topics.enable boolean false cluster-wide
errors.deadletterqueue.topic.name.prefix string dlq. cluster-wide
group.share.dlq.manager.class.name string org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager hidden
errors.deadletterqueue.copy.record.enable boolean false group-only
errors.deadletterqueue.topic.name string "" group-only
errors.deadletterqueue.group.enable boolean false topic-only
""",
    "a group gets its new assignment without a delay": """
group.consumer.assignment.interval.ms int 1000 0.. cluster-wide group:consumer.assignment.interval.ms
group.consumer.max.assignment.interval.ms int 15000 0..
group.consumer.min.assignment.interval.ms int 0 0..
group.share.assignment.interval.ms int 1000 0.. cluster-wide group:share.assignment.interval.ms
group.share.max.assignment.interval.ms int 15000 0..
group.share.min.assignment.interval.ms int 0 0..
""",
    "every log directory accepts new replicas": """
cordoned.log.dirs list "" per-broker
""",
    "the limit on decompressed records is fixed": """
max.decompressed.message.bytes int 2147483639 1..2147483639 cluster-wide topic:max.decompressed.message.bytes
""",
    "a token's audience and issuer are verified only if an expected one is set": """
sasl.oauthbearer.allow.unverified.audience boolean false
sasl.oauthbearer.allow.unverified.issuer boolean false
""",
    "share groups have no such limit": """
share.renew.acknowledge.enable boolean true group-only
group.share.max.groups short 10 1..100
share.fetch.max.fetch.records int 2147483647 hidden
""",
    "logs always have the format of Kafka 0.11 and later": """
log.message.format.version string 3.0-IV1 as:metadata-version topic:message.format.version
""",
    "the group coordinator is that of Kafka 4, which waits for all in-sync replicas": """
group.coordinator.new.enable boolean true hidden
offsets.commit.required.acks short -1
""",
    "the metadata is not in ZooKeeper": """
alter.config.policy.kraft.compatibility.enable boolean false
broker.id.generation.enable boolean true
control.plane.listener.name string null
controlled.shutdown.max.retries int 3
controlled.shutdown.retry.backoff.ms long 5000
inter.broker.protocol.version string 3.9-IV0 as:metadata-version
leader.imbalance.per.broker.percentage int 10
reserved.broker.max.id int 1000 0..
password.encoder.cipher.algorithm string AES/CBC/PKCS5Padding
password.encoder.iterations int 4096 1024..
password.encoder.key.length int 128 8..
password.encoder.keyfactory.algorithm string null
password.encoder.old.secret password null
password.encoder.secret password null
zookeeper.clientCnxnSocket string null
zookeeper.connect string null
zookeeper.connection.timeout.ms int null
zookeeper.max.in.flight.requests int 10 1..
zookeeper.metadata.migration.enable boolean false
zookeeper.metadata.migration.min.batch.size int 200 1.. hidden
zookeeper.session.timeout.ms int 18000
zookeeper.set.acl boolean false
zookeeper.ssl.cipher.suites list null
zookeeper.ssl.client.enable boolean false
zookeeper.ssl.crl.enable boolean false
zookeeper.ssl.enabled.protocols list null
zookeeper.ssl.endpoint.identification.algorithm string HTTPS
zookeeper.ssl.keystore.location string null
zookeeper.ssl.keystore.password password null
zookeeper.ssl.keystore.type string null
zookeeper.ssl.ocsp.enable boolean false
zookeeper.ssl.protocol string TLSv1.2
zookeeper.ssl.truststore.location string null
zookeeper.ssl.truststore.password password null
zookeeper.ssl.truststore.type string null
""",
}
"""Configs that have no effect, by reason. Any valid value is accepted."""
