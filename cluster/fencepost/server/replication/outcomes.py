"""The arguments and results of partition operations. Errors caused by clients or peers are returned as codes."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode, RecordErrors
from fencepost.base.ids import NO_EPOCH, NO_NODE, NO_OFFSET, NodeId
from fencepost.server.storage import EpochEndOffset

PartitionKey = tuple[bytes, int]
"""A partition as identified in RPCs: the topic ID's bytes and the partition index."""

NO_TIMESTAMP = -1


class AppendOutcome(Struct, frozen=True):
    """The result of a local append for one partition, before waiting for replication.

    `required_offset` is the high watermark that acks=all waits for. `log_append_time_ms` is -1 under CreateTime.
    `record_errors` lists the invalid records that caused the batch to be rejected (KIP-467).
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
    """The result of a fetch for one partition. If `diverging` is set, there are no records.

    `aborted` lists the producer ID and first offset of each transaction that a read_committed consumer must skip.
    """

    error: ErrorCode
    high_watermark: int = NO_OFFSET
    last_stable_offset: int = NO_OFFSET
    log_start_offset: int = NO_OFFSET
    records: bytes = b""
    diverging: EpochEndOffset | None = None
    aborted: Sequence[tuple[int, int]] | None = None


class OffsetOutcome(Struct, frozen=True):
    """The ListOffsets result for one partition. Offset -1 without an error means that no record matches."""

    error: ErrorCode
    offset: int = NO_OFFSET
    timestamp: int = NO_TIMESTAMP
    leader_epoch: int = NO_EPOCH


class EpochOutcome(Struct, frozen=True):
    """The OffsetForLeaderEpoch result: the largest epoch not above the requested one, and its end offset."""

    error: ErrorCode
    epoch: int = NO_EPOCH
    end_offset: int = NO_OFFSET


class FollowerFetch(Struct, frozen=True):
    """One partition of a follower's fetch request.

    `last_fetched_epoch` is the epoch of the follower's last record, or -1 if its log is empty.
    """

    follower: NodeId
    broker_epoch: int
    current_leader_epoch: int
    fetch_offset: int
    last_fetched_epoch: int
    log_start_offset: int = 0


class FetchValidation(Struct, frozen=True):
    """The result of validating a follower's fetch: an error, a diverging epoch, or neither if it is valid."""

    error: ErrorCode = ErrorCode.NONE
    diverging: EpochEndOffset | None = None


VALID_FETCH = FetchValidation()
"""The result for every valid fetch, shared to avoid an allocation per fetch."""


class IsrProposal(Struct, frozen=True):
    """An ISR proposed to the controller, with the broker epoch of each member (KIP-903; -1 if unknown)."""

    isr: tuple[NodeId, ...]
    broker_epochs: tuple[int, ...]
    leader_epoch: int
    partition_epoch: int


class IsrResponse(Struct, frozen=True):
    """The controller's response to a proposal. The fields after `error` are the partition's new state."""

    error: ErrorCode
    leader: NodeId = NO_NODE
    leader_epoch: int = NO_EPOCH
    isr: tuple[NodeId, ...] = ()
    partition_epoch: int = -1
