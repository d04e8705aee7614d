"""Admin requests of the `consumer-groups` command."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from typing import TYPE_CHECKING, Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_text import Group, Listing, Member, TopicAndPartition
from fencepost.tools.client.protocol_client import GROUP_KEY, ProtocolClient, check
from fencepost.tools.errors import failure, kafka_errors

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

DOING = "Executing consumer group command failed"


_WITHOUT_LEADER = ("LEADER_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PART", "_UNKNOWN_TOPIC", "_UNKNOWN_PARTITION", "_NOENT")
"""librdkafka's errors for a leaderless or unknown partition.

`_NOENT` means that no requested partition has a leader.
"""


_STATES = {
    "PREPARING_REBALANCING": "PreparingRebalance",
    "COMPLETING_REBALANCING": "CompletingRebalance",
    "UNKNOWN": "Reconciling",  # librdkafka lacks this state of the consumer protocol; Assigning is too brief to see
}


class End(Enum):
    """The start or the end of a partition's log."""

    EARLIEST = "earliest"
    LATEST = "latest"


class GroupCalls:
    """Blocking group requests that time out after `timeout_ms`. All methods raise LabError."""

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
        """Describe groups, in the order of `names`.

        With a `client`, include the consumer protocol's epochs and target assignments, which librdkafka omits.
        """
        if not names:
            return []
        with kafka_errors(DOING):
            futures = self._admin.describe_consumer_groups(list(names), **self._timeout)
            groups = [_group(futures[name].result()) for name in names]
        return groups if client is None else [_with_epochs(group, client) for group in groups]

    def committed(self, name: str) -> dict[TopicAndPartition, int]:
        """Return the offsets that a group has committed."""
        from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException

        with kafka_errors(DOING):
            request = [ConsumerGroupTopicPartitions(name)]
            response = self._admin.list_consumer_group_offsets(request, **self._timeout)[name].result()
            for each in response.topic_partitions:
                if each.error is not None:  # otherwise a reset would treat the partition as having no offset
                    raise KafkaException(each.error)
        return {(each.topic, each.partition): each.offset for each in response.topic_partitions if each.offset >= 0}

    def partitions(self, topics: Sequence[str]) -> list[TopicAndPartition]:
        """Return all partitions of topics."""
        known = self._all_partitions()
        missing = [topic for topic in topics if topic not in {name for name, _ in known}]
        if missing:
            raise failure(f"{DOING}: there is no topic {missing[0]}", "`fencepost topics --list` shows them.")
        return [topic_partition for topic in topics for topic_partition in known if topic_partition[0] == topic]

    def _all_partitions(self) -> list[TopicAndPartition]:
        with kafka_errors(DOING):
            topics = self._admin.list_topics(timeout=self._timeout["request_timeout"]).topics
        return [(name, partition) for name, topic in topics.items() for partition in sorted(topic.partitions)]

    def ends(self, topic_partitions: Sequence[TopicAndPartition], end: End) -> dict[TopicAndPartition, int]:
        """Return the earliest or latest offset of each partition."""
        from confluent_kafka.admin import OffsetSpec

        spec: Any = OffsetSpec  # its constructors are untyped
        return self._offsets(topic_partitions, spec.earliest() if end is End.EARLIEST else spec.latest())

    def log_ends(self, topic_partitions: Sequence[TopicAndPartition]) -> dict[TopicAndPartition, int]:
        """Return the next offset of those partitions that have a leader."""
        from confluent_kafka.admin import OffsetSpec

        spec: Any = OffsetSpec  # its constructors are untyped
        found = self._list_offsets(topic_partitions, spec.latest())
        return {topic_partition: offset for topic_partition, offset in found.items() if offset is not None}

    def at_time(
        self, topic_partitions: Sequence[TopicAndPartition], time_ms: int, warn: Callable[[str], None]
    ) -> dict[TopicAndPartition, int]:
        """Return the first offset at or after a timestamp. Warn and use the log end offset if there is none."""
        from confluent_kafka.admin import OffsetSpec

        found = self._offsets(topic_partitions, OffsetSpec.for_timestamp(time_ms))
        none = [topic_partition for topic_partition, offset in found.items() if offset < 0]
        for topic, partition in none:
            warn(f"Warn: Partition {partition} from topic {topic} is empty. Falling back to latest known offset.")
        return {**found, **self.ends(none, End.LATEST)}

    def commit(self, name: str, offsets: Mapping[TopicAndPartition, int]) -> None:
        """Set the offsets of a group that has no members."""
        from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition

        wanted = [TopicPartition(*topic_partition, offset) for topic_partition, offset in offsets.items()]
        with kafka_errors(DOING):
            request = [ConsumerGroupTopicPartitions(name, wanted)]
            response = self._admin.alter_consumer_group_offsets(request, **self._timeout)[name].result()
        rejected = [each for each in response.topic_partitions if each.error is not None]
        if rejected:
            one = rejected[0]
            raise failure(
                f"{DOING}: {one.topic}-{one.partition}: {one.error.str()}", "Stop the group's consumers, and try again."
            )

    def delete(self, names: Sequence[str]) -> dict[str, str]:
        """Delete groups and return an error message for each, empty on success."""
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

    def _offsets(self, topic_partitions: Sequence[TopicAndPartition], spec: Any) -> dict[TopicAndPartition, int]:
        found = self._list_offsets(topic_partitions, spec)
        unresolved = [topic_partition for topic_partition, offset in found.items() if offset is None]
        if unresolved:  # a single unknown partition makes librdkafka skip the whole request
            absent = sorted({*unresolved} - {*self._all_partitions()})
            what = "there is no partition" if absent else "without a leader:"
            names = ", ".join(f"{topic}-{partition}" for topic, partition in absent or unresolved)
            remedy = "`fencepost topics --describe` shows partitions and their leaders."
            raise failure(f"{DOING}: {what} {names}", remedy)
        return {topic_partition: offset for topic_partition, offset in found.items() if offset is not None}

    def _list_offsets(
        self, topic_partitions: Sequence[TopicAndPartition], spec: Any
    ) -> dict[TopicAndPartition, int | None]:
        """Return an offset for each partition, or None if it has no leader."""
        from confluent_kafka import KafkaException, TopicPartition

        if not topic_partitions:
            return {}
        offsets: dict[TopicAndPartition, int | None] = {}
        with kafka_errors(DOING):
            request = {TopicPartition(*topic_partition): spec for topic_partition in topic_partitions}
            for key, future in self._admin.list_offsets(request, **self._timeout).items():
                try:
                    offsets[key.topic, key.partition] = future.result().offset
                except KafkaException as error:
                    if error.args[0].name() not in _WITHOUT_LEADER:
                        raise
                    offsets[key.topic, key.partition] = None
        return {topic_partition: offsets[topic_partition] for topic_partition in topic_partitions}


