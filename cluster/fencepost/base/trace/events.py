"""Trace events of nodes, the quorum, replication, built-in workloads and the lab.

A tracer stamps each event with a time in microseconds and the name of the node that it happened on.
"""

from __future__ import annotations

from fencepost.base.trace.event import Traced, TraceEvent

__all__ = ["TraceEvent", "Traced"]  # handed on; what is defined here needs no mention

# --- nodes ---------------------------------------------------------------------------------------


class NodeStarted(TraceEvent, frozen=True):
    """A node's process began to run."""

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
    """A node ended in good order."""


class DiskFailed(TraceEvent, frozen=True):
    """A broker took a replica offline because its disk is full or returned an error."""

    topic: str
    partition: int
    is_full: bool


# --- Raft and the controller -----------------------------------------------------------------------


class RaftRoleChanged(TraceEvent, frozen=True):
    """A voter became follower, pre-candidate, candidate or leader; index and term of its last entry say what it has."""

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


class RaftSynced(TraceEvent, frozen=True):
    """A voter's disk holds its log up to the entry (index, term): only now may it count as stored there."""

    index: int
    term: int


class ControllerActivated(TraceEvent, frozen=True):
    """A controller became the active one, with its Raft term as controller epoch."""

    epoch: int


class ControllerResigned(TraceEvent, frozen=True):
    """A controller stopped being the active one, by its own knowledge."""

    epoch: int


class BrokerStateChanged(TraceEvent, frozen=True):
    """This node applied a change of a broker: registered, fenced, unfenced, shutting-down or unregistered."""

    broker: int
    broker_epoch: int
    state: str
    metadata_offset: int


class PartitionMetadataApplied(TraceEvent, frozen=True):
    """This node learned a partition's state from the metadata log: its **view**, which may be old."""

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

    @property
    def is_reassigning(self) -> bool:
        """Whether a reassignment is in progress."""
        return bool(self.adding_replicas or self.removing_replicas)


class TopicConfigApplied(TraceEvent, frozen=True):
    """This node learned what is set on a topic itself, each config as `name=value`."""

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
    """This node learned that a topic is gone."""

    topic: str
    metadata_offset: int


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
    """Records entered this node's log; `role` says whether it led or copied. `leader_epoch` is the batch's."""

    topic: str
    partition: int
    role: str
    base_offset: int
    last_offset: int
    leader_epoch: int


class LogTruncated(TraceEvent, frozen=True):
    """A replica cut its tail: `from_offset` was its log end offset, `to_offset` is now."""

    topic: str
    partition: int
    from_offset: int
    to_offset: int
    leader_epoch: int


class LogFlushed(TraceEvent, frozen=True):
    """A replica's disk holds its log up to `end_offset`: a loss of power spares what lies before."""

    topic: str
    partition: int
    end_offset: int


class LogSizesChanged(TraceEvent, frozen=True):
    """The sizes in bytes of this node's logs of a topic that changed in the last second."""

    topic: str
    partitions: tuple[int, ...]
    sizes: tuple[int, ...]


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
    """A replica left its log as it was: the log was cut meanwhile, could not be read, or went away."""

    topic: str
    partition: int


class LogCompacted(TraceEvent, frozen=True):
    """A replica compacted its log, which was dirty from `first_dirty_offset` on, up to `end_offset`.

    The segment that it writes to begins at `active_offset`. Sizes are of the whole log, before and after.
    """

    topic: str
    partition: int
    first_dirty_offset: int
    end_offset: int
    active_offset: int
    before_bytes: int
    after_bytes: int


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


class IsrChangeRequested(TraceEvent, frozen=True):
    """A leader asked the controller for another ISR (AlterPartition)."""

    topic: str
    partition: int
    isr: tuple[int, ...]
    leader_epoch: int
    partition_epoch: int


class IsrChangeAnswered(TraceEvent, frozen=True):
    """The controller accepted or refused; `error` is Kafka's name, NONE when accepted."""

    topic: str
    partition: int
    error: str
    partition_epoch: int


class ReplicaFenced(TraceEvent, frozen=True):
    """A request under an old or too new epoch was refused; `error` is Kafka's name."""

    topic: str
    partition: int
    error: str
    given_epoch: int
    current_epoch: int


# --- coordinators ----------------------------------------------------------------------------------


class CoordinatorLoaded(TraceEvent, frozen=True):
    """A broker has read a partition of an internal topic that it leads, and coordinates what lies in it."""

    topic: str
    partition: int
    leader_epoch: int
    log_end_offset: int


class CoordinatorUnloaded(TraceEvent, frozen=True):
    """A broker coordinates what lies in this partition no more."""

    topic: str
    partition: int
    leader_epoch: int


# --- clients ---------------------------------------------------------------------------------------


class RecordSent(TraceEvent, frozen=True):
    """A workload handed a record to its producer. `value` is unique in the run: it is what a record is called.

    `key` is the record's own, empty when it has none. A tombstone has no value in the log, but is called something.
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
    """The producer was told that the record is stored at `offset` (-1 under acks=0)."""

    topic: str
    partition: int
    value: str
    offset: int


class RecordFailed(TraceEvent, frozen=True):
    """The producer was told that the record is not stored."""

    topic: str
    partition: int
    value: str
    error: str


class RecordUnknown(TraceEvent, frozen=True):
    """The producer gave up waiting: the record may or may not be in the log."""

    topic: str
    partition: int
    value: str
    error: str


class RecordConsumed(TraceEvent, frozen=True):
    """A consumer was given a record. `final` marks the reading back at the end of a run."""

    topic: str
    partition: int
    offset: int
    value: str
    final: bool = False
    committed_only: bool = False
    key: str = ""
    tombstone: bool = False


class ConsumerPlaced(TraceEvent, frozen=True):
    """A consumer was given other partitions: where it goes on says nothing about where it was.

    `by_group` says whether a group protocol chose them, or the client itself.
    """

    partitions: tuple[str, ...]
    by_group: bool


# --- the lab ---------------------------------------------------------------------------------------


class StepFired(TraceEvent, frozen=True):
    """A step of the scenario fired; `targets` are the nodes that its selector meant just then."""

    step: str
    action: str
    targets: tuple[str, ...]
    note: str = ""
    sides: tuple[str, ...] = ()
    """The sides of a network fault, each as comma-separated names."""


class StepEnded(TraceEvent, frozen=True):
    """A fault was undone, or a `when` ran out of time; `outcome` is healed, met or timed-out."""

    step: str
    outcome: str


class NodeFaulted(TraceEvent, frozen=True):
    """The lab changed the state of a machine: killed, powered-off, paused, resumed, stopped, started."""

    target: str
    state: str


class PhaseBegan(TraceEvent, frozen=True):
    """The run entered a phase: start, faults, heal, recover, read-back, end."""

    phase: str
