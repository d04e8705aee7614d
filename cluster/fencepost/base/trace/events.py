"""Trace events of nodes, the quorum, replication, built-in workloads and the lab.

A tracer stamps each event with a time in microseconds and the name of the node that it happened on.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.trace.cuts import Cut
from fencepost.base.trace.event import Traced, TraceEvent

__all__ = ["TraceEvent", "Traced"]  # re-exported; the names defined here need no entry

# --- nodes ---------------------------------------------------------------------------------------


class NodeStarted(TraceEvent, frozen=True):
    """A node's process started."""

    node_id: int
    roles: tuple[str, ...]
    rack: str = ""


class NodeConfigured(TraceEvent, frozen=True):
    """The static configs that are set on this node, each as `name=value`, without secrets."""

    configs: tuple[str, ...]


class NodeReady(TraceEvent, frozen=True):
    """A broker was unfenced and accepts clients."""

    broker_epoch: int


class NodeStopped(TraceEvent, frozen=True):
    """A node shut down gracefully."""


class DiskFailed(TraceEvent, frozen=True):
    """A broker took a replica offline because its disk is full or returned an error.

    The other fields describe a full disk: its size, that of all its logs, and the topic that takes up most of it.
    """

    topic: str
    partition: int
    is_full: bool
    capacity_bytes: int = 0
    logs_bytes: int = 0
    largest_topic: str = ""
    largest_partitions: int = 0
    largest_bytes: int = 0


class TopicCreationFailed(TraceEvent, frozen=True):
    """The controller rejected a topic that a broker tried to create for a client, with the message `reason`.

    If it needs more than the registered `brokers`, `limit` is the config of its replication factor, as `name=value`.
    """

    topic: str
    reason: str
    limit: str = ""
    brokers: int = 0


# --- Raft and the controller -----------------------------------------------------------------------


class RaftRoleChanged(TraceEvent, frozen=True):
    """A voter became follower, pre-candidate, candidate or leader. Includes the index and term of its last entry."""

    term: int
    role: str
    leader: int
    last_index: int = -1
    last_term: int = -1


class RaftVoted(TraceEvent, frozen=True):
    """A voter granted its vote, after making it durable."""

    term: int
    candidate: int


class RaftCommitted(TraceEvent, frozen=True):
    """A voter learned that entries up to `index` are committed."""

    term: int
    index: int


class RaftAppended(TraceEvent, frozen=True):
    """A voter appended an entry, in place of any that it had from `index` on. It is not synced yet.

    `summary` says what the entry does, with `#3` for the node with that ID. A follower leaves it empty. `is_earlier`
    marks an entry that was already in the log when tracing began.
    """

    index: int
    term: int
    summary: str = ""
    is_earlier: bool = False


class RaftSynced(TraceEvent, frozen=True):
    """A voter synced its log up to (index, term). Only then does the entry count as stored on it."""

    index: int
    term: int


class RaftVotersChanged(TraceEvent, frozen=True):
    """The voter set in a controller's log is now that of entry `index`. Only a dynamic quorum has it (KIP-853).

    `directories` has the directory ID of each voter, and `directory` is this controller's own. A controller also
    reports its voter set when it starts. That of an empty log has no voters. On Apache Kafka, `index` is -1.
    """

    index: int
    voters: tuple[int, ...]
    directories: tuple[str, ...]
    directory: str


class ControllerActivated(TraceEvent, frozen=True):
    """A controller became the active one, with its Raft term as controller epoch."""

    epoch: int


class ControllerResigned(TraceEvent, frozen=True):
    """A controller learned that it is no longer the active one."""

    epoch: int


class BrokerStateChanged(TraceEvent, frozen=True):
    """This node applied a change of a broker: registered, fenced, unfenced, shutting-down or unregistered."""

    broker: int
    broker_epoch: int
    state: str
    metadata_offset: int


