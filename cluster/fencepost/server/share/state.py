"""The persisted state of a share partition: its start offset and the state batches after it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.ids import NO_OFFSET, TopicId, id_text
from fencepost.server.share.record_states import TERMINAL_STATES, RecordState


class SharePartitionKey(NamedTuple):
    """Identifies a partition within a share group."""

    group_id: str
    topic_id: TopicId
    partition: int

    @property
    def text(self) -> str:
        """The coordinator key in Kafka's format, with the topic ID in URL-safe base64."""
        return f"{self.group_id}:{id_text(self.topic_id)}:{self.partition}"


class StateBatch(NamedTuple):
    """An inclusive range of offsets with the same state and delivery count."""

    first_offset: int
    last_offset: int
    state: RecordState
    delivery_count: int


class ShareState(Struct, frozen=True):
    """The persisted state of a share partition.

    Every record below `start_offset` is complete. It is -1 until the first delivery has ended, and until then each
    leader applies `share.auto.offset.reset` again. Offsets outside the batches have not been delivered. A write is
    rejected if it has an older `state_epoch` (an admin reset the start offset) or `leader_epoch` (the partition has a
    new leader).
    """

    state_epoch: int = 0
    leader_epoch: int = -1
    start_offset: int = NO_OFFSET
    batches: tuple[StateBatch, ...] = ()
    snapshot_epoch: int = 0
    written_ms: int = 0

    @property
    def delivery_complete_count(self) -> int:
        """The number of offsets from the start offset on that are acknowledged or archived."""
        return sum(last - first + 1 for first, last, state, _ in self.batches if state in TERMINAL_STATES)

    def combined_with(self, stored: ShareState) -> ShareState:
        """Return this state with the progress of a stored one (Kafka: `PersisterStateBatchCombiner`).

        Writes can arrive in any order. For each offset, the higher delivery count wins, and then the later state.
        """
        start = max(self.start_offset, stored.start_offset)
        outcomes: dict[int, tuple[RecordState, int]] = {}
        by_priority = sorted((*stored.batches, *self.batches), key=lambda batch: (batch.delivery_count, batch.state))
        for first, last, state, count in by_priority:
            outcomes |= dict.fromkeys(range(max(first, start), last + 1), (state, count))
        while start in outcomes and outcomes[start][0] in TERMINAL_STATES:
            del outcomes[start]
            start += 1
        return replace(self, start_offset=start, batches=batches_of(outcomes))


def batches_of(outcomes: Mapping[int, tuple[RecordState, int]]) -> tuple[StateBatch, ...]:
    """Return the runs of consecutive offsets that have the same state and delivery count."""
    firsts = sorted(
        offset for offset, outcome in outcomes.items() if offset - 1 not in outcomes or outcomes[offset - 1] != outcome
    )
    lasts = sorted(
        offset for offset, outcome in outcomes.items() if offset + 1 not in outcomes or outcomes[offset + 1] != outcome
    )
    return tuple(StateBatch(first, last, *outcomes[first]) for first, last in zip(firsts, lasts, strict=True))
