"""Every metric, under Kafka's name. Topics and consumer groups have no MBeans, so they use kafka_exporter's names."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from fencepost.analysis.cluster import changes
from fencepost.analysis.cluster.entities import ObservedNode
from fencepost.analysis.cluster.metrics import gauges
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge, LatencyMetric, Metric
from fencepost.analysis.cluster.metrics.gauges import (
    Hosted,
    Reader,
    per_broker,
    per_controller,
    per_controller_metadata,
    per_leader,
    per_partition,
    per_replica,
)
from fencepost.analysis.cluster.partition_tallies import total
from fencepost.base.ids import NO_NODE
from fencepost.base.trace import capacity, clients, events

_REPLICA_MANAGER = "kafka.server:type=ReplicaManager"
_CONTROLLER = "kafka.controller:type=KafkaController"
_REQUESTS = "kafka.network:type=RequestMetrics"
_SOCKETS = "kafka.server:type=socket-server-metrics"
_PARTITION = "kafka.cluster:type=Partition"
_LOG = "kafka.log:type=Log"
RAFT = "kafka.server:type=raft-metrics"
_GROUPS = "kafka_consumergroup"

_NODE = ("node",)
_REPLICA = ("node", "topic", "partition")
_REQUEST = ("node", "request")
_CONSUMED = ("consumergroup", "topic", "partition")
_LOAD = (*changes.NODE_CHANGES, capacity.LoadMeasured.kind, capacity.CapacityLifted.kind)
_SERVED = (clients.RequestsServed.kind,)


def _partitions(name: str, description: str, counts: Callable[[Hosted], bool]) -> Gauge:
    return Gauge(name, _REPLICA_MANAGER, "partitions", description, _NODE, changes.ISR_CHANGES, per_broker(counts))


def _isr_changes(name: str, description: str) -> Counter:
    return Counter(name, _REPLICA_MANAGER, "changes", description, _NODE, changes.ISR_CHANGES)


def _of_partition(name: str, unit: str, description: str, read: Callable[[Hosted], int]) -> Gauge:
    return Gauge(name, _PARTITION, unit, description, _REPLICA, changes.ISR_CHANGES, per_replica(read))


def _of_log(name: str, description: str, read: Callable[[Hosted], int]) -> Gauge:
    return Gauge(name, _LOG, "offset", description, _REPLICA, changes.LOG_CHANGES, per_replica(read), max)


def _of_cluster(name: str, unit: str, description: str, read: Reader) -> Gauge:
    kinds = (*changes.STATE_CHANGES, events.BrokerStateChanged.kind)
    return Gauge(name, _CONTROLLER, unit, description, _NODE, kinds, read, max, of_whole_cluster=True)


def _elections(name: str, description: str) -> Counter:
    group, kinds = "kafka.controller:type=ControllerStats", (events.PartitionMetadataApplied.kind,)
    return Counter(name, group, "elections", description, _NODE, kinds, "controller")


def _of_quorum(name: str, unit: str, description: str, read: Callable[[ObservedNode], int]) -> Gauge:
    kinds = changes.QUORUM_CHANGES
    return Gauge(name, RAFT, unit, description, _NODE, kinds, per_controller(read), max, of_whole_cluster=True)


def _traffic(name: str, unit: str, description: str, kind: str) -> Counter:
    return Counter(name, "kafka.server:type=BrokerTopicMetrics", unit, description, ("node", "topic"), (kind,))


def _of_topic_partition(name: str, unit: str, description: str, read: Reader) -> Gauge:
    kinds = changes.WATERMARK_CHANGES if unit == "offset" else changes.STATE_CHANGES
    return Gauge(f"partition-{name}", "kafka_topic", unit, description, ("topic", "partition"), kinds, read)


_ALL: tuple[Metric, ...] = (
    _partitions(
        "UnderReplicatedPartitions",
        "Led partitions with a replica out of sync.",
        lambda hosted: hosted.is_under_replicated,
    ),
    _partitions(
        "UnderMinIsrPartitionCount",
        "Led partitions that reject acks=all: the ISR is below min.insync.replicas.",
        lambda hosted: hosted.leads and hosted.spare_replicas < 0,
    ),
    _partitions(
        "AtMinIsrPartitionCount",
        "Led partitions whose ISR has exactly min.insync.replicas members.",
        lambda hosted: hosted.leads and hosted.spare_replicas == 0,
    ),
    _partitions("LeaderCount", "Partitions that the broker leads.", lambda hosted: hosted.leads),
    _partitions("PartitionCount", "Replicas on the broker.", lambda _: True),
    _partitions(
        "ReassigningPartitions",
        "Led partitions that are being reassigned.",
        lambda hosted: hosted.leads and hosted.metadata.is_reassigning,
    ),
    Gauge(
        "PartitionsWithLateTransactionsCount",
        _REPLICA_MANAGER,
        "partitions",
        "Led partitions with a transaction open for five minutes beyond transaction.max.timeout.ms.",
        _NODE,
        changes.STATE_CHANGES,
        gauges.late_transactions,
        changes_with_time=True,
    ),
    _isr_changes(
        "IsrShrinksPerSec", "Times that a leader removed lagging replicas from an ISR. Fencing is not counted."
    ),
    _isr_changes("IsrExpandsPerSec", "Times that a leader added a replica to an ISR."),
    _isr_changes("FailedIsrUpdatesPerSec", "ISR changes that the controller rejected."),
    Gauge(
        "MaxLag",
        "kafka.server:type=ReplicaFetcherManager",
        "records",
        "The most committed records that any follower on the broker lacks.",
        _NODE,
        (*changes.LOG_CHANGES, *changes.WATERMARK_CHANGES),
        per_broker(Hosted.follower_lag, max),
        max,
    ),
    _of_partition(
        "UnderReplicated",
        "partitions",
        "1 on the leader if a replica is out of sync.",
        lambda hosted: hosted.is_under_replicated,
    ),
    _of_partition(
        "UnderMinIsr",
        "partitions",
        "1 on the leader if the ISR is below min.insync.replicas.",
        lambda hosted: hosted.leads and hosted.spare_replicas < 0,
    ),
    _of_partition(
        "AtMinIsr",
        "partitions",
        "1 on the leader if the ISR is at min.insync.replicas.",
        lambda hosted: hosted.leads and hosted.spare_replicas == 0,
    ),
    _of_partition(
        "InSyncReplicasCount",
        "replicas",
        "The size of the ISR on the leader, 0 on followers.",
        lambda hosted: len(hosted.replica.isr) if hosted.leads else 0,
    ),
    _of_partition(
        "ReplicasCount",
        "replicas",
        "The replication factor on the leader, 0 on followers.",
        lambda hosted: len(hosted.metadata.replicas) - len(hosted.metadata.adding_replicas) if hosted.leads else 0,
    ),
    Gauge(
        "LastStableOffsetLag",
        _PARTITION,
        "records",
        "Committed records that an open transaction hides from read_committed consumers.",
        _REPLICA,
        changes.STABLE_OFFSET_CHANGES,
        per_replica(Hosted.stable_offset_lag),
        max,
    ),
    _of_log("LogStartOffset", "The first offset of a replica.", lambda hosted: hosted.replica.log_start_offset),
    _of_log("LogEndOffset", "The next offset of a replica.", lambda hosted: hosted.replica.log.end),
    Gauge(
        "Size",
        _LOG,
        "bytes",
        "The size of a replica's log.",
        _REPLICA,
        (*changes.STATE_CHANGES, events.LogSizesChanged.kind),
        per_replica(lambda hosted: hosted.replica.size_bytes),
    ),
    Gauge(
        "OfflineLogDirectoryCount",
        "kafka.log:type=LogManager",
        "directories",
        "Failed log directories of a broker.",
        _NODE,
        changes.DIRECTORY_CHANGES,
        gauges.offline_directories,
    ),
    Counter(
        "LogFlushRateAndTimeMs",
        "kafka.log:type=LogFlushStats",
        "flushes",
        "Times that a log was synced to disk.",
        _NODE,
        (events.LogFlushed.kind,),
    ),
    Gauge(
        "ActiveControllerCount",
        _CONTROLLER,
        "controllers",
        "1 on a controller that believes it is active. The sum should be 1.",
        _NODE,
        changes.STATE_CHANGES,
        per_controller(lambda node: node.is_active_controller),
        if_absent=0,
    ),
    _of_cluster(
        "OfflinePartitionsCount",
        "partitions",
        "Partitions without a leader.",
        per_controller_metadata(lambda metadata: int(metadata.leader == NO_NODE), total),
    ),
    _of_cluster(
        "PreferredReplicaImbalanceCount",
        "partitions",
        "Partitions that their preferred replica does not lead.",
        per_controller_metadata(lambda metadata: int(metadata.leader != metadata.replicas[0]), total),
    ),
    _of_cluster(
        "ActiveBrokerCount",
        "brokers",
        "Registered brokers that are not fenced.",
        per_controller(lambda node: sum(not fenced for fenced in node.fenced.values())),
    ),
    _of_cluster(
        "FencedBrokerCount",
        "brokers",
        "Registered brokers that are fenced.",
        per_controller(lambda node: sum(node.fenced.values())),
    ),
    _of_cluster("GlobalTopicCount", "topics", "Topics.", per_controller_metadata(lambda metadata: metadata.topic, len)),
    _of_cluster("GlobalPartitionCount", "partitions", "Partitions.", per_controller(lambda node: len(node.beliefs))),
    _elections("UncleanLeaderElectionsPerSec", "Elections of a leader that was in neither the ISR nor the ELR."),
    _elections("ElectionFromEligibleLeaderReplicasPerSec", "Elections of a leader from the ELR."),
    _of_quorum(
        "current-epoch", "epoch", "The quorum's term, which rises with each election.", lambda node: node.voter.term
    ),
    _of_quorum("current-leader", "node ID", "The quorum's leader, or -1.", lambda node: node.voter.leader),
    _of_quorum(
        "high-watermark", "offset", "The end of the committed metadata.", lambda node: node.voter.commit_index + 1
    ),
    _of_quorum("log-end-offset", "offset", "The end of the metadata log.", lambda node: node.voter.log.end),
    replace(
        _of_quorum("current-vote", "node ID", "The vote in this term, or -1.", lambda node: node.voter.vote),
        is_charted=False,
    ),
    Gauge(
        "current-state",
        RAFT,
        "controllers",
        "1 for a controller's role, such as leader, follower or candidate.",
        ("node", "current_state"),
        (*changes.STATE_CHANGES, events.RaftVoted.kind),
        gauges.quorum_states,
        is_charted=False,
    ),
    _traffic("MessagesInPerSec", "records", "Records appended for producers.", clients.ProduceAppended.kind),
    _traffic("BytesInPerSec", "bytes", "Bytes appended for producers.", clients.ProduceAppended.kind),
    _traffic("BytesOutPerSec", "bytes", "Bytes of records in Fetch responses.", clients.RecordsFetched.kind),
    _traffic(
        "TotalProduceRequestsPerSec",
        "requests",
        "Produce requests, once for each partition.",
        clients.ProduceCompleted.kind,
    ),
    _traffic(
        "FailedProduceRequestsPerSec",
        "requests",
        "Appends that failed unexpectedly, such as with NOT_ENOUGH_REPLICAS.",
        clients.ProduceCompleted.kind,
    ),
    Counter("RequestsPerSec", _REQUESTS, "requests", "Requests from clients.", _REQUEST, _SERVED),
    Counter(
        "ErrorsPerSec",
        _REQUESTS,
        "errors",
        "Error codes other than NONE in responses.",
        (*_REQUEST, "error"),
        (clients.RequestFailed.kind,),
    ),
    LatencyMetric(
        "TotalTimeMs", _REQUESTS, "ms", "Time from reading a request to sending its response.", _REQUEST, _SERVED
    ),
    LatencyMetric(
        "RemoteTimeMs",
        _REQUESTS,
        "ms",
        "Time that Produce waits for followers, and Fetch for records.",
        _REQUEST,
        _SERVED,
    ),
    Gauge(
        "connection-count",
        _SOCKETS,
        "connections",
        "Open client connections.",
        _NODE,
        (*changes.NODE_CHANGES, clients.ClientConnected.kind, clients.ClientDisconnected.kind),
        gauges.connections,
    ),
    Counter(
        "failed-authentication-total", _SOCKETS, "logins", "Failed SASL logins.", _NODE, (clients.LoginFailed.kind,)
    ),
    Counter(
        "group-completed-rebalance-count",
        "kafka.server:type=group-coordinator-metrics",
        "rebalances",
        "Completed rebalances of groups.",
        _NODE,
        changes.MEMBER_CHANGES,
    ),
    Gauge(
        "lag",
        _GROUPS,
        "records",
        "Records beyond a group's committed offset.",
        _CONSUMED,
        changes.GROUP_LAG_CHANGES,
        gauges.group_lags,
    ),
    Gauge(
        "current-offset",
        _GROUPS,
        "offset",
        "A group's committed offset.",
        _CONSUMED,
        changes.OFFSET_CHANGES,
        gauges.group_offsets,
    ),
    Gauge(
        "members",
        _GROUPS,
        "members",
        "Members of a group.",
        ("consumergroup",),
        changes.MEMBER_CHANGES,
        lambda state, _: (((group.name,), len(group.members)) for group in state.groups.values()),
    ),
    Gauge(
        "topic-partitions",
        "kafka",
        "partitions",
        "Partitions of a topic.",
        ("topic",),
        changes.STATE_CHANGES,
        gauges.partition_counts,
        is_charted=False,
    ),
    _of_topic_partition("leader", "node ID", "The leader, or -1.", per_partition(lambda metadata: metadata.leader)),
    _of_topic_partition(
        "leader-is-preferred",
        "partitions",
        "1 if the preferred replica leads.",
        per_partition(lambda metadata: metadata.leader == metadata.replicas[0]),
    ),
    _of_topic_partition(
        "replicas", "replicas", "Assigned replicas.", per_partition(lambda metadata: len(metadata.replicas))
    ),
    _of_topic_partition(
        "in-sync-replica", "replicas", "The size of the ISR.", per_partition(lambda metadata: len(metadata.isr))
    ),
    _of_topic_partition(
        "under-replicated-partition",
        "partitions",
        "1 if a replica is out of sync, even without a leader.",
        per_partition(lambda metadata: len(metadata.isr) < len(metadata.replicas)),
    ),
    _of_topic_partition(
        "current-offset", "offset", "The leader's high watermark.", per_leader(lambda leader: leader.high_watermark)
    ),
    _of_topic_partition(
        "oldest-offset", "offset", "The leader's first offset.", per_leader(lambda leader: leader.log_start_offset)
    ),
    Gauge(
        "broker-info",
        "kafka",
        "brokers",
        "1 for each broker that is up.",
        ("id",),
        changes.NODE_CHANGES,
        lambda state, _: (((str(node.node_id),), 1) for node in gauges.reporting(state, "broker")),
        is_charted=False,
    ),
    Gauge(
        "node-up",
        "fencepost",
        "nodes",
        "1 if the node's process runs and is not paused.",
        _NODE,
        changes.NODE_CHANGES,
        lambda state, _: (((node.name,), int(node.is_up)) for node in state.nodes.values()),
    ),
    Gauge(
        "RequestQueueSize",
        "kafka.network:type=RequestChannel",
        "requests",
        "Requests that wait for a handler, on the busiest broker. Needs a stated capacity.",
        _NODE,
        _LOAD,
        gauges.per_handler_pool(lambda load: load.queued),
        max,
    ),
    LatencyMetric(
        "RequestQueueTimeMs",
        _REQUESTS,
        "ms",
        "Time that a request waits for a handler. Needs a stated capacity.",
        _REQUEST,
        (capacity.RequestsDequeued.kind,),
    ),
    Gauge(
        "RequestHandlerAvgIdlePercent",
        "kafka.server:type=KafkaRequestHandlerPool",
        "fraction",
        "The handlers' idle time in the last second, from 0 to 1, on the busiest broker. Needs a stated capacity.",
        _NODE,
        _LOAD,
        gauges.per_handler_pool(lambda load: load.idle_percent / 100),
        min,
    ),
)

METRICS: Mapping[str, Metric] = {metric.name: metric for metric in _ALL}
