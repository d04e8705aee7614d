"""The parts of a cluster's state: nodes, replicas, partitions, clients and groups."""

from __future__ import annotations

from array import array
from collections.abc import Iterable

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DEAD
from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.cluster.meters import Timer
from fencepost.analysis.cluster.open_transactions import OpenTransactions
from fencepost.analysis.cluster.rebalances import Rebalances
from fencepost.base.ids import NO_EPOCH, NO_NODE, TopicPartition
from fencepost.base.trace.capacity import LoadMeasured
from fencepost.base.trace.events import (
    PartitionMetadataApplied,
    RaftVotersChanged,
)

RUNNING_STATES = ("started", "resumed", "paused", "running", "unreachable")
"""The node states in which the process exists. To other nodes, a paused leader is still the leader.

A node that a watcher cannot reach keeps its last known roles, until other nodes report a change.
"""


class ObservedVoter(Struct):
    """A controller's Raft state. `log` has the terms of the entries that are synced to its disk."""

    role: str = "follower"
    term: int = 0
    leader: int = NO_NODE
    vote: int = NO_NODE
    log: EpochRuns = field(default_factory=EpochRuns)
    commit_index: int = -1
    voter_set: RaftVotersChanged | None = None
    """The voter set in its log, and its own directory ID. None in a static quorum."""
    unsynced: dict[int, int] = field(default_factory=dict)
    """The terms of the entries that it has appended since, by index."""
    overwritten: int = 0
    """How many entries it has removed in favor of a leader's."""
    proposed_us: dict[int, int] = field(default_factory=dict)
    """When it appended each uncommitted entry, while it leads."""
    commit_waits_us: dict[int, int] = field(default_factory=dict)
    """How long each entry of its latest commit as leader had waited, by index."""


class ObservedNode(Struct):
    """One node: its process state, and the metadata that it has applied."""

    name: str
    roles: tuple[str, ...] = ()
    state: str = "running"
    has_started: bool = False
    ready: bool = False
    has_exited: bool = False
    """True from the end of its process until the next process reports its start."""
    is_restarting: bool = False
    """True from the end of its process until the next process is ready."""
    phase: str = ""
    """Starting, recovering or closing, if the scenario states a time for that part of a restart."""
    delayed_until_us: int = 0
    """When the stated time of its latest phase ends."""
    beliefs: dict[TopicPartition, PartitionMetadataApplied] = field(default_factory=dict)
    min_isr: dict[str, int] = field(default_factory=dict)
    """The topic-level `min.insync.replicas` overrides that this node has applied."""

    voter: ObservedVoter = field(default_factory=ObservedVoter)
    node_id: int = NO_NODE
    is_active_controller: bool = False
    """In this node's own view. An isolated controller may already have been replaced."""
    fenced: dict[int, bool] = field(default_factory=dict)
    """For each registered broker, whether it is fenced in this node's metadata."""
    static_configs: dict[str, str] | None = None
    """None in traces of Apache Kafka and of earlier releases."""
    dynamic_configs: dict[int, dict[str, str]] = field(default_factory=dict)
    load: LoadMeasured | None = None
    """The latest measurement of a broker whose capacity is limited."""

    def config(self, name: str) -> str | None:
        """The value of a broker config on this node; None if it has the default."""
        for configs in (self.dynamic_configs.get(self.node_id), self.dynamic_configs.get(NO_NODE), self.static_configs):
            if configs and name in configs:
                return configs[name]
        return None

    @property
    def is_up(self) -> bool:
        """Whether the node's process has started, runs, and is not paused."""
        return self.has_started and self.is_running and self.state != "paused"

    @property
    def is_running(self) -> bool:
        """Whether the node's process exists, paused or not."""
        return self.state in RUNNING_STATES


class ObservedReplica(Struct):
    """One replica, as reported by its own node.

    - `flushed_end`: records below this offset survive a power loss.
    - `is_open`: the process is running and has reported its log end offset.
    - `isr` and `pending_isr`: a leader's current and proposed ISR.
    - `followers`: the followers' log end offsets, from their fetch requests.
    - `lost`: a copy of the log from before each fault or reassignment that was allowed to shorten it.
    """

    node: str
    log: EpochRuns = field(default_factory=EpochRuns)
    lost: list[EpochRuns] = field(default_factory=list)
    role: str = "offline"
    leader_epoch: int = NO_EPOCH
    high_watermark: int = 0
    flushed_end: int = 0
    is_open: bool = False
    isr: tuple[int, ...] = ()
    pending_isr: tuple[int, ...] | None = None
    partition_epoch: int = -1
    followers: dict[int, int] = field(default_factory=dict)
    is_compacting: bool = False
    compactions: int = 0
    log_start_offset: int = 0
    size_bytes: int = 0

    @property
    def log_end_offset(self) -> int:
        return self.log.end

    @property
    def maximal_isr(self) -> tuple[int, ...]:
        """The replicas that this leader must wait for: its current ISR plus the proposed ISR (KIP-497)."""
        return self.isr if self.pending_isr is None else (*self.isr, *self.pending_isr)