def _group(described: Any) -> Group:
    node = described.coordinator
    members = tuple(
        Member(
            each.member_id,
            each.host,
            each.client_id,
            tuple(
                (topic_partition.topic, topic_partition.partition)
                for topic_partition in each.assignment.topic_partitions
            ),
            each.group_instance_id or "",
        )
        for each in described.members
    )
    coordinator = f"{node.host}:{node.port}  ({node.id})" if node is not None else ""
    return Group(
        described.group_id, state_name(described.state), members, described.partition_assignor or "", coordinator
    )


def _with_epochs(group: Group, client: ProtocolClient) -> Group:
    """Add the epochs and target assignments from ConsumerGroupDescribe. A classic group is returned unchanged."""
    node = client.coordinator(GROUP_KEY, group.name, DOING)
    request = {"group_ids": (group.name,), "include_authorized_operations": False}
    described = client.send_to(node, ApiKey.CONSUMER_GROUP_DESCRIBE, request).groups[0]
    if ErrorCode(described.error_code) in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION):
        return group
    check(described.error_code, described.error_message, DOING)
    known = {member.member_id: member for member in described.members}
    members = [
        replace(
            member, epoch=known[member.consumer_id].member_epoch, target=_target_assignment(known[member.consumer_id])
        )
        for member in group.members
        if member.consumer_id in known
    ]
    return replace(group, members=tuple(members), epoch=described.group_epoch, target_epoch=described.assignment_epoch)


def _target_assignment(member: Any) -> tuple[TopicAndPartition, ...]:
    topics = member.target_assignment.topic_partitions
    return tuple((topic.topic_name, partition) for topic in topics for partition in topic.partitions)


def state_name(state: Any) -> str:
    """Return Kafka's name for one of librdkafka's group states."""
    return _STATES.get(state.name) or str(state.name).title()
