"""Admin requests of the `consumer-groups` command."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.client.connection import NEWEST
from fencepost.client.consumer.wire import read_assignment
from fencepost.lab.errors import LabError
from fencepost.protocol.wire import ApiKey, Fields, MalformedMessage
from fencepost.tools.admin.group_queries import GroupQueries, or_raise
from fencepost.tools.admin.group_text import (
    CommittedOffset,
    GroupDescription,
    GroupListing,
    MemberDescription,
    TopicAndPartition,
)
from fencepost.tools.admin.log_offsets import TIMES, list_offsets_request
from fencepost.tools.client.bootstrap_router import GroupQuery
from fencepost.tools.client.protocol_client import ProtocolClient, RoutingFailed, check, check_result
from fencepost.tools.errors import failure

ERROR_PREFIX = "Executing consumer group command failed"

_CONSUMER_PROTOCOL_TYPES = ("consumer", "")  # the latter is a group that only stores offsets
_UNKNOWN = "Unknown"  # the type or state of a group, if an older broker does not report it

_DESCRIBE_GROUPS_VERSION = 5  # the newest that reports a missing group as Dead
_OFFSET_FETCH_VERSION = 8  # the first for several groups
_OFFSET_COMMIT_VERSION = 9  # the newest with topic names

_NO_LEADER = (ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
_DELETION_ERRORS = {
    ErrorCode.NONE: "",
    ErrorCode.NON_EMPTY_GROUP: "NON_EMPTY_GROUP: The group is not empty",
    ErrorCode.GROUP_ID_NOT_FOUND: "GROUP_ID_NOT_FOUND: The group id does not exist",
}

_DESCRIBE_CONSUMER = GroupQuery(
    ApiKey.CONSUMER_GROUP_DESCRIBE,
    lambda names: {"group_ids": tuple(names), "include_authorized_operations": False},
    NEWEST,
)
_DESCRIBE_CLASSIC = GroupQuery(
    ApiKey.DESCRIBE_GROUPS,
    lambda names: {"groups": tuple(names), "include_authorized_operations": False},
    _DESCRIBE_GROUPS_VERSION,
)
_FETCH_OFFSETS = GroupQuery(
    ApiKey.OFFSET_FETCH,
    lambda names: {
        "groups": [{"group_id": name, "topics": None} for name in names],
        "group_id": names[0],
        "topics": None,
    },
    _OFFSET_FETCH_VERSION,
)


@dataclass(frozen=True, slots=True)
class Positions:
    """A group's commits, and the log ends of the partitions that it has committed or owns, if they have a leader."""

    commits: dict[TopicAndPartition, CommittedOffset]
    ends: dict[TopicAndPartition, int]


class LogBound(Enum):
    """The start or the end of a partition's log."""

    EARLIEST = "earliest"
    LATEST = "latest"