class PartitionMetadataApplied(TraceEvent, frozen=True):
    """This node learned a partition's state from the metadata log: its **view**, which may be stale."""

    topic: str
    partition: int
    leader: int
    leader_epoch: int
    partition_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    elr: tuple[int, ...]
    metadata_offset: int
    last_known_elr: tuple[int, ...] = ()
    adding_replicas: tuple[int, ...] = ()
    removing_replicas: tuple[int, ...] = ()
    topic_id: str = ""
    """Traces of Apache Kafka, and of releases before 0.7.0, have no topic IDs."""

    def is_older_than(self, other: PartitionMetadataApplied) -> bool:
        """Whether the partition has changed by the time of another event.

        A higher offset alone is no change, because a snapshot reports every partition at the snapshot's offset.
        """
        if self.metadata_offset >= other.metadata_offset:
            return False
        is_other_topic = bool(self.topic_id and other.topic_id) and self.topic_id != other.topic_id
        if is_other_topic or self.partition_epoch != other.partition_epoch:
            return True
        return replace(self, metadata_offset=other.metadata_offset, topic_id=other.topic_id) != other

    @property
    def is_reassigning(self) -> bool:
        """Whether a reassignment is in progress."""
        return bool(self.adding_replicas or self.removing_replicas)

    @property
    def electable(self) -> tuple[int, ...]:
        """The members of the ISR and the ELR, except those whose replica a reassignment has removed."""
        if not self.elr:
            return self.isr
        return (*self.isr, *(member for member in self.elr if member in self.replicas))


class TopicConfigApplied(TraceEvent, frozen=True):
    """This node applied a topic's config overrides, each as `name=value`."""

    topic: str
    configs: tuple[str, ...]
    metadata_offset: int


class BrokerConfigApplied(TraceEvent, frozen=True):
    """This node learned all dynamic configs of a broker (-1: the cluster default), each as `name=value`."""

    broker: int
    configs: tuple[str, ...]
    metadata_offset: int


class FeatureApplied(TraceEvent, frozen=True):
    """This node learned a new level of a feature (KIP-584)."""

    name: str
    level: int
    metadata_offset: int


class ElectionRequested(TraceEvent, frozen=True):
    """A broker is about to forward an ElectLeaders request. An empty topic and partition -1 mean all partitions."""

    topic: str
    partition: int
    unclean: bool


class TopicDeleted(TraceEvent, frozen=True):
    """This node applied the deletion of a topic."""

    topic: str
    metadata_offset: int
    topic_id: str = ""


# --- replication -----------------------------------------------------------------------------------


class PartitionRoleChanged(TraceEvent, frozen=True):
    """A replica on this node became leader, follower or offline under a leader epoch, with the log that it has."""

    topic: str
    partition: int
    role: str
    leader_epoch: int
    log_end_offset: int
    high_watermark: int
    log_start_offset: int = 0


class BatchAppended(TraceEvent, frozen=True):
    """This node appended a batch, as leader or follower according to `role`. `leader_epoch` is the batch's."""

    topic: str
    partition: int
    role: str
    base_offset: int
    last_offset: int
    leader_epoch: int


class LogTruncated(TraceEvent, frozen=True):
    """A replica truncated its log from the end offset `from_offset` to `to_offset`."""

    topic: str
    partition: int
    from_offset: int
    to_offset: int
    leader_epoch: int


class LogFlushed(TraceEvent, frozen=True):
    """A replica flushed its log up to `end_offset`. Earlier records survive a power loss."""

    topic: str
    partition: int
    end_offset: int


class LogSizesChanged(TraceEvent, frozen=True):
    """The sizes in bytes of this node's logs of a topic that changed in the last second."""

    topic: str
    partitions: tuple[int, ...]
    sizes: tuple[int, ...]


class SegmentRolled(TraceEvent, frozen=True):
    """A replica appended to a new segment. `base_offsets` are those of its newest segments, up to the active one."""

    topic: str
    partition: int
    base_offsets: tuple[int, ...]


class LogStartMoved(TraceEvent, frozen=True):
    """A replica deleted the records below `log_start_offset`.

    `reason` is retention, delete-records, leader (a follower adopted its leader's start), or empty if unknown.
    """

    topic: str
    partition: int
    role: str
    log_start_offset: int
    reason: str = ""


class CompactionBegan(TraceEvent, frozen=True):
    """A replica begins to compact its log, which is dirty in [first_dirty_offset, end_offset)."""

    topic: str
    partition: int
    first_dirty_offset: int
    end_offset: int


class CompactionAbandoned(TraceEvent, frozen=True):
    """A replica aborted a compaction, because the log was truncated, unreadable or deleted."""

    topic: str
    partition: int


