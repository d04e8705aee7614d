"""The members and committed offsets of each group, as its coordinators traced them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import Any

from fencepost.analysis.clients.cursor import (
    Abort,
    ChangeCause,
    LedgerCommit,
    ReadCursor,
    TimedOffset,
)
from fencepost.analysis.clients.members import Members
from fencepost.analysis.clients.position_changes import explain_offset
from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.logs.connections import Connections
from fencepost.analysis.logs.timeline import LogTimeline, PartitionLog
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.events import CoordinatorLoaded, Traced
from fencepost.base.trace.faults import OffsetsReset
from fencepost.base.trace.groups import (
    OffsetCommitted,
    OffsetLoaded,
    OffsetRemoved,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.transactions import TransactionStateChanged


class GroupCursors:
    """The cursor of each group in each partition."""

    def __init__(self, timeline: LogTimeline, connections: Connections, *, keeps_details: bool) -> None:
        self._keeps_details = keeps_details
        self._timeline = timeline
        self.cursors: defaultdict[TopicPartition, dict[str, ReadCursor]] = defaultdict(dict)
        """By partition and group: what that group has received, processed and committed there."""
        self.members = Members(timeline, connections, self.cursor)
        self._offsets_sent_by_producer: defaultdict[int, dict[tuple[str, str, int], None]] = defaultdict(dict)
        """By producer ID: the group, topic and partition of each offset that it has sent with a transaction."""
        self._cursors_with_commits: defaultdict[str, dict[ReadCursor, None]] = defaultdict(dict)
        """By group: the cursors that have had a commit. A new coordinator has to load their offsets."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            **self.members.handlers,
            TxnOffsetCommitted.kind: self._on_offset_added,
            TxnOffsetResolved.kind: self._on_offset_resolved,
            TransactionStateChanged.kind: self._on_transaction,
            OffsetsReset.kind: self._on_operator_reset,
            OffsetRemoved.kind: self._on_removed,
            CoordinatorLoaded.kind: self._on_coordinator_loaded,
            OffsetLoaded.kind: self._on_offset_loaded,
        }

    def cursor(self, group: str, topic: str, partition: int) -> ReadCursor:
        """Return a group's cursor in a partition."""
        key = partition_key(topic, partition)
        existing = self.cursors[key].get(group)
        if existing is None:
            existing = self.cursors[key][group] = ReadCursor(group, key)
        return existing

    def is_reset(self, event: OffsetCommitted) -> bool:
        """Whether the commit that was just applied is an operator's, and not a consumer's."""
        commit = self.cursor(event.group, event.topic, event.partition).commits.latest
        return commit is not None and commit.is_by_operator

    def _log(self, key: TopicPartition, node: str = "") -> PartitionLog | None:
        """Return the log that a node leads or has led in a partition, or else the partition's latest log."""
        if leading := self._timeline.leading(node, *key):
            return leading[0]
        logs = self._timeline.logs.get(key)
        return logs[-1] if logs else None

    def _on_operator_reset(self, traced: Traced, event: OffsetsReset) -> None:
        """Attribute a group's latest commit to an operator, and add that commit if the coordinator did not trace it."""
        cursor = self.cursor(event.group, event.topic, event.partition)
        if cursor.commits.latest is None or cursor.commits.latest.offset != event.offset:
            self._commit(cursor, LedgerCommit(event.offset, traced.time_us, client=""))
        assert cursor.commits.latest is not None
        cursor.commits.latest.is_by_operator = True

    def _commit(self, cursor: ReadCursor, commit: LedgerCommit) -> None:
        """Record a committed offset. One that an operator wrote also moves the group's position.

        The commit supersedes any earlier removal of the offset, and the offset that a new coordinator had loaded.
        `since_mark` lists the commits since the last mark, which separates the tests that share a cluster.
        """
        cursor.commits.latest, cursor.commits.removal, cursor.commits.loaded = commit, None, None
        self._cursors_with_commits[cursor.group][cursor] = None
        if self._keeps_details:
            cursor.commits.since_mark.append(commit)
        log = self._log(cursor.key)
        if log is None:
            return
        cursor.commits.by_log[log] = TimedOffset(commit.offset, commit.time_us)
        if commit.is_by_operator:
            cursor.set_position(commit.as_reset(previous=cursor.position), log)

    def _on_offset_added(self, traced: Traced, event: TxnOffsetCommitted) -> None:
        self._offsets_sent_by_producer[event.producer_id][event.group, event.topic, event.partition] = None

    def _on_offset_resolved(self, traced: Traced, event: TxnOffsetResolved) -> None:
        """Record an offset that was sent with a transaction, once that transaction has committed."""
        if event.is_commit:
            cursor = self.cursor(event.group, event.topic, event.partition)
            cursor.commits.has_transactional = cursor.is_active = True
            self._commit(cursor, LedgerCommit(event.offset, traced.time_us, client=""))

    def _on_transaction(self, traced: Traced, event: TransactionStateChanged) -> None:
        """Note an abort in each cursor that has received uncommitted records, because it may undo the work on them.

        The abort is noted for every group, whichever producer made it. Checks count it only if that producer commits
        the group's offsets.
        """
        if event.state != "PrepareAbort":
            return
        for cursors in self.cursors.values():
            for cursor in cursors.values():
                first_uncommitted = (
                    (cursor.start or 0) if cursor.commits.latest is None else cursor.commits.latest.offset
                )
                if cursor.latest_delivery(first_uncommitted) is not None:
                    cursor.commits.aborts.append(Abort(event.producer_id, first_uncommitted, traced.time_us))

    def commits_with(self, producer_id: int, cursor: ReadCursor) -> bool:
        """Whether a producer has sent a cursor's offsets with its transactions."""
        return (cursor.group, *cursor.key) in self._offsets_sent_by_producer[producer_id]

    def forget(self, gone: DeletedNames) -> None:
        """Release the cursors of deleted groups and topics."""
        drop_keys(lambda key: key.topic in gone.topics, self.cursors)
        drop_keys(lambda group: group in gone.groups, self._cursors_with_commits, *self.cursors.values())
        drop_keys(lambda cursor: cursor.key.topic in gone.topics, *self._cursors_with_commits.values())
        sent = self._offsets_sent_by_producer
        drop_keys(lambda key: gone.has_either(*key[:2]), *sent.values())
        drop_keys(lambda producer_id: not sent[producer_id], sent)
        self.members.forget(gone)

    def _on_removed(self, traced: Traced, event: OffsetRemoved) -> None:
        cursor = self.cursor(event.group, event.topic, event.partition)
        cursor.commits.latest, cursor.commits.removal = None, (event.reason, traced.time_us)

    def _explain_response(self, cursor: ReadCursor, offset: int, time_us: int) -> tuple[ChangeCause, int]:
        """Record and return why a coordinator responded with an offset."""
        reason = explain_offset(cursor, offset, time_us)
        if self._keeps_details:
            cursor.commits.explanations[time_us, offset] = reason
        return reason

    def _on_coordinator_loaded(self, traced: Traced, event: CoordinatorLoaded) -> None:
        """Assume that a new coordinator has none of its groups' offsets, until it reports each one as loaded."""
        if event.topic != "__consumer_offsets" or not self._cursors_with_commits:
            return
        partitions = sum(key.topic == event.topic for key in self._timeline.logs)
        for group, cursors in self._cursors_with_commits.items():
            if partitions and key_hash(group) % partitions == event.partition:
                for cursor in cursors:
                    cursor.commits.loaded = -1  # no offset

    def _on_offset_loaded(self, traced: Traced, event: OffsetLoaded) -> None:
        if cursor := self.cursors[partition_key(event.topic, event.partition)].get(event.group):
            cursor.commits.loaded = event.offset
