"""The arguments and results of partition operations. Errors caused by clients or peers are returned as codes."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode, RecordErrors
from fencepost.base.ids import NO_EPOCH, NO_NODE, NO_OFFSET, NodeId
from fencepost.server.storage import EpochEndOffset

PartitionKey = tuple[bytes, int]
"""A partition as it travels: the bytes of the topic id, and a number."""

NO_TIMESTAMP = -1
"""Kafka's "no timestamp"."""


class AppendOutcome(Struct, frozen=True):
    """A produce request's answer for one partition, before it waits for anything.

    `required_offset` is the high watermark that acks=all waits for. `log_append_time_ms` is -1 under CreateTime.
    `record_errors` says which records are wrong when the batch is refused for some of them (KIP-467).
    """

    error: ErrorCode
    error_message: str = ""
    base_offset: int = NO_OFFSET
    log_append_time_ms: int = NO_TIMESTAMP
    log_start_offset: int = NO_OFFSET
    required_offset: int = NO_OFFSET
    duplicate: bool = False
    record_errors: RecordErrors = ()


class ReadOutcome(Struct, frozen=True):
    """A fetch's answer for one partition. With `diverging`, where the logs still agree, there are no records.

    `aborted`: producer id and first offset of transactions that a reader of committed records must pass over.
    """

    error: ErrorCode
    high_watermark: int = NO_OFFSET
    last_stable_offset: int = NO_OFFSET
    log_start_offset: int = NO_OFFSET
    records: bytes = b""
    diverging: EpochEndOffset | None = None
    aborted: Sequence[tuple[int, int]] | None = None


class OffsetOutcome(Struct, frozen=True):
    """A ListOffsets answer for one partition; offset -1 without an error means that no record matches."""

    error: ErrorCode
    offset: int = NO_OFFSET
    timestamp: int = NO_TIMESTAMP
    leader_epoch: int = NO_EPOCH


class EpochOutcome(Struct, frozen=True):
    """An OffsetForLeaderEpoch answer: the largest epoch not above the one asked for, and where it ended."""

    error: ErrorCode
    epoch: int = NO_EPOCH
    end_offset: int = NO_OFFSET


class FollowerFetch(Struct, frozen=True):
    """What a follower says of itself for one partition when it fetches.

    `last_fetched_epoch` is the epoch of its last record, -1 when its log is empty.
    """

    follower: NodeId
    broker_epoch: int
    current_leader_epoch: int
    fetch_offset: int
    last_fetched_epoch: int
    log_start_offset: int = 0


class FollowerVerdict(Struct, frozen=True):
    """What a leader thinks of such a fetch: an error, or a divergence, or (neither) that it may have records."""

    error: ErrorCode = ErrorCode.NONE
    diverging: EpochEndOffset | None = None


FOLLOWER_IS_FINE = FollowerVerdict()
"""The verdict on nearly every fetch."""


class IsrProposal(Struct, frozen=True):
    """An ISR that a leader asks the controller for, with the broker epoch of each member (KIP-903; -1 unknown)."""

    isr: tuple[NodeId, ...]
    broker_epochs: tuple[int, ...]
    leader_epoch: int
    partition_epoch: int


class IsrResponse(Struct, frozen=True):
    """The controller's answer to a proposal; the fields after `error` are the partition's new state."""

    error: ErrorCode
    leader: NodeId = NO_NODE
    leader_epoch: int = NO_EPOCH
    isr: tuple[NodeId, ...] = ()
    partition_epoch: int = -1