class ObservedPartition(Struct):
    """One partition: its replicas by node, its newest metadata, and its committed records."""

    key: TopicPartition
    replicas: dict[str, ObservedReplica] = field(default_factory=dict)
    metadata: PartitionMetadataApplied | None = None
    members: dict[int, ObservedReplica] = field(default_factory=dict)
    """The open replicas by broker ID, which `ClusterView.set_open` maintains."""

    committed: EpochRuns = field(default_factory=EpochRuns)
    """The records below the true high watermark, which is the highest that any leader has reported."""

    diverged_at: int | None = None
    """Set while handling an event in which a leader commits records that differ from those already committed."""

    led: EpochRuns = field(default_factory=EpochRuns)
    """The leader epoch of the latest leader append at each offset. It maps an acknowledged offset to a record."""

    transactions: OpenTransactions = field(default_factory=OpenTransactions)
    acting_epoch: int = NO_EPOCH
    """The highest leader epoch in which a replica has become leader."""
    handover: tuple[int, int] | None = None
    """When the latest election took the leadership from a broker that was acting as leader, and that broker's ID."""
    inherited_end: int = 0
    """The end offset of the committed records in that leader's log when it became leader."""

    markers: list[int] = field(default_factory=list)
    """The sorted offsets of transaction markers, which consumers never receive."""

    final_probes: list[int] = field(default_factory=list)
    """The sorted offsets of the probes that tested the healed cluster. They are no reader's backlog."""

    highest_end: int = 0
    """The highest end offset of any leader's append, even if it was truncated later."""

    def stable_offset(self, replica: ObservedReplica) -> int:
        """A replica's last stable offset, where read_committed consumers stop."""
        unstable = self.transactions.unstable
        if not unstable:
            return replica.high_watermark
        return min(replica.high_watermark, max(unstable[0].first_offset, replica.log_start_offset))


class WorkloadReport(Struct):
    """What a built-in workload reported about itself."""

    name: str
    sent: int = 0
    acked: int = 0
    failed: int = 0
    unknown: int = 0
    consumed: int = 0
    positions: dict[TopicPartition, int] = field(default_factory=dict)
    """A consumer's next offset in each partition."""

    owned: tuple[TopicPartition, ...] | None = None
    """A consumer's assigned partitions, or None if it never reported them."""

    topics: set[str] = field(default_factory=set)
    """The topics that the client has sent records to."""
    ack_times_us: array[int] = field(default_factory=lambda: array("q"))
    consume_times_us: array[int] = field(default_factory=lambda: array("q"))
    size_bytes: int = 0
    fills_topics: bool = False
    """It wrote the records that topics start with, before any client ran."""
    latency: Timer = field(default_factory=Timer)


class ObservedEpochMember(Struct):
    """A member of a KIP-848 or share group: what its coordinator has assigned, and what it last reported owning."""

    assigned: tuple[str, ...] = ()
    reported: tuple[str, ...] = ()


class ObservedGroup(Struct):
    """A consumer group: its assignment, its offsets, and its state (empty until the coordinator reports one)."""

    name: str
    state: str = ""
    generation: int = -1
    members: tuple[str, ...] = ()
    leader: str = ""
    owned: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """By member. A KIP-848 member owns a partition from its assignment until it reports that it has revoked it, and a
    classic one until it rejoins without it."""
    epoch_members: dict[str, ObservedEpochMember] = field(default_factory=dict)
    assigned_in: int = -1
    committed: dict[TopicPartition, int] = field(default_factory=dict)
    clients: dict[str, str] = field(default_factory=dict)
    """The client ID of each member in `owned`."""
    hosts: dict[str, str] = field(default_factory=dict)
    """The host of each member in `clients`, if known."""
    ever_assigned: dict[TopicPartition, None] = field(default_factory=dict)
    """These partitions have lag even without a committed offset, and while no member owns them."""
    ends_at_mark: dict[TopicPartition, int] = field(default_factory=dict)
    """Where its partitions ended when the current test began. One is removed when the group uses it again."""
    killed_members: set[str] = field(default_factory=set)
    """The members whose process a step has ended. A restarted process joins as another member."""
    rebalances: Rebalances = field(default_factory=Rebalances)

    @property
    def is_deleted(self) -> bool:
        """Whether it was deleted, and no client has committed an offset under its name since."""
        return self.state == DEAD and not self.committed

    def names_of(self, member: str) -> set[str]:
        """Return the names by which a fault can target a member: its client ID, and its simulated machine."""
        client = self.clients[member]
        return {client, self.hosts.get(member, client)}


def request_label(metric: str, api: str) -> str:
    """Return an API's `request` label. Kafka separates consumers' fetches from followers', except for errors."""
    if api not in ("Fetch", "FetchConsumer"):
        return api
    return "Fetch" if metric == "ErrorsPerSec" else "FetchConsumer"


def parse_partitions(partitions: Iterable[str]) -> list[TopicPartition]:
    """Parse `topic-partition` names without validation, because a group leader may assign any name and number."""
    return [TopicPartition(topic, int(number)) for topic, _, number in (name.rpartition("-") for name in partitions)]
