"""The persisted state of a share partition: its start offset and the state batches after it."""

from __future__ import annotations

from typing import NamedTuple

from msgspec import Struct

from fencepost.base.ids import NO_OFFSET, TopicId, id_text
from fencepost.server.share.record_states import RecordState


class SharePartitionKey(NamedTuple):
    """One partition as one group shares it."""

    group_id: str
    topic_id: TopicId
    partition: int

    @property
    def text(self) -> str:
        """The key whose hash says who coordinates it, as Kafka writes it: the topic's id in URL-safe base 64."""
        return f"{self.group_id}:{id_text(self.topic_id)}:{self.partition}"


class StateBatch(NamedTuple):
    """Consecutive offsets, both ends included, of which the same is true."""

    first_offset: int
    last_offset: int
    state: RecordState
    delivery_count: int


class ShareState(Struct, frozen=True):
    """What is kept of one partition.

    `start_offset` is -1 before the group has read anything; below it everything is done. Offsets in no batch have not
    been delivered. A write under an older `state_epoch` (an admin has moved the start) or `leader_epoch` (somebody else
    leads the partition) is refused.
    """

    state_epoch: int = 0
    leader_epoch: int = -1
    start_offset: int = NO_OFFSET
    batches: tuple[StateBatch, ...] = ()
    snapshot_epoch: int = 0
    written_ms: int = 0
