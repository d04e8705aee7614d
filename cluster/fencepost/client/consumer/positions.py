"""The assigned partitions, and the offset at which each is read (Java: `SubscriptionState`).

A partition is in one of four phases. Each but the last ends with the response to a lookup.

    INITIALIZING      It is newly assigned. OffsetFetch returns the group's committed offset.
    AWAIT_RESET       It has no usable offset. ListOffsets finds the one that `auto.offset.reset` selects.
    AWAIT_VALIDATION  It has a new leader, whose log may lack records that were already consumed. OffsetForLeaderEpoch
                      returns where the epoch of the last consumed record ends in that log (KIP-320).
    FETCHING          Its position is valid.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import Enum, auto

from msgspec import Struct, field

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, NO_OFFSET, TopicId, TopicPartition
from fencepost.client.consumer.errors import LogTruncation, NoOffsetForPartition
from fencepost.client.consumer.wire import by_topic
from fencepost.client.errors import BrokerError, IllegalState
from fencepost.client.metadata import BrokerEndpoint, Metadata
from fencepost.protocol.wire import Fields, Message


class FetchPosition(Struct, frozen=True):
    """The next offset to read, and the leader epoch of the record before it."""

    offset: int
    leader_epoch: int = NO_EPOCH


class Phase(Enum):
    """A partition's fetch state, as in Java's `FetchStates`."""

    INITIALIZING = auto()
    AWAIT_RESET = auto()
    AWAIT_VALIDATION = auto()
    FETCHING = auto()


class Lookup(Struct, eq=False):
    """One request for partitions in the same phase. `leader` is None for a request to the coordinator."""

    phase: Phase
    leader: BrokerEndpoint | None
    partitions: dict[TopicPartition, SubscribedPartition] = field(default_factory=dict)

    def unresolved(self) -> dict[TopicPartition, SubscribedPartition]:
        """Return the partitions that still wait for this lookup. A seek or a rebalance makes a lookup obsolete."""
        return {partition: state for partition, state in self.partitions.items() if state.lookup is self}

    def validation_request(self) -> Fields:
        """Return the OffsetForLeaderEpoch request for partitions in AWAIT_VALIDATION."""
        entries = []
        for (topic, number), state in self.partitions.items():
            epochs = {"current_leader_epoch": state.leader_epoch, "leader_epoch": state.position.leader_epoch}
            entries.append((topic, {"partition": number, **epochs}))
        return {"replica_id": -1, "topics": by_topic(entries, "topic")}


class SubscribedPartition(Struct):
    """One assigned partition. `position` is valid for the log of `leader` in `leader_epoch`."""

    phase: Phase = Phase.INITIALIZING
    position: FetchPosition = FetchPosition(NO_OFFSET)
    leader: BrokerEndpoint | None = None
    leader_epoch: int = NO_EPOCH
    topic_id: TopicId | None = None
    reset_strategy: str = ""
    lookup: Lookup | None = None
    is_revoking: bool = False

    @property
    def has_valid_position(self) -> bool:
        """Whether `position` needs no lookup."""
        return self.phase is Phase.FETCHING

    @property
    def is_fetchable(self) -> bool:
        """Whether the partition's records may be fetched and returned."""
        return self.phase is Phase.FETCHING and not self.is_revoking


