"""Admin requests of the `consumer-groups` command."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from typing import TYPE_CHECKING, Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_text import Group, Listing, Member, Place
from fencepost.tools.client.protocol_client import GROUP_KEY, ProtocolClient, check
from fencepost.tools.errors import failure, kafka_errors

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

DOING = "Executing consumer group command failed"


_WITHOUT_LEADER = ("LEADER_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PART", "_UNKNOWN_TOPIC", "_UNKNOWN_PARTITION", "_NOENT")
"""What the client library says of partitions that have no leader or are not there; of all of them, that is the last."""


_STATES = {
    "PREPARING_REBALANCING": "PreparingRebalance",
    "COMPLETING_REBALANCING": "CompletingRebalance",
    "UNKNOWN": "Reconciling",  # a state of the new protocol, which the library does not know; Assigning is over at once
}


class End(Enum):
    """One of the ends of a partition."""

    EARLIEST = "earliest"
    LATEST = "latest"


class GroupCalls:
    """Calls that wait for the answer, at most `timeout_ms`. All of them raise LabError."""

    def __init__(self, admin: AdminClient, timeout_ms: int) -> None:
        self._admin = admin
        self._timeout = {"request_timeout": timeout_ms / 1000}

    def listings(self) -> list[Listing]:
        """Return all groups, by name."""
        from confluent_kafka import KafkaException

        with kafka_errors(DOING):
            result = self._admin.list_consumer_groups(**self._timeout).result()
            if result.errors:
                raise KafkaException(result.errors[0])
        found = [Listing(each.group_id, each.type.name.title(), state_name(each.state)) for each in result.valid]
        return sorted(found, key=lambda listing: listing.name)

    def describe(self, names: Sequence[str], client: ProtocolClient | None = None) -> list[Group]:
        """Return what the coordinators say about groups, in the order of the names.

        With a `client`, also the epochs and targets of the consumer protocol, which the library does not tell.
        """
        if not names:
            return []
        with kafka_errors(DOING):
            futures = self._admin.describe_consumer_groups(list(names), **self._timeout)
            groups = [_group(futures[name].result()) for name in names]
        return groups if client is None else [_with_epochs(group, client) for group in groups]

    def committed(self, name: str) -> dict[Place, int]:
        """Return the offsets that a group has committed."""
        from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException

        with kafka_errors(DOING):
            request = [ConsumerGroupTopicPartitions(name)]
            answer = self._admin.list_consumer_group_offsets(request, **self._timeout)[name].result()
            for each in answer.topic_partitions:
                if each.error is not None:  # otherwise a reset would treat the partition as having no offset
                    raise KafkaException(each.error)
        return {(each.topic, each.partition): each.offset for each in answer.topic_partitions if each.offset >= 0}

    def partitions(self, topics: Sequence[str]) -> list[Place]:
        """Return all partitions of topics."""
        known = self._all_partitions()
        missing = [topic for topic in topics if topic not in {name for name, _ in known}]
        if missing:
            raise failure(f"{DOING}: there is no topic {missing[0]}", "`fencepost topics --list` shows them.")
        return [place for topic in topics for place in known if place[0] == topic]

    def _all_partitions(self) -> list[Place]:
        with kafka_errors(DOING):
            topics = self._admin.list_topics(timeout=self._timeout["request_timeout"]).topics
        return [(name, partition) for name, topic in topics.items() for partition in sorted(topic.partitions)]

    def ends(self, places: Sequence[Place], end: End) -> dict[Place, int]:
        """Return the first or the next offset of partitions."""
        from confluent_kafka.admin import OffsetSpec

        spec: Any = OffsetSpec  # its constructors carry no types
        return self._offsets(places, spec.earliest() if end is End.EARLIEST else spec.latest())

    def log_ends(self, places: Sequence[Place]) -> dict[Place, int]:
        """Return the next offset of those partitions that have a leader."""
        from confluent_kafka.admin import OffsetSpec

        spec: Any = OffsetSpec  # its constructors carry no types
        found = self._answers(places, spec.latest())
        return {place: offset for place, offset in found.items() if offset is not None}

    def at_time(self, places: Sequence[Place], time_ms: int, warn: Callable[[str], None]) -> dict[Place, int]:
        """Return the first offset at or after a time; the end, with a warning, where nothing is that young."""
        from confluent_kafka.admin import OffsetSpec

        found = self._offsets(places, OffsetSpec.for_timestamp(time_ms))
        none = [place for place, offset in found.items() if offset < 0]
        for topic, partition in none:
            warn(f"Warn: Partition {partition} from topic {topic} is empty. Falling back to latest known offset.")
        return {**found, **self.ends(none, End.LATEST)}

    def commit(self, name: str, offsets: Mapping[Place, int]) -> None:
        """Set the offsets of a group that has no members."""
        from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition

        wanted = [TopicPartition(*place, offset) for place, offset in offsets.items()]
        with kafka_errors(DOING):
            request = [ConsumerGroupTopicPartitions(name, wanted)]
            answer = self._admin.alter_consumer_group_offsets(request, **self._timeout)[name].result()
        refused = [each for each in answer.topic_partitions if each.error is not None]
        if refused:
            one = refused[0]
            raise failure(
                f"{DOING}: {one.topic}-{one.partition}: {one.error.str()}", "Stop the group's consumers, and try again."
            )

    def delete(self, names: Sequence[str]) -> dict[str, str]:
        """Delete groups; return why each was not deleted, empty when it was."""
        from confluent_kafka import KafkaException

        with kafka_errors(DOING):
            futures = self._admin.delete_consumer_groups(list(names), **self._timeout)
        outcomes = {}
        for name in names:
            try:
                futures[name].result()
                outcomes[name] = ""
            except KafkaException as error:
                outcomes[name] = f"{error.args[0].name()}: {error.args[0].str()}"
        return outcomes

    def _offsets(self, places: Sequence[Place], spec: Any) -> dict[Place, int]:
        found = self._answers(places, spec)
        untold = [place for place, offset in found.items() if offset is None]
        if untold:  # one partition that is not there is enough for the library to ask about none
            absent = sorted({*untold} - {*self._all_partitions()})
            what = "there is no partition" if absent else "without a leader:"
            names = ", ".join(f"{topic}-{partition}" for topic, partition in absent or untold)
            remedy = "`fencepost topics --describe` shows partitions and their leaders."
            raise failure(f"{DOING}: {what} {names}", remedy)
        return {place: offset for place, offset in found.items() if offset is not None}

    def _answers(self, places: Sequence[Place], spec: Any) -> dict[Place, int | None]:
        """Return an offset of each partition, None where no leader can tell it."""
        from confluent_kafka import KafkaException, TopicPartition

        if not places:
            return {}
        answers: dict[Place, int | None] = {}
        with kafka_errors(DOING):
            request = {TopicPartition(*place): spec for place in places}
            for key, future in self._admin.list_offsets(request, **self._timeout).items():
                try:
                    answers[key.topic, key.partition] = future.result().offset
                except KafkaException as error:
                    if error.args[0].name() not in _WITHOUT_LEADER:
                        raise
                    answers[key.topic, key.partition] = None
        return {place: answers[place] for place in places}


def _group(described: Any) -> Group:
    node = described.coordinator
    members = tuple(
        Member(
            each.member_id,
            each.host,
            each.client_id,
            tuple((place.topic, place.partition) for place in each.assignment.topic_partitions),
            each.group_instance_id or "",
        )
        for each in described.members
    )
    coordinator = f"{node.host}:{node.port}  ({node.id})" if node is not None else ""
    return Group(
        described.group_id, state_name(described.state), members, described.partition_assignor or "", coordinator
    )


def _with_epochs(group: Group, client: ProtocolClient) -> Group:
    """Add what ConsumerGroupDescribe tells; a classic group is not known to it."""
    node = client.coordinator(GROUP_KEY, group.name, DOING)
    asked = {"group_ids": (group.name,), "include_authorized_operations": False}
    told = client.ask_node(node, ApiKey.CONSUMER_GROUP_DESCRIBE, asked).groups[0]
    if ErrorCode(told.error_code) in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION):
        return group
    check(told.error_code, told.error_message, DOING)
    known = {member.member_id: member for member in told.members}
    members = [
        replace(member, epoch=known[member.consumer_id].member_epoch, target=_places(known[member.consumer_id]))
        for member in group.members
        if member.consumer_id in known
    ]
    return replace(group, members=tuple(members), epoch=told.group_epoch, target_epoch=told.assignment_epoch)


def _places(member: Any) -> tuple[Place, ...]:
    topics = member.target_assignment.topic_partitions
    return tuple((topic.topic_name, partition) for topic in topics for partition in topic.partitions)


def state_name(state: Any) -> str:
    """Return what Kafka calls a state of the client library."""
    return _STATES.get(state.name) or str(state.name).title()
