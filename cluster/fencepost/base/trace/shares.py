"""Trace events of share groups (KIP-932).

A partition's leader emits all but the last. `clock_ms` is its monotonic clock, by which it times acquisition locks.
"""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent


class ShareEvent(TraceEvent, frozen=True):
    """The fields that identify a share partition, and the leader epoch in which a broker serves it."""

    group: str
    topic: str
    partition: int
    leader_epoch: int


class SharePartitionLoaded(ShareEvent, frozen=True):
    """The leader read the group's state from the share coordinator. No record is locked.

    `state_epoch` increases when an administrator moves the start offset.
    """

    start_offset: int
    state_epoch: int


class ShareRecordsAcquired(ShareEvent, frozen=True):
    """The leader locked offsets for a member. `lock_ms` and `delivery_limit` are the configs in effect."""

    member: str
    first_offset: int
    last_offset: int
    delivery_count: int
    delivery_limit: int
    clock_ms: int
    lock_ms: int


class ShareRecordsAcknowledged(ShareEvent, frozen=True):
    """The leader applied an acknowledgement: gap, accept, release, reject or renew.

    The event repeats with `is_confirmed` when the leader responds to the member without an error.
    """

    member: str
    first_offset: int
    last_offset: int
    acknowledgement: str
    clock_ms: int
    lock_ms: int
    is_confirmed: bool = False


class ShareSessionClosed(ShareEvent, frozen=True):
    """A member ended its session, which releases its locks."""

    member: str


class ShareStartOffsetStored(ShareEvent, frozen=True):
    """The share coordinator stored a new start offset. The group never receives an earlier record."""

    start_offset: int


class ShareRecordProcessed(TraceEvent, frozen=True):
    """A workload finished one delivery of a record, and decided to accept, release or reject it."""

    group: str
    topic: str
    partition: int
    offset: int
    value: str
    delivery_count: int
    acknowledgement: str