class Positions:
    """Keeps lists of the partitions that need attention, so that the others cost nothing.

    `start_lookup` sends a request in the background. It applies the response, and then calls `end_lookup`.
    """

    def __init__(self, metadata: Metadata, reset_strategy: str, start_lookup: Callable[[Lookup], None]) -> None:
        self.states: dict[TopicPartition, SubscribedPartition] = {}
        self.changed: dict[TopicPartition, None] = {}
        """The partitions whose next fetch may differ from their last. The fetcher empties it."""
        self.uncommitted: dict[TopicPartition, FetchPosition] = {}
        """The valid positions that have moved since their last commit."""
        self.is_suspended = False
        """Whether the positions are only looked up, and neither fetched from nor committed."""
        self._metadata = metadata
        self._metadata_version = -1
        self._reset_strategy = reset_strategy
        self._start_lookup = start_lookup
        self._needs_lookup: dict[TopicPartition, None] = {}

    def __getitem__(self, partition: TopicPartition) -> SubscribedPartition:
        if partition not in self.states:
            raise IllegalState(f"{partition} is not assigned to this consumer")
        return self.states[partition]

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Replace the assignment. Partitions that stay keep their positions."""
        old, self.states = self.states, {}
        for partition in sorted(partitions):
            self.states[partition] = state = old.pop(partition, None) or SubscribedPartition()
            if state.phase is Phase.INITIALIZING and state.lookup is None:
                self._needs_lookup[partition] = None
        for partition, state in old.items():
            state.lookup = self.changed[partition] = None
            self._needs_lookup.pop(partition, None)
            self.uncommitted.pop(partition, None)

    def pause_for_revocation(self, partitions: Iterable[TopicPartition]) -> None:
        """Stop returning records, so that the last commit before a revocation covers all of them."""
        for partition in partitions:
            self.states[partition].is_revoking = True
            self.changed[partition] = None

    def consumed(self) -> dict[TopicPartition, FetchPosition]:
        """Return all valid positions, for a commit."""
        if self.is_suspended:
            return {}
        return {partition: state.position for partition, state in self.states.items() if state.has_valid_position}

    def on_committed(self, offsets: Mapping[TopicPartition, FetchPosition]) -> None:
        """Note a successful commit."""
        for partition, position in offsets.items():
            if self.uncommitted.get(partition) == position:
                del self.uncommitted[partition]

    def advance(self, partition: TopicPartition, position: FetchPosition) -> None:
        """Move past records that the application receives."""
        self.states[partition].position = self.uncommitted[partition] = position
        self.changed[partition] = None

    def seek(self, partition: TopicPartition, position: FetchPosition) -> None:
        """Move to a position. If it has a leader epoch, it is validated first."""
        state, metadata = self[partition], self._metadata
        metadata.observe_epoch(partition, position.leader_epoch)
        state.position = position
        state.leader, state.leader_epoch = metadata.leader(partition), metadata.leader_epoch(partition)
        state.topic_id = metadata.topic_ids.get(partition.topic, state.topic_id)
        self._enter(partition, Phase.FETCHING if position.leader_epoch == NO_EPOCH else Phase.AWAIT_VALIDATION)

    def reset(self, partition: TopicPartition, strategy: str = "") -> None:
        """Discard a position, and look up the offset that a strategy selects."""
        self[partition].reset_strategy = strategy or self._reset_strategy
        self._enter(partition, Phase.AWAIT_RESET)

    def on_out_of_range(self, partition: TopicPartition) -> None:
        """Reset a position that is not in the leader's log. Raises BrokerError if `auto.offset.reset` is none."""
        if self._reset_strategy == "none":
            raise BrokerError(ErrorCode.OFFSET_OUT_OF_RANGE, f"{partition}@{self[partition].position.offset}")
        self.reset(partition)

    def _follow_leaders(self) -> None:
        """Validate the positions whose leader has changed. A partition without a leader keeps trying its last one."""
        metadata = self._metadata
        self._metadata_version = metadata.version
        for partition, state in self.states.items():
            leader = metadata.leader(partition)
            if leader is None or state.phase in (Phase.INITIALIZING, Phase.AWAIT_RESET):
                continue
            state.topic_id = metadata.topic_ids.get(partition.topic)
            if (leader, metadata.leader_epoch(partition)) != (state.leader, state.leader_epoch):
                state.leader, state.leader_epoch = leader, metadata.leader_epoch(partition)
                is_validated = NO_EPOCH not in (state.position.leader_epoch, state.leader_epoch)
                self._enter(partition, Phase.AWAIT_VALIDATION if is_validated else Phase.FETCHING)
        self.changed |= dict.fromkeys(self.states)

    def start_lookups(self) -> None:
        """Apply new metadata, and start the lookups that are due."""
        if self._metadata_version != self._metadata.version:
            self._follow_leaders()
        if not self._needs_lookup:
            return
        lookups: dict[tuple[Phase, BrokerEndpoint | None], Lookup] = {}
        for partition in list(self._needs_lookup):
            state = self.states[partition]
            leader = None
            if state.phase is not Phase.INITIALIZING:
                leader = self._metadata.leader(partition) if state.phase is Phase.AWAIT_RESET else state.leader
                if leader is None:
                    self._metadata.request_update()
                    continue
            state.lookup = lookups.setdefault((state.phase, leader), Lookup(state.phase, leader))
            state.lookup.partitions[partition] = state
            del self._needs_lookup[partition]
        for lookup in lookups.values():
            self._start_lookup(lookup)

    def end_lookup(self, lookup: Lookup) -> None:
        """Queue the partitions that a lookup did not resolve for another one."""
        for partition, state in lookup.unresolved().items():
            state.lookup = self._needs_lookup[partition] = None

    def on_committed_offsets(self, lookup: Lookup, committed: Mapping[TopicPartition, FetchPosition]) -> None:
        """Resume at the committed offsets, and reset the other partitions."""
        for partition in lookup.unresolved():
            if partition in committed:
                self.seek(partition, committed[partition])
            elif self._reset_strategy != "none":
                self.reset(partition)
        if missing := lookup.unresolved():
            raise NoOffsetForPartition(", ".join(map(str, missing)))

    def on_listed_offsets(self, lookup: Lookup, response: Message) -> None:
        """Apply a ListOffsets response."""
        unresolved = lookup.unresolved()
        for partition, listed in listed_offsets(response):
            if partition in unresolved:
                self._metadata.observe_epoch(partition, listed.leader_epoch)
                self.seek(partition, FetchPosition(listed.offset))

    def on_epoch_ends(self, lookup: Lookup, response: Message) -> None:
        """Apply an OffsetForLeaderEpoch response. A position beyond the end of its epoch moves back to that end."""
        unresolved, truncated = lookup.unresolved(), []
        for topic in response.topics:
            for end in topic.partitions:
                partition = TopicPartition(topic.topic, end.partition)
                if not _has_succeeded(partition, end.error_code) or partition not in unresolved:
                    continue
                state = unresolved[partition]
                is_epoch_known = end.end_offset != NO_OFFSET and end.leader_epoch != NO_EPOCH
                if is_epoch_known and end.end_offset >= state.position.offset:
                    self._enter(partition, Phase.FETCHING)
                elif self._reset_strategy == "none":
                    truncated.append(f"{partition}@{state.position.offset}")
                elif is_epoch_known:
                    state.position = FetchPosition(end.end_offset, end.leader_epoch)
                    self._enter(partition, Phase.FETCHING)
                else:
                    self.reset(partition)
        if truncated:
            raise LogTruncation(", ".join(truncated))

    def _enter(self, partition: TopicPartition, phase: Phase) -> None:
        state = self.states[partition]
        state.phase, state.lookup = phase, None
        self.changed[partition] = None
        if phase is Phase.FETCHING:
            self._needs_lookup.pop(partition, None)
            self.uncommitted[partition] = state.position
        else:
            self._needs_lookup[partition] = None
            self.uncommitted.pop(partition, None)


def listed_offsets(response: Message) -> Iterator[tuple[TopicPartition, FetchPosition]]:
    """Yield the offsets that a ListOffsets response has found."""
    for topic in response.topics:
        for entry in topic.partitions:
            partition = TopicPartition(topic.name, entry.partition_index)
            if _has_succeeded(partition, entry.error_code) and entry.offset != NO_OFFSET:
                yield partition, FetchPosition(entry.offset, getattr(entry, "leader_epoch", NO_EPOCH))


def _has_succeeded(partition: TopicPartition, code: ErrorCode) -> bool:
    """A lookup is retried after every error except a missing permission."""
    if code is ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        raise BrokerError(code, partition.topic)
    return code is ErrorCode.NONE