class GroupCalls:
    """Blocking group requests. All methods raise LabError. Some return the errors of single groups instead."""

    def __init__(self, client: ProtocolClient) -> None:
        self._client = client
        self._queries = GroupQueries(client, ERROR_PREFIX)

    def listings(self, errors: list[LabError] | None = None) -> list[GroupListing]:
        """Return all consumer groups, by name. `errors` collects those of single brokers."""
        by_name = {}
        for group in self._queries.listed((), errors):
            if group.protocol_type in _CONSUMER_PROTOCOL_TYPES:
                kind, state = getattr(group, "group_type", "").title(), getattr(group, "group_state", "")
                by_name[group.group_id] = GroupListing(group.group_id, kind or _UNKNOWN, state or _UNKNOWN)
        return [by_name[name] for name in sorted(by_name)]

    def describe(self, names: Sequence[str]) -> list[GroupDescription]:
        """Describe groups, in the order of `names`."""
        described = self.describe_each(names)
        return [or_raise(described[name]) for name in names]

    def describe_each(self, names: Sequence[str]) -> dict[str, GroupDescription | LabError]:
        """Describe each group, or say why it failed. As in Kafka's admin client, KIP-848's request is tried first."""
        described: dict[str, GroupDescription | LabError | None] = {}
        if self._client.serves(ApiKey.CONSUMER_GROUP_DESCRIBE):
            described |= self._queries.read(_DESCRIBE_CONSUMER, names, self._consumer_description)
        classic_names = [name for name in names if described.get(name) is None]
        classic = self._queries.read(_DESCRIBE_CLASSIC, classic_names, self._classic_description)
        return {name: described.get(name) or classic[name] for name in names}

    def positions(self, groups: Sequence[GroupDescription]) -> dict[str, Positions | LabError]:
        """Return each group's positions, or why it has none. A partition's log end is requested once for all."""
        commits = self._queries.read(_FETCH_OFFSETS, [group.name for group in groups], _commits_in)
        used = {group.name: {key for member in group.members for key in member.assignment} for group in groups}
        for name, own in commits.items():
            used[name] = set() if isinstance(own, LabError) else used[name] | own.keys()
        positions: dict[str, Positions | LabError] = {}
        for name, ends in self.log_ends_of_each(used).items():
            try:
                positions[name] = Positions(or_raise(commits[name]), or_raise(ends))
            except LabError as error:
                positions[name] = error
        return positions

    def committed(self, name: str) -> dict[TopicAndPartition, int]:
        """Return the offsets that a group has committed."""
        commits = or_raise(self._queries.read(_FETCH_OFFSETS, [name], _commits_in)[name])
        return {partition: commit.offset for partition, commit in commits.items()}

    def partitions(self, topics: Sequence[str]) -> list[TopicAndPartition]:
        """Return all partitions of topics."""
        existing = sorted(self._client.leaders()) if topics else []
        missing = [topic for topic in topics if topic not in {name for name, _ in existing}]
        if missing:
            raise failure(f"{ERROR_PREFIX}: there is no topic {missing[0]}", "`fencepost topics --list` shows them.")
        return [partition for topic in topics for partition in existing if partition.topic == topic]

    def ends(self, partitions: Sequence[TopicAndPartition], end: LogBound) -> dict[TopicAndPartition, int]:
        """Return the earliest or latest offset of each partition."""
        return self._offsets(partitions, TIMES[end.value])

    def log_ends_of_each(
        self, used: Mapping[str, Collection[TopicAndPartition]]
    ) -> dict[str, dict[TopicAndPartition, int] | LabError]:
        """Return the next offset of those of each group's partitions that have a leader, or why that failed."""
        ends = self._log_ends_or_errors(sorted(set().union(*used.values())), is_shared=len(used) > 1)
        by_group: dict[str, dict[TopicAndPartition, int] | LabError] = {}
        for name, keys in used.items():
            try:
                by_group[name] = {key: or_raise(ends[key]) for key in sorted(keys) if key in ends}
            except LabError as error:
                by_group[name] = error
        return by_group

    def at_time(
        self, partitions: Sequence[TopicAndPartition], time_ms: int, warn: Callable[[str], None]
    ) -> dict[TopicAndPartition, int]:
        """Return the first offset at or after a timestamp. Warn and use the log end offset if there is none."""
        offsets = self._offsets(partitions, time_ms)
        unmatched = [partition for partition, offset in offsets.items() if offset < 0]
        for topic, partition in unmatched:
            warn(f"Warn: Partition {partition} from topic {topic} is empty. Falling back to latest known offset.")
        return {**offsets, **self.ends(unmatched, LogBound.LATEST)}

    def commit(self, name: str, offsets: Mapping[TopicAndPartition, int]) -> None:
        """Set the offsets of a group that has no members."""
        by_topic: dict[str, list[Fields]] = {}
        for (topic, partition), offset in offsets.items():
            by_topic.setdefault(topic, []).append({"partition_index": partition, "committed_offset": offset})
        topics = [{"name": topic, "partitions": partitions} for topic, partitions in by_topic.items()]
        request = {"group_id": name, "member_id": "", "topics": topics}
        for committed in self._send(name, ApiKey.OFFSET_COMMIT, request, _OFFSET_COMMIT_VERSION).topics:
            for entry in committed.partitions:
                has_members = entry.error_code == ErrorCode.UNKNOWN_MEMBER_ID
                remedy = "Stop the group's consumers, and try again." if has_members else None
                check_result(entry, f"{ERROR_PREFIX}: {committed.name}-{entry.partition_index}", remedy)

    def delete(self, names: Sequence[str]) -> dict[str, str]:
        """Delete groups and return an error message for each, empty on success."""
        outcomes = {}
        existing: set[str] = set()
        for name in names:
            try:
                if name not in existing:
                    listed = self._send(name, ApiKey.LIST_GROUPS, {"states_filter": (), "types_filter": ()})
                    existing.update(group.group_id for group in listed.groups)
                response = self._client.send_to_coordinator(
                    name, ApiKey.DELETE_GROUPS, {"groups_names": (name,)}, ERROR_PREFIX, is_needed=name in existing
                )
                error = ErrorCode(response.results[0].error_code)
            except RoutingFailed as failed:  # the other groups may have a coordinator, and be authorized
                error = failed.code
            outcomes[name] = _DELETION_ERRORS.get(error, error.name)
        return outcomes

    def _send(self, group: str, api: ApiKey, request: Fields, max_version: int = NEWEST) -> Any:
        return self._client.send_to_coordinator(group, api, request, ERROR_PREFIX, max_version=max_version)

    def _consumer_description(self, group: Any) -> GroupDescription | None:
        """Return None unless the group uses the consumer protocol."""
        if group.error_code in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION):
            return None
        check_result(group, ERROR_PREFIX)
        name, members = group.group_id, tuple(map(_consumer_member, group.members))
        epochs = group.group_epoch, group.assignment_epoch
        return GroupDescription(
            name, group.group_state, members, group.assignor_name, self._queries.coordinator(name), *epochs
        )

    def _classic_description(self, group: Any) -> GroupDescription:
        check_result(group, ERROR_PREFIX)
        name, has_partitions = group.group_id, group.protocol_type in _CONSUMER_PROTOCOL_TYPES
        members = tuple(_classic_member(member, has_partitions=has_partitions) for member in group.members)
        return GroupDescription(name, group.group_state, members, group.protocol_data, self._queries.coordinator(name))

    def _log_ends_or_errors(
        self, partitions: Sequence[TopicAndPartition], *, is_shared: bool
    ) -> dict[TopicAndPartition, int | LabError]:
        """If several groups share the request and it fails, ask each leader alone to find the ones that respond."""
        try:
            return self._offsets_or_errors(partitions, TIMES[LogBound.LATEST.value])
        except LabError as error:
            if not is_shared:
                return dict.fromkeys(partitions, error)
        leaders = self._client.leaders()
        by_leader: dict[int | None, list[TopicAndPartition]] = {}
        for partition in partitions:
            by_leader.setdefault(leaders.get(TopicPartition(*partition)), []).append(partition)
        ends: dict[TopicAndPartition, int | LabError] = {}
        for led in by_leader.values():
            ends |= self._log_ends_or_errors(led, is_shared=False)
        return ends

    def _offsets(self, partitions: Sequence[TopicAndPartition], timestamp: int) -> dict[TopicAndPartition, int]:
        found = self._offsets_or_errors(partitions, timestamp)
        offsets = {partition: or_raise(found[partition]) for partition in partitions if partition in found}
        if unresolved := [partition for partition in partitions if partition not in offsets]:
            absent = sorted({*unresolved} - {*self._client.leaders()})
            what = "there is no partition" if absent else "without a leader:"
            names = ", ".join(f"{topic}-{partition}" for topic, partition in absent or unresolved)
            remedy = "`fencepost topics --describe` shows partitions and their leaders."
            raise failure(f"{ERROR_PREFIX}: {what} {names}", remedy)
        return offsets

    def _offsets_or_errors(
        self, partitions: Sequence[TopicAndPartition], timestamp: int
    ) -> dict[TopicAndPartition, int | LabError]:
        """Leave out the partitions that have no leader."""
        keys = dict.fromkeys(TopicPartition(*partition) for partition in partitions)
        request_for = partial(list_offsets_request, timestamp=timestamp)
        offsets: dict[TopicAndPartition, int | LabError] = {}
        for response in self._client.send_to_leaders(keys, ApiKey.LIST_OFFSETS, request_for):
            for topic in response.topics:
                for entry in topic.partitions:
                    if entry.error_code in _NO_LEADER:
                        continue
                    try:
                        check(entry.error_code, None, f"{ERROR_PREFIX}: {topic.name}-{entry.partition_index}")
                        offsets[topic.name, entry.partition_index] = entry.offset
                    except LabError as error:
                        offsets[topic.name, entry.partition_index] = error
        return offsets


