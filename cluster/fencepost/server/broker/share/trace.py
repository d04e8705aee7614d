"""Emits the trace events of one share partition."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from fencepost.base.ids import id_text
from fencepost.base.trace.shares import (
    SharePartitionLoaded,
    ShareRecordsAcknowledged,
    ShareRecordsAcquired,
    ShareSessionClosed,
    ShareStartOffsetStored,
)
from fencepost.server.broker.share.states import ShareHost
from fencepost.server.replication import Partition
from fencepost.server.share import Acknowledgement, Acquired, ShareLimits, SharePartitionKey

_TYPES = ("gap", "accept", "release", "reject", "renew")


class ShareTrace:
    """Each method does nothing while tracing is off."""

    def __init__(self, context: ShareHost, key: SharePartitionKey, partition: Partition) -> None:
        self._tracer = context.tracer
        self._identity = key.group_id, partition.topic_partition.topic, id_text(key.topic_id), key.partition
        self._epoch = partition.leader_epoch
        self._start_offset = -1

    def loaded(self, start_offset: int, log_end_offset: int, *, is_reset: bool) -> None:
        """Report the state that the share coordinator returned."""
        self._start_offset = -1 if is_reset else start_offset
        if self._tracer.enabled:
            self._tracer.emit(
                SharePartitionLoaded(*self._identity, self._epoch, start_offset, log_end_offset, is_reset)
            )

    def acquired(
        self, member: str, ranges: Sequence[Acquired], limits: ShareLimits, now_ms: int, isolation: str
    ) -> None:
        """Report new locks."""
        if self._tracer.enabled:
            for first, last, count in ranges:
                terms = count, limits.delivery_count_max, now_ms, limits.lock_duration_ms
                self._tracer.emit(
                    ShareRecordsAcquired(*self._identity, self._epoch, member, first, last, *terms, isolation=isolation)
                )

    def acknowledged(
        self,
        member: str,
        acknowledgements: Sequence[Acknowledgement],
        start_offset: int,
        limits: ShareLimits,
        now_ms: int,
        *,
        is_confirmed: bool,
    ) -> None:
        """Report acknowledgements. Those below the start offset had no effect."""
        if self._tracer.enabled:
            for first, last, types in acknowledgements:
                end = first
                for kind, run in groupby(types):
                    begin, end = max(end, start_offset), last + 1 if len(types) == 1 else end + len(list(run))
                    if begin < end:
                        event = ShareRecordsAcknowledged(
                            *self._identity,
                            leader_epoch=self._epoch,
                            member=member,
                            first_offset=begin,
                            last_offset=end - 1,
                            acknowledgement=_TYPES[kind],
                            clock_ms=now_ms,
                            lock_ms=limits.lock_duration_ms,
                            is_confirmed=is_confirmed,
                        )
                        self._tracer.emit(event)

    def session_closed(self, member: str) -> None:
        """Report that a member's locks are released."""
        if self._tracer.enabled:
            self._tracer.emit(ShareSessionClosed(*self._identity, self._epoch, member))

    def stored(self, start_offset: int) -> None:
        """Report a stored start offset, if it is new."""
        if self._tracer.enabled and start_offset > self._start_offset:
            self._tracer.emit(ShareStartOffsetStored(*self._identity, self._epoch, start_offset))
        self._start_offset = max(self._start_offset, start_offset)