class KeylessRecordsCompacted(TraceEvent, frozen=True):
    """A compaction leaves out the records at some offsets, because they have no key. It may still be abandoned."""

    topic: str
    partition: int
    offsets: tuple[int, ...]


class MarkersCompacted(TraceEvent, frozen=True):
    """A compaction leaves out the expired transaction markers at some offsets. It may still be abandoned."""

    topic: str
    partition: int
    offsets: tuple[int, ...]


class LogCompacted(TraceEvent, frozen=True):
    """A replica compacted its log, which was dirty from `first_dirty_offset` on, up to `end_offset`.

    The active segment begins at `active_offset`. Sizes are of the whole log, before and after.
    `kept` has the first and end offset of each range that remains between `kept_from` and `end_offset`. Only the newest
    ranges are listed, and `kept_from` is -1 if none are.
    """

    topic: str
    partition: int
    first_dirty_offset: int
    end_offset: int
    active_offset: int
    before_bytes: int
    after_bytes: int
    kept: tuple[int, ...] = ()
    kept_from: int = -1


class HighWatermarkAdvanced(TraceEvent, frozen=True):
    """A replica's high watermark moved; on the leader this is what makes records committed."""

    topic: str
    partition: int
    role: str
    high_watermark: int
    leader_epoch: int


class FollowerProgressed(TraceEvent, frozen=True):
    """A leader learned a follower's log end offset from its fetch."""

    topic: str
    partition: int
    follower: int
    log_end_offset: int
    leader_epoch: int


class ReplicaThrottled(TraceEvent, frozen=True):
    """A replication throttle on this node, the leader or the follower, delays a follower that is behind (KIP-73)."""

    topic: str
    partition: int
    follower: int
    log_end_offset: int


class IsrChangeRequested(TraceEvent, frozen=True):
    """A leader requested an ISR change from the controller (AlterPartition)."""

    topic: str
    partition: int
    isr: tuple[int, ...]
    leader_epoch: int
    partition_epoch: int


class IsrChangeAnswered(TraceEvent, frozen=True):
    """The controller responded to an ISR change. `error` is Kafka's name, NONE if it was accepted."""

    topic: str
    partition: int
    error: str
    partition_epoch: int


class ReplicaFenced(TraceEvent, frozen=True):
    """A request with a stale or unknown epoch was rejected. `error` is Kafka's name."""

    topic: str
    partition: int
    error: str
    given_epoch: int
    current_epoch: int


# --- coordinators ----------------------------------------------------------------------------------


class CoordinatorLoaded(TraceEvent, frozen=True):
    """A broker loaded a partition of an internal topic that it leads, and became its coordinator."""

    topic: str
    partition: int
    leader_epoch: int
    log_end_offset: int


class CoordinatorUnloaded(TraceEvent, frozen=True):
    """A broker stopped being the coordinator for this partition."""

    topic: str
    partition: int
    leader_epoch: int


# --- clients ---------------------------------------------------------------------------------------


class RecordSent(TraceEvent, frozen=True):
    """A workload passed a record to its producer. `value` is unique in the run and identifies the record.

    `key` is empty if the record has none. A tombstone has no value in the log, but still has an identifier here.
    """

    topic: str
    partition: int
    value: str
    key: str = ""
    tombstone: bool = False
    size: int = 0
    headers: tuple[str, ...] = ()
    payload: str = ""
    """The serialized value in hexadecimal, where a lesson shows it; `decoded` is its readable form."""
    decoded: str = ""


class RecordAcknowledged(TraceEvent, frozen=True):
    """The producer received an acknowledgement with `offset` (-1 with acks=0)."""

    topic: str
    partition: int
    value: str
    offset: int
    since_response_us: int = 0
    """A transaction's records are acknowledged by its commit, which comes this long after the leader's response."""


ABORTED = "aborted"
"""What a workload reports instead of an error for the records of a transaction that it aborted on purpose."""

CLIENT_EXITS = ("killed", "stopped")
"""What a workload reports instead of an error for the records that had no outcome when it exited."""


class RecordFailed(TraceEvent, frozen=True):
    """The producer received an error that means the record is not stored, or its transaction was aborted.

    `blocked_us` is how long the call to send it had blocked before the `RecordSent` event. `limits` are the configs
    that made the producer give up, each as `name=value`.
    """

    topic: str
    partition: int
    value: str
    error: str
    blocked_us: int = 0
    limits: tuple[str, ...] = ()


