"""KIP-848 consumer groups on an in-memory shard, with cluster topics and simulated clients.

A `Consumer` takes ownership of assigned partitions immediately, revokes only when the test calls `revoke`, and reports
what it owns. Its responses can be lost.
"""

from __future__ import annotations

from typing import Any
from uuid import UUID

from driven_groups import GROUP, DrivenGroups
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.groups import (
    DescribedConsumerGroup,
    HeartbeatRequest,
    HeartbeatResponse,
    Partitions,
    Topics,
    named,
)
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.metadata import MetadataImage, PartitionState, TopicState

REBALANCE_MS = 60_000
NOTHING: Partitions = frozenset()


def image_of(sizes: dict[str, int], generation: int = 0) -> MetadataImage:
    """Return a metadata image with these partition counts. A different `generation` gives different topic IDs."""
    topics = {}
    for name, size in sorted(sizes.items()):
        topic_id = UUID(bytes=name.encode().rjust(15, b"\0")[:15] + bytes((generation,)))
        partition = PartitionState(topic_id, (1,), (1,), 1)  # type: ignore[arg-type]
        topics[name] = TopicState(name, topic_id, (partition,) * size)
    names = {topic.topic_id: name for name, topic in topics.items()}
    return replace(MetadataImage.empty("cluster"), topics=topics, topic_names=names, offset=1)


class DrivenConsumers(DrivenGroups):
    """A `DrivenGroups` whose cluster has topics."""

    def __init__(self, sizes: dict[str, int] | None = None, **settings: Any) -> None:
        super().__init__(**settings)
        self.set_topics({"orders": 4} if sizes is None else sizes)

    def set_topics(self, sizes: dict[str, int], generation: int = 0) -> None:
        self.sizes = sizes
        version = self.topics.version + 1
        self.topics = Topics(replace(image_of(sizes, generation), offset=version), version, created_offset=version)

    def set_image(self, image: MetadataImage) -> None:
        self.topics = Topics(image, self.topics.version)

    def beat(self, member_id: str, epoch: int, **changes: Any) -> HeartbeatResponse:
        """Send a heartbeat with exactly these fields, and return the response."""
        request = HeartbeatRequest(member_id, epoch, **changes)
        token = self.submit(lambda token: self.shard.consumer_heartbeat(token, GROUP, request, self.now))
        response = self.responses[token]
        if isinstance(response, ErrorCode):
            return HeartbeatResponse(response)
        assert isinstance(response, HeartbeatResponse)
        return response

    def join_new(self, member_id: str, *topics: str, **changes: Any) -> HeartbeatResponse:
        """Join with the consumer protocol, subscribing by topic name unless a regular expression is given."""
        values: dict[str, Any] = {
            "rebalance_timeout_ms": REBALANCE_MS,
            "topics": None if "regex" in changes else topics or ("orders",),
            "owned": NOTHING,
            **changes,
        }
        return self.beat(member_id, 0, **values)

    @property
    def consumers(self) -> ConsumerGroup:
        """The coordinator's state of the group."""
        group = self.shard._groups[GROUP]
        assert isinstance(group, ConsumerGroup)
        return group

    def described_consumers(self) -> DescribedConsumerGroup:
        token = self.submit(lambda token: self.shard.describe_consumers(token, GROUP))
        group = self.responses[token]
        assert isinstance(group, DescribedConsumerGroup)
        return group

    def names(self, partitions: Partitions) -> tuple[str, ...]:
        return tuple(map(str, named(partitions, self.topics.image)))


class Consumer:
    """A simulated client. `owned` are the partitions that it consumes. At `epoch` 0 it is not a member."""

    def __init__(self, groups: DrivenConsumers, member_id: str, *topics: str, **settings: Any) -> None:
        self.groups = groups
        self.member_id = member_id
        self.topics = topics or ("orders",)
        self.settings = settings
        self.epoch = 0
        self.owned: Partitions = NOTHING
        self.assigned: Partitions = NOTHING
        self.sends_full_request = True

    def beat(self, *, loses_response: bool = False, reports: bool = True) -> HeartbeatResponse:
        """Send a heartbeat and apply the response. After a lost response, the next heartbeat is a full request."""
        changes: dict[str, Any] = {}
        if self.epoch == 0 or self.sends_full_request:
            changes = {"rebalance_timeout_ms": REBALANCE_MS, "topics": self.topics, **self.settings}
        if self.epoch == 0 or self.sends_full_request or reports:
            changes["owned"] = self.owned
        if "instance_id" in self.settings:
            changes["instance_id"] = self.settings["instance_id"]
        response = self.groups.beat(self.member_id, self.epoch, **changes)
        self.sends_full_request = loses_response
        if loses_response:
            return response
        if response.error in (ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.UNKNOWN_MEMBER_ID):
            self.reset()
        if response.error is ErrorCode.NONE:
            self.epoch = response.member_epoch
            if response.assignment is not None:
                self.assigned = response.assignment
                self.owned |= response.assignment
        return response

    def revoke(self) -> None:
        """Revoke the partitions that are no longer assigned."""
        self.owned &= self.assigned

    def reset(self) -> None:
        """Abandon all partitions, to rejoin at epoch 0."""
        self.epoch, self.owned, self.assigned, self.sends_full_request = 0, NOTHING, NOTHING, True

    def leave(self) -> HeartbeatResponse:
        response = self.groups.beat(self.member_id, -1, instance_id=self.settings.get("instance_id"))
        self.reset()
        return response

    @property
    def names(self) -> tuple[str, ...]:
        return self.groups.names(self.owned)


def settle(*consumers: Consumer, rounds: int = 20) -> None:
    """Send heartbeats and revoke partitions until the group converges."""
    for _ in range(rounds):
        before = [(each.epoch, each.owned) for each in consumers]
        for each in consumers:
            each.beat()
            each.revoke()
        if before == [(each.epoch, each.owned) for each in consumers]:
            return
    raise AssertionError("the group did not converge")
