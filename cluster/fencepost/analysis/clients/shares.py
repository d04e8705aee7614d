"""What share groups (KIP-932) acquired and acknowledged, and the outcome of each record for them.

A share group has no position. Its members lock single records, and accept, release or reject each. An example, with a
limit of two deliveries:

    a member acquires 0-3                       locked 0-3
    it accepts 0, rejects 1, releases 2-3       accepted 0, rejected 1, released 2-3
    a member acquires 2 again, and releases it  archived 2, which is also redelivered
    the start offset moves to 3                 nothing is skipped, because 0-2 are finished
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.clients.cursor import Report, TimedOffset
from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.timeline import Leadership, LogTimeline, PartitionLog
from fencepost.base.ids import partition_key
from fencepost.base.trace.clients import RecordProcessed, ShareRecordsFetched
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.shares import (
    ShareEvent,
    ShareMemberAssigned,
    SharePartitionLoaded,
    ShareRecordProcessed,
    ShareRecordsAcknowledged,
    ShareRecordsAcquired,
    ShareSessionClosed,
    ShareStartOffsetStored,
)


class _Lock(NamedTuple):
    member: str
    appender: Leadership
    until_us: int


class SharedRecords(Struct):
    """What has happened to one leader's records in a share group since the last mark. The sets overlap."""

    acquired: Ranges = field(default_factory=Ranges)
    last_attempt: Ranges = field(default_factory=Ranges)
    """Their latest delivery was the last that the limit allows."""
    delivered: Ranges = field(default_factory=Ranges)
    """The part of `acquired` that was sent to a member."""
    unfiltered: Ranges = field(default_factory=Ranges)
    """The part of `acquired` that was not read with share.isolation.level=read_committed."""
    redelivered: Ranges = field(default_factory=Ranges)
    accepted: Ranges = field(default_factory=Ranges)
    rejected: Ranges = field(default_factory=Ranges)
    processed: Ranges = field(default_factory=Ranges)
    unanswered: dict[int, int] = field(default_factory=dict)
    """By offset: when the latest lock expires, unless its member has acknowledged the record or closed its session."""
    accepted_again: dict[int, int] = field(default_factory=dict)
    """By offset: when it was accepted for the second time."""
    processed_again: dict[int, int] = field(default_factory=dict)
    """By offset: when it was reported for the second time."""


class ShareCursor(Struct, eq=False):
    """One share group in one log."""

    group: str
    log: PartitionLog
    records: defaultdict[Leadership, SharedRecords] = field(default_factory=lambda: defaultdict(SharedRecords))
    locks: dict[int, _Lock] = field(default_factory=dict)
    leader_epoch: int = -1
    first_start: int | None = None
    """The lowest start offset. It is 0 if the group had begun before the trace did."""
    starts: list[TimedOffset] = field(default_factory=list)
    """The start offsets since the mark, and the last one before it."""
    has_begun_before_mark: bool = False
    deliveries_us: list[tuple[int, int]] = field(default_factory=list)
    """The time and size of each first delivery."""
    first_reports: list[Report] = field(default_factory=list)
    """The first report of each record, in the order of processing."""
    undelivered_report: int | None = None
    """An offset that was reported as processed before any member had received it."""
    possible_repeat: int | None = None
    """A reused offset whose second report was attributed to the earlier record, and may be for the same one."""

    def lock(self, offsets: range, lock: _Lock) -> None:
        """Record that a member has acquired some records, or renewed their locks.

        They also count as `unanswered` until the member acknowledges them or closes its session.
        """
        self.locks |= dict.fromkeys(offsets, lock)
        self.records[lock.appender].unanswered |= dict.fromkeys(offsets, lock.until_us)

    def locked(self, appender: Leadership, time_us: int) -> Ranges:
        """Return the records of a leader that a member holds at a time."""
        return Ranges.of(at for at, lock in self.locks.items() if lock.appender is appender and lock.until_us > time_us)

    def passed_us(self, offset: int, appended_us: int) -> int | None:
        """Return when the group's start offset was first beyond a record, or None if it never was.

        After a truncation, a record can be appended at an offset that the start offset has already passed. The result
        is then the time of the append.
        """
        index_at_append = max(bisect_left(self.starts, appended_us, key=lambda start: start.time_us) - 1, 0)
        starts = self.starts[index_at_append:]  # the start offset that applied at the append, and all later ones
        return next((max(start.time_us, appended_us) for start in starts if start.offset > offset), None)


