"""Polls librdkafka share consumers in turn, and records their deliveries and acknowledgements."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any
from uuid import UUID

from confluent_kafka import AcknowledgeType, KafkaException, Message, ShareConsumer, TopicCollection
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from group_clients import Brokers
from tests.doubles.waiting import SOON_S, eventually

from fencepost.base.key_hash import key_hash
from fencepost.server.share import SharePartitionKey

RecordId = tuple[int, int]
"""A partition and an offset."""

Choose = Callable[[Message], AcknowledgeType]
EARLIEST = {"share.auto.offset.reset": "earliest"}


class ShareMembers:
    """Share consumers that acknowledge every record, and detect the redelivery of a completed one."""

    def __init__(self, brokers: Brokers, topic: str, group: str, choose: Choose | None = None, **configs: str) -> None:
        self.group = group
        self.done: dict[RecordId, str] = {}
        """The values of the records whose accept or reject a broker has confirmed."""
        self.deliveries: list[tuple[str, RecordId, int]] = []
        """The member, record and delivery count of each delivery."""
        self.violations: list[str] = []
        self._choose = choose or (lambda message: AcknowledgeType.ACCEPT)
        self._topic = topic
        self._options = {
            "bootstrap.servers": brokers.bootstrap,
            "group.id": group,
            "share.acknowledgement.mode": "explicit",
            "max.poll.records": 5,  # or the first member to fetch gets every record
        }
        self.consumers: dict[str, ShareConsumer] = {}
        set_group_configs(brokers, group, {**EARLIEST, **configs})

    def add(self, name: str, **options: Any) -> None:
        consumer = ShareConsumer({**self._options, "client.id": name, **options})
        consumer.subscribe([self._topic])
        self.consumers[name] = consumer

    def remove(self, name: str) -> None:
        self.consumers.pop(name).close()

    def close(self) -> None:
        for name in tuple(self.consumers):
            self.remove(name)

    def poll(self, names: Iterable[str]) -> None:
        """Collect the records of these members, and then acknowledge them.

        librdkafka fetches in the background. So a member can hold records whose lock has ended, and which another
        member holds too. Both copies were delivered before the completion, and must be recorded before it.
        """
        held = {name: self._receive(name) for name in names}
        for name, messages in held.items():
            if messages:
                self._acknowledge(self.consumers[name], messages)

    def until(self, condition: Callable[[], bool]) -> None:
        def polled() -> bool:
            self.poll(self.consumers)
            return condition()

        eventually(polled, pause_s=0.01)

    def until_each_is_served(self) -> None:
        """Poll only the members that have had no record, so that faster ones cannot take them all."""

        def polled() -> bool:
            unserved = sorted(self.consumers.keys() - {name for name, _, _ in self.deliveries})
            self.poll(unserved)
            return not unserved

        eventually(polled, pause_s=0.01)

    def _receive(self, name: str) -> list[Message]:
        messages = [message for message in self.consumers[name].poll(0.05) if message.error() is None]
        for message in messages:
            self._record_delivery(name, message)
        return messages

    def _acknowledge(self, consumer: ShareConsumer, messages: list[Message]) -> None:
        chosen = {_record_id(message): self._choose(message) for message in messages}
        for message in messages:
            consumer.acknowledge(message, chosen[_record_id(message)])
        try:
            results = consumer.commit_sync(SOON_S)
        except KafkaException:
            return  # the acknowledgements may not have been applied
        acknowledged = {part.partition for part, error in results.items() if error is None}
        for message in messages:
            record_id = _record_id(message)
            if record_id[0] in acknowledged and chosen[record_id] is not AcknowledgeType.RELEASE:
                self.done[record_id] = (message.value() or b"").decode()

    def _record_delivery(self, name: str, message: Message) -> None:
        record_id = _record_id(message)
        if record_id in self.done:
            self.violations.append(f"{record_id} was redelivered to {name} after it was completed")
        self.deliveries.append((name, record_id, message.delivery_count() or 0))


def set_group_configs(brokers: Brokers, group: str, configs: dict[str, str]) -> None:
    """Set a group's configs and wait for the response."""
    entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in configs.items()]
    resource = ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
    admin = brokers.new_admin()  # must stay referenced until the response arrives
    admin.incremental_alter_configs([resource])[resource].result(SOON_S)


def share_coordinator(brokers: Brokers, group: str, topic: str, partition: int) -> str:
    """Return the name of the share coordinator for one of the group's partitions."""
    admin = brokers.new_admin()
    found = admin.describe_topics(TopicCollection([topic]))[topic].result(SOON_S).topic_id
    halves = found.get_most_significant_bits(), found.get_least_significant_bits()
    topic_id = UUID(bytes=b"".join(half.to_bytes(8, signed=True) for half in halves))
    partitions = admin.list_topics(timeout=SOON_S).topics["__share_group_state"].partitions
    key = SharePartitionKey(group, topic_id, partition)
    return f"b{partitions[key_hash(key.text) % len(partitions)].leader}"


def _record_id(message: Message) -> RecordId:
    partition, offset = message.partition(), message.offset()
    assert partition is not None and offset is not None, "a consumed message has a partition and an offset"
    return partition, offset