def _commits_in(response: Any) -> dict[TopicAndPartition, CommittedOffset]:
    check_result(response, ERROR_PREFIX)
    offsets = {}
    for topic in response.topics:
        for entry in topic.partitions:
            check_result(entry, ERROR_PREFIX)  # otherwise a reset would treat the partition as having no offset
            if entry.committed_offset >= 0:
                epoch = getattr(entry, "committed_leader_epoch", -1)
                commit = CommittedOffset(entry.committed_offset, epoch if epoch >= 0 else None)
                offsets[topic.name, entry.partition_index] = commit
    return offsets


def _consumer_member(member: Any) -> MemberDescription:
    assignment, target = _partitions_of(member.assignment), _partitions_of(member.target_assignment)
    instance_id = member.instance_id or ""
    return MemberDescription(
        member.member_id, member.client_host, member.client_id, assignment, instance_id, member.member_epoch, target
    )


def _partitions_of(assignment: Any) -> tuple[TopicAndPartition, ...]:
    return tuple((topic.topic_name, index) for topic in assignment.topic_partitions for index in topic.partitions)


def _classic_member(member: Any, *, has_partitions: bool) -> MemberDescription:
    encoded = bytes(member.member_assignment) if has_partitions else b""
    try:
        assignment = tuple(read_assignment(encoded)) if encoded else ()
    except MalformedMessage as error:
        cause = f"{ERROR_PREFIX}: the assignment of {member.member_id} is malformed"
        raise failure(cause, "Check the assignor of the group's leader.") from error
    instance_id = getattr(member, "group_instance_id", None) or ""
    return MemberDescription(member.member_id, member.client_host, member.client_id, assignment, instance_id)