class RecordUnknown(TraceEvent, frozen=True):
    """The producer stopped waiting, so the record may or may not be in the log. `limits` is as in `RecordFailed`."""

    topic: str
    partition: int
    value: str
    error: str
    limits: tuple[str, ...] = ()


class RecordConsumed(TraceEvent, frozen=True):
    """A consumer received a record. `final` marks the read-back at the end of a run."""

    topic: str
    partition: int
    offset: int
    value: str
    final: bool = False
    committed_only: bool = False
    key: str = ""
    tombstone: bool = False


class ConsumerPlaced(TraceEvent, frozen=True):
    """A consumer's assignment changed, so its next positions are unrelated to its earlier ones.

    `by_group` is true if a group protocol assigned the partitions, and false for a manual assignment.
    """

    partitions: tuple[str, ...]
    by_group: bool


# --- the lab ---------------------------------------------------------------------------------------


TIMED_OUT = "timed-out"
"""The outcome of a step whose condition or selector did not match in time."""

REFUSED = "refused: "
"""The start of the outcome of an operator step that the cluster rejected. The reason follows."""


def base_step(firing: str) -> str:
    """Return the ID of a step from that of one of its firings. The second firing of `crash` is `crash/2`."""
    return firing.partition("/")[0]


class StepFired(TraceEvent, frozen=True):
    """A scenario step fired. `targets` are the nodes that its selector matched at that time."""

    step: str
    action: str
    targets: tuple[str, ...]
    note: str = ""
    sides: tuple[str, ...] = ()
    """The sides of a network fault, each as comma-separated names."""
    files: tuple[str, ...] = ()
    """The patterns to which a disk fault is limited, if any."""
    directory: str = ""
    """The log directory to which a disk fault is limited, if any."""
    options: str = ""
    """What a fault hits and how hard, for display, such as `apis=Fetch latency=300ms`.

    A step that only waits, and has no note, has its condition here.
    """
    open_sides: tuple[int, ...] = ()
    """The indexes of the sides with `rest` or `clients`, which also have every client that the fault does not name.

    The targets of a fault without sides are side 0.
    """
    spared: tuple[str, ...] = ()
    """The clients that `open_sides` leave out, as in `rest - p1`."""
    blocks_link: bool | None = None
    """Only in traces without `cuts`: whether a `drop` or `hold` stopped every message between its two `sides`."""
    cuts: tuple[Cut, ...] | None = None
    """What the fault blocks. None up to release 0.13.0, so read it through `analysis.cluster.network`."""
    silenced: tuple[Cut, ...] = ()
    """The links whose open connections fall silent, while new ones work."""

    def with_nested_types(self) -> StepFired:
        """Convert the lists of each cut."""
        if self.cuts is None:
            return self
        cuts, silenced = (tuple(Cut(*map(tuple, row)) for row in rows) for rows in (self.cuts, self.silenced))
        return replace(self, cuts=cuts, silenced=silenced)


class StepEnded(TraceEvent, frozen=True):
    """A fault was healed, or a `when` ended. `outcome` is healed, met or timed-out."""

    step: str
    outcome: str


class NodeFaulted(TraceEvent, frozen=True):
    """The lab changed the state of a machine: killed, powered-off, paused, resumed, stopped, started.

    A node that exited by itself is `killed` too, and has the `reason`.
    """

    target: str
    state: str
    reason: str = ""


class WritebackConfigured(TraceEvent, frozen=True):
    """The simulated operating systems write unsynced data to disk within `delay_us`."""

    delay_us: int


class PhaseBegan(TraceEvent, frozen=True):
    """The run entered a phase: start, faults, heal, recover, read-back, end."""

    phase: str


class OvertimeBegan(TraceEvent, frozen=True):
    """The duration is over, but the faults stay. More time could change `open_checks`.

    The producers keep their rate for the deadlines of `loaded_checks`, if there are any, until `LoadStopped`.
    """

    open_checks: tuple[str, ...] = ()
    loaded_checks: tuple[str, ...] = ()


class LoadStopped(TraceEvent, frozen=True):
    """In overtime, the producers no longer keep their rate."""