class LedgerShares:
    """The cursors of all share groups."""

    def __init__(self, timeline: LogTimeline, *, keeps_details: bool) -> None:
        self._timeline = timeline
        self._keeps_details = keeps_details
        self.cursors: dict[tuple[str, PartitionLog], ShareCursor] = {}
        """By group and log: the group's locks and start offsets, and what it did with each record."""
        self.clients: dict[str, dict[str, None]] = {}
        """The client IDs of each share group."""
        self.subscribed_us: dict[tuple[str, str], int] = {}
        """When each group was first assigned a partition of each topic."""
        self.active: set[str] = set()
        """The groups that were assigned or acquired something since the current test, or the run's faults, began."""
        self.reporting: set[str] = set()
        """The groups that have reported a record as processed in that same period."""
        self._cursor_of_last_acquisition: dict[tuple[str, str, int], ShareCursor] = {}
        """By group, topic and partition. A report of processing names no log, so it is applied to this cursor."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ShareMemberAssigned.kind: self._on_assigned,
            SharePartitionLoaded.kind: self._on_loaded,
            ShareStartOffsetStored.kind: self._on_start_offset,
            ShareRecordsAcquired.kind: self._on_acquired,
            ShareRecordsFetched.kind: self._on_fetched,
            ShareRecordsAcknowledged.kind: self._on_acknowledged,
            ShareSessionClosed.kind: self._on_session_closed,
            ShareRecordProcessed.kind: self._on_workload_processed,
            PhaseBegan.kind: self._on_phase,
        }

    def cursor(self, group: str, log: PartitionLog) -> ShareCursor:
        """Return a group's cursor in a log."""
        if (group, log) not in self.cursors:
            self.cursors[group, log] = ShareCursor(group, log)
        return self.cursors[group, log]

    def names(self, group: str) -> tuple[str, ...]:
        """Return the client IDs of a group's members, and the machines and programs that use them."""
        observed, ids = self._timeline.model.observed, self.clients[group]
        return *ids, *(owner for client in ids if client in observed for owner in observed[client].owners)

    def groups_reading(self, event: RecordProcessed) -> list[str]:
        """Return the share groups that a report of processing may be from."""
        if event.group:
            return [event.group] if event.group in self.clients else []
        return [
            group for group in self.clients if (group, event.topic, event.partition) in self._cursor_of_last_acquisition
        ]

    def process(self, group: str, event: RecordProcessed | ShareRecordProcessed, time_us: int) -> None:
        """Record an application's report that it has processed the record at an offset.

        If no member has acquired that offset, the report is noted as `undelivered_report`, unless the group may have
        acquired it before this test.

        After a truncation, the group may have acquired two records at one offset: a lost one, and its replacement. A
        report names only the offset, so the first one is attributed to the replacement. A second one is attributed to
        the lost record, if that was delivered and never reported. It is also noted as a `possible_repeat`, because the
        replacement may have been processed twice instead.
        """
        self.reporting.add(group)
        self.active.add(group)
        cursor = self._cursor_of_last_acquisition.get((group, event.topic, event.partition))
        if cursor is None:
            log = self._timeline.current(partition_key(event.topic, event.partition))
            if log is None:
                return
            cursor = self.cursor(group, log)
        appenders = cursor.log.appenders(event.offset)
        acquired_from = [leader for leader in appenders if event.offset in cursor.records[leader].acquired]
        if not acquired_from:
            if not cursor.has_begun_before_mark:
                cursor.undelivered_report = event.offset
            return
        *earlier, appender = acquired_from  # there are several if the offset was reused
        delivered = (leader for leader in earlier if event.offset in cursor.records[leader].delivered)
        unreported = [leader for leader in delivered if event.offset not in cursor.records[leader].processed]
        is_second_report = event.offset in cursor.records[appender].processed
        if is_second_report and unreported:  # a member may have worked on a lost record
            appender, cursor.possible_repeat = unreported[-1], event.offset
        records = cursor.records[appender]
        if event.offset in records.processed:
            records.processed_again.setdefault(event.offset, time_us)
        elif self._keeps_details:
            cursor.first_reports.append(Report(appender, event.offset, time_us))
        records.processed.add(event.offset, event.offset + 1)

    def forget(self, gone: DeletedNames) -> None:
        """Release the cursors of deleted groups and topics."""
        drop_keys(lambda key: key[0] in gone.groups or key[1].is_among(gone), self.cursors)
        drop_keys(lambda key: gone.has_either(*key[:2]), self.subscribed_us, self._cursor_of_last_acquisition)
        drop_keys(lambda group: group in gone.groups, self.clients)
        self.active -= gone.groups
        self.reporting -= gone.groups

    def _active_cursor(self, traced: Traced, event: ShareEvent | ShareRecordsFetched) -> ShareCursor | None:
        """Return the cursor that a leader's event is about, and note that its group is active."""
        leading = self._timeline.leading(traced.node, event.topic, event.partition)
        if leading is None:
            return None
        self.clients.setdefault(event.group, {})
        self.subscribed_us.setdefault((event.group, event.topic), traced.time_us)
        self.active.add(event.group)
        return self.cursor(event.group, leading[0])

    def _by_appender(
        self, traced: Traced, event: ShareRecordsAcquired | ShareRecordsAcknowledged | ShareRecordsFetched
    ) -> Iterator[tuple[ShareCursor, Leadership, range]]:
        """Split an event's offsets by the leaders that appended them."""
        cursor = self._active_cursor(traced, event)
        leading = self._timeline.leading(traced.node, event.topic, event.partition)
        if cursor is None or leading is None:
            return
        log, leader = leading
        # `by_appender` needs the leader epoch of the last record, which the event does not state. Look it up in the log
        # that this leader inherited at its election. If the record is not there (-1), use the leader's own epoch.
        inherited_epoch = (
            leader.inherited.epoch_at(event.last_offset) if event.last_offset < leader.inherited.end else -1
        )
        last_epoch = inherited_epoch if inherited_epoch >= 0 else leader.epoch
        for appender, offsets in log.by_appender(last_epoch, event.first_offset, event.last_offset + 1):
            yield cursor, appender, offsets

    def _on_assigned(self, traced: Traced, event: ShareMemberAssigned) -> None:
        self.clients.setdefault(event.group, {})[event.client] = None
        self.active.add(event.group)
        for partition in event.partitions:
            self.subscribed_us.setdefault((event.group, partition.rpartition("-")[0]), traced.time_us)

    def _on_loaded(self, traced: Traced, event: SharePartitionLoaded) -> None:
        """Drop all locks and record the start offset, when a new leader loads the group's state of a partition.

        Kafka stores neither a lock nor the delivery attempt that it is for. So a record that was still locked for the
        last attempt that the limit allows gets that attempt again. An event with an older epoch is from a former
        leader, and is ignored.
        """
        cursor = self._active_cursor(traced, event)
        if cursor is None or event.leader_epoch < cursor.leader_epoch:
            return
        for offset, lock in cursor.locks.items():
            if lock.until_us > traced.time_us:
                cursor.records[lock.appender].last_attempt.remove(offset, offset + 1)
        cursor.locks.clear()
        if cursor.first_start is None:
            cursor.first_start = event.start_offset
        self._on_start_offset(traced, event)

    def _on_start_offset(self, traced: Traced, event: SharePartitionLoaded | ShareStartOffsetStored) -> None:
        """Record a group's start offset, unless a former leader reports it, and release the locks below it."""
        cursor = self._active_cursor(traced, event)
        if cursor is None or event.leader_epoch < cursor.leader_epoch:
            return
        cursor.leader_epoch = event.leader_epoch
        # Keep the lowest start offset. If no load of the state was traced, the group began before the trace, so use 0.
        cursor.first_start = min(cursor.first_start or 0, event.start_offset)
        if not self._keeps_details:
            cursor.starts.clear()
        cursor.starts.append(TimedOffset(event.start_offset, traced.time_us))
        cursor.locks = {offset: lock for offset, lock in cursor.locks.items() if offset >= event.start_offset}

    def _on_acquired(self, traced: Traced, event: ShareRecordsAcquired) -> None:
        """Lock records for a member, and note whether this delivery is their last."""
        for cursor, appender, offsets in self._by_appender(traced, event):
            self._cursor_of_last_acquisition[event.group, event.topic, event.partition] = cursor
            if cursor.first_start is None:  # no start offset was traced, so the group had begun before the trace did
                cursor.first_start, cursor.has_begun_before_mark = 0, True
            records = cursor.records[appender]
            records.acquired.add(offsets.start, offsets.stop)
            if event.isolation != "read_committed":
                # They may belong to open or aborted transactions.
                records.unfiltered.add(offsets.start, offsets.stop)
            if event.delivery_count >= event.delivery_limit:
                records.last_attempt.add(offsets.start, offsets.stop)
            else:
                records.last_attempt.remove(offsets.start, offsets.stop)
            cursor.lock(offsets, _Lock(event.member, appender, traced.time_us + event.lock_ms * 1000))

    def _on_fetched(self, traced: Traced, event: ShareRecordsFetched) -> None:
        """Record which records were sent to a member, and which of those had been sent before."""
        for cursor, appender, offsets in self._by_appender(traced, event):
            self.clients[event.group][event.client] = None
            records = cursor.records[appender]
            again = records.delivered.within(offsets.start, offsets.stop)
            for span in again:
                records.redelivered.add(span.start, span.stop)
            records.delivered.add(offsets.start, offsets.stop)
            if self._keeps_details:
                cursor.deliveries_us.append((traced.time_us, len(offsets) - len(again)))

    def _on_acknowledged(self, traced: Traced, event: ShareRecordsAcknowledged) -> None:
        """Apply a member's decision about its records, when the leader receives it.

        Any but `renew` ends their locks.
        """
        if event.is_confirmed:  # the event repeats when the leader responds
            return
        for cursor, appender, offsets in self._by_appender(traced, event):
            records = cursor.records[appender]
            if event.acknowledgement == "renew":
                cursor.lock(offsets, _Lock(event.member, appender, traced.time_us + event.lock_ms * 1000))
                continue
            for offset in offsets:
                cursor.locks.pop(offset, None)
                # Its member no longer owes an acknowledgement for it.
                records.unanswered.pop(offset, None)
            if event.acknowledgement == "reject":
                records.rejected.add(offsets.start, offsets.stop)
            elif event.acknowledgement == "accept":
                for span in records.accepted.within(offsets.start, offsets.stop):
                    for offset in span:
                        records.accepted_again.setdefault(offset, traced.time_us)
                records.accepted.add(offsets.start, offsets.stop)

    def _on_session_closed(self, traced: Traced, event: ShareSessionClosed) -> None:
        """Release the locks of a member that has closed its session. It no longer owes an acknowledgement for them."""
        if cursor := self._active_cursor(traced, event):
            for offset in [at for at, lock in cursor.locks.items() if lock.member == event.member]:
                cursor.records[cursor.locks.pop(offset).appender].unanswered.pop(offset, None)

    def _on_workload_processed(self, traced: Traced, event: ShareRecordProcessed) -> None:
        self.reporting.add(event.group)
        if event.acknowledgement == "accept":
            self.process(event.group, event, traced.time_us)

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        """Forget what happened to records when a run's faults or a new test begin. The latest start offset stays."""
        if event.phase not in ("faults", "test"):
            return
        self.reporting.clear()
        self.active.clear()
        for cursor in self.cursors.values():
            # The "mark" is the beginning of this phase. A group that already has a start offset was consuming before
            # it, and may yet report records whose acquisition is forgotten here.
            cursor.has_begun_before_mark = cursor.first_start is not None
            cursor.records.clear()
            cursor.starts, cursor.deliveries_us, cursor.undelivered_report = cursor.starts[-1:], [], None
            cursor.possible_repeat, cursor.first_reports = None, []
