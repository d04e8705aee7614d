"""The outcome of each committed record for a group that consumes its partition. Checks and the web UI share this.

A record that compaction has replaced has no outcome, unless the group had received it and committed past it. If the
topic is newer than the group's member, records before the group's first position make a check inconclusive.

Besides the cases that `Outcomes` lists, a record is unknown if:

- The group has no member left, and the outcome depends on its next one. Its committed offset is older than a
  truncation, or a member sought past the record and ended before it committed.
- A group without a committed offset assigns partitions to itself, and its next consumer has looked up the end of the
  log but received nothing. It may have reset its position, or only measured the lag.
- A truncation reused an offset that a member had fetched, and a report of processing may be for either record.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import takewhile

from msgspec import Struct

from fencepost.analysis.clients.cursor import PositionChange, ReadCursor, TimedOffset, offsets_of
from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.cluster.ranges import END_OF_LOG, Ranges
from fencepost.analysis.logs.timeline import Leadership, PartitionLog
from fencepost.base.trace.histories import EARLIEST
from fencepost.base.units import US_PER_SECOND

WHOLE_LOG = range(END_OF_LOG)

_ASSIGNMENT_SPREAD_US = US_PER_SECOND
"""The maximum time between the members of a group receiving their parts of one assignment."""


Compaction = Callable[[PartitionLog, Ranges], tuple[Ranges, Ranges]]
"""Given records that may have been compacted, returns those that were, and those for which it is not known."""


class Outcomes(Struct, frozen=True):
    """One leader's records by their outcome for one group.

    `done` records were processed or, if the group does not report that, delivered. `repeated` is a part of them.
    Some kinds of `unknown` records are also listed apart:

        overtaken       They precede a processed record, and may still be in a queue.
        ambiguous       Another reader with the same client ID may have fetched them.
        behind_commit   They depend on a committed offset that is invalid: expired, lost, or not in the log.
        behind_move     A consumer has, or may have, moved past them, and has not committed that.
    """

    done: Ranges
    repeated: Ranges
    skipped: Ranges
    pending: Ranges
    before_subscription: Ranges
    unknown: Ranges
    overtaken: Ranges
    ambiguous: Ranges
    behind_commit: Ranges
    behind_move: Ranges


class _PassedRecords(Struct, frozen=True):
    """The records that a group has not finished, by what has passed them. The sets overlap."""

    by_commit: Ranges
    by_position: Ranges
    by_deletion: Ranges
    by_abandoned_seek: Ranges
    """The member that sought past them has ended, so its successor may still get them."""
    by_invalid_commit: Ranges
    """The last commit no longer holds, so the group may or may not get them again."""

    @property
    def skipped(self) -> Ranges:
        """The records that the group will not get again: deleted ones, and those that it has passed for good."""
        return ((self.by_commit | self.by_position) - self.by_invalid_commit) | self.by_deletion


def passed(appender: Leadership, position: TimedOffset | None) -> int:
    """Return the offset below which a position has passed a leader's records.

    A position passes only the records that existed at its time, because a truncation lets offsets be reused.
    """
    return 0 if position is None else min(position.offset, appender.end_before(position.time_us + 1))


def _unknown_compaction(_log: PartitionLog, candidates: Ranges) -> tuple[Ranges, Ranges]:
    """The default for a caller that cannot read the log: no record is known to be compacted, and any may be."""
    return Ranges(), candidates


class GroupProgress:
    """One group in one partition, at the ledger's current time. `since_us` is the time of the last mark."""

    def __init__(self, ledger: Ledger, cursor: ReadCursor, since_us: int) -> None:
        """Prepare to judge one group in one partition. `cursor` has its fetches, commits and reports.

        `since_us` is when the current test began, on a cluster that several tests may share.
        """
        self._ledger = ledger
        self._cursor = cursor
        self._since_us = since_us
        reads = ledger.reads
        self.is_built_in = reads.has_reporting_workload(cursor)
        """Whether a member is one of Fencepost's own consumers, which process records in order and report each."""
        self.is_reported = self.is_built_in or cursor.group in reads.reporting
        """Whether the application reports each record that it has processed. Brokers see only fetches."""
        self.is_running = reads.members.is_running(cursor)
        """Whether the consumer that fetched last may still work on its records."""
        self.changes = cursor.changes if cursor.is_recorded else reads.changes(cursor)
        """The jumps of its position: from its members' histories if they were recorded, or else from fetches."""
        self._first_change = cursor.first_change or next(iter(self.changes), None)
        # A ListOffsets lookup that may have reset the position, or only measured the lag. No fetch shows which yet.
        self._possible_reset = None if cursor.is_recorded else reads.possible_reset(cursor)
        others = () if cursor.is_recorded else reads.readers(cursor.key)
        self.same_id_readers = [
            reader for reader in others if reader is not cursor and reader.clients.keys() & cursor.clients
        ]
        """The readers with the same client ID, whose fetches may have been mistaken for this group's."""

    @property
    def first_reset_by(self) -> str:
        """The client that chose the first position because the group had no committed offset, or an empty string."""
        change = self._first_change
        return change.client if change is not None and change.cause == "no-offset" else ""

    def by_appender(self) -> Iterator[tuple[PartitionLog, Leadership]]:
        """Yield each leader that appended to the partition, with its log. A topic that is created again has a new log.

        A log is left out if its topic was deleted before the current test began, or before the group subscribed.
        """
        for log in self._ledger.timeline.logs.get(self._cursor.key, ()):
            if log.removal is None or log.removal.time_us >= max(self._since_us, self._subscribed_us(log)):
                yield from ((log, appender) for appender in log.leaders)

    def outcomes(
        self,
        log: PartitionLog,
        appender: Leadership,
        offsets: range = WHOLE_LOG,
        compaction: Compaction = _unknown_compaction,
    ) -> Outcomes:
        """Return what the group did with the committed records that one leader appended at some offsets.

        A record is done once it was reported as processed or, if the group does not report that, delivered. Any other
        is excused, skipped or unknown for one of the reasons below, or else it is pending.
        """
        cursor = self._cursor
        delivered = cursor.delivered.get(appender, Ranges())
        done = cursor.processed.get(appender, Ranges()) if self.is_reported else delivered
        done_end = self._last_done(log, appender, done) + 1
        delivered, done = delivered.within(offsets.start, offsets.stop), done.within(offsets.start, offsets.stop)
        records = self._in_scope(log, appender, offsets, done) - self._ledger.probes(log.key, appender)
        unfinished = records - done
        done &= records
        committed = self._committed_offset(log, appender)

        # The group needs neither the records that compaction replaced, nor those from before it subscribed.
        compacted, possibly_compacted = self._compacted(log, unfinished, delivered, committed, compaction)
        unfinished = unfinished - compacted - possibly_compacted
        before_subscription = self._before_subscription(log, appender, unfinished, delivered)
        unfinished -= before_subscription

        # A record is skipped if the committed offset or the position has passed it, or if it was deleted.
        passed_records = self._passed_records(log, appender, unfinished, delivered, committed)
        skipped, overtaken = self._skipped_and_overtaken(unfinished, passed_records.skipped, done_end)

        # It is unknown if another reader with the same client ID may have made the fetches that decide it.
        ambiguous = self._ambiguous(
            appender,
            passed_records,
            only_delivered=unfinished & delivered,
            skipped=skipped,
            done=done,
            committed=committed,
        )
        skipped, done = skipped - ambiguous, done - ambiguous

        # It is also unknown if it depends on an invalid commit, or on a jump that the group has not committed.
        behind_outdated_commit = (unfinished - skipped).below(self._outdated_commit(log))
        behind_commit = passed_records.by_invalid_commit | behind_outdated_commit
        behind_possible_reset = unfinished.below(passed(appender, self._possible_reset))
        behind_move = (passed_records.by_abandoned_seek | behind_possible_reset) - skipped

        unknown = possibly_compacted | overtaken | ambiguous | behind_commit | behind_move
        return Outcomes(
            done=done,
            repeated=offsets_of(cursor.repeats, appender, offsets) & done,
            skipped=skipped,
            pending=unfinished - skipped - unknown,
            before_subscription=before_subscription,
            unknown=unknown,
            overtaken=overtaken,
            ambiguous=ambiguous,
            behind_commit=behind_commit,
            behind_move=behind_move,
        )

    # --- the steps of `outcomes` -------------------------------------------------------------------

    def _compacted(
        self, log: PartitionLog, unfinished: Ranges, delivered: Ranges, committed: int, compaction: Compaction
    ) -> tuple[Ranges, Ranges]:
        """Return the unfinished records that compaction has replaced, and those for which that is not known.

        The group is not expected to process a record that was replaced. But if it received the record before the
        compaction and then committed past it, it has skipped the record, which is therefore left out of both results.
        """
        candidates = unfinished.below(log.compacted_below)
        if candidates:
            received_before_compaction = delivered - self._cursor.fetched_compacted
            candidates -= received_before_compaction.below(committed)
        return compaction(log, candidates) if candidates else (Ranges(), Ranges())

    def _before_subscription(
        self, log: PartitionLog, appender: Leadership, unfinished: Ranges, delivered: Ranges
    ) -> Ranges:
        """Return the unfinished records that the group does not need, because it started after them."""
        records = unfinished.below(self._subscription_offset(log, appender))
        if self._cursor.is_recorded:  # its history shows that the application went back for the records that it polled
            records -= delivered
        return records

    def _passed_records(
        self, log: PartitionLog, appender: Leadership, unfinished: Ranges, delivered: Ranges, committed: int
    ) -> _PassedRecords:
        """Return the unfinished records that the group's commit, its position or a deletion has passed.

        A consumer may still process what it has received, even if its position has moved on or the log has deleted it.
        """
        # Records are `abandoned` if the consumer that received them has ended, and its successor has sought past them.
        still_with_consumer = delivered - self._cursor.abandoned
        behind_position = (unfinished - still_with_consumer).below(passed(appender, self._position(log)))
        # If a member sought past records and then ended, its successor may still get them.
        by_abandoned_seek = behind_position.within(self._abandoned_seek_start(), END_OF_LOG)
        # A reset of the position also drops what the consumer had received.
        by_position = (behind_position - by_abandoned_seek) | unfinished.below(self._reset_offset(appender))
        by_position -= self._undeleted_offsets(log)

        # A deletion cannot take what a running consumer has already received.
        needed_from_log = unfinished - delivered if self.is_running else unfinished
        by_deletion = needed_from_log.below(self._removed_below(log, appender))
        return _PassedRecords(
            by_commit=unfinished.below(committed),
            by_position=by_position,
            by_deletion=by_deletion,
            by_abandoned_seek=by_abandoned_seek,
            by_invalid_commit=(unfinished - by_deletion) & self._offsets_behind_invalid_commit(log, appender),
        )

    def _skipped_and_overtaken(self, unfinished: Ranges, skipped: Ranges, done_end: int) -> tuple[Ranges, Ranges]:
        """Return the skipped records, and those that are only overtaken: the group has finished a later record first.

        `done_end` is the offset after the highest finished record. An unfinished record below it that is not in
        `skipped` may still be in the application's queue, so it is only overtaken. There are two exceptions, below.
        """
        overtaken = (unfinished - skipped).below(done_end)
        if self.is_built_in:  # Fencepost's own consumers process records in order, so they have skipped these
            return skipped | overtaken, Ranges()
        next_member_fetches_them = not self.is_running and self._cursor.commits.latest is not None
        if next_member_fetches_them:  # it starts at the committed offset, so they are neither skipped nor overtaken
            return skipped, Ranges()
        return skipped, overtaken

    def _ambiguous(
        self,
        appender: Leadership,
        passed_records: _PassedRecords,
        *,
        only_delivered: Ranges,
        skipped: Ranges,
        done: Ranges,
        committed: int,
    ) -> Ranges:
        """Return the records whose outcome rests on fetches that another consumer with this client ID may have made.

        A Fetch request names no group, so such a consumer can be confused with the group's. That does not affect what
        is known from commits, from deletions, or from the application's reports of processing (`is_reported`).

        There are two cases. If the fetches of both consumers are mixed in this group's cursor, every outcome that only
        a fetch shows is ambiguous. If each has a cursor of its own, the wrong one may have been taken for the group's.
        """
        has_fetches_of_two_readers = self._cursor.ambiguity.is_shared
        if has_fetches_of_two_readers:
            known_from_fetches = only_delivered | passed_records.by_position
            certainly_skipped = passed_records.by_commit | passed_records.by_deletion
            done_by_fetch = Ranges() if self.is_reported else done
            return (known_from_fetches - certainly_skipped) | done_by_fetch
        if self.is_reported:
            return Ranges()
        reads = self._ledger.reads
        ambiguous = self._ambiguous_among_readers(appender, skipped, done.below(committed))
        if overtaken := reads.overtaken.get(self._cursor):
            ambiguous |= done.within(overtaken.offset, END_OF_LOG)
        return ambiguous | done if self._cursor in reads.claimed else ambiguous

    # --- which records count -----------------------------------------------------------------------

    def _in_scope(self, log: PartitionLog, appender: Leadership, offsets: range, done: Ranges) -> Ranges:
        """Return the committed records that one leader appended at some offsets, and that the current test covers.

        Tests may share a cluster, and the *mark* is the time at which the current one began. The test covers:

        - The records that were written since the mark.
        - The older records that the group had yet to read at the mark.
        - Any other older records that the group has finished since (`done`).
        """
        writes, end_at_mark = self._ledger.writes, appender.end_before(self._since_us)
        records = writes.consumable(log, appender, offsets)
        surviving = log.surviving(appender).within(max(offsets.start, appender.inherited.end), offsets.stop)
        partition = self._ledger.timeline.model.partitions.get(log.key)
        has_no_transactions = partition is not None and not partition.markers and not partition.transactions.unstable
        if has_no_transactions:
            # `writes` may have forgotten the batches from before the mark, and the trace of an old release has no
            # batches at all. Without transactions, they are not needed, because each offset holds a record.
            records |= surviving.below(end_at_mark if writes.is_traced else appender.end)
        elif not writes.is_traced:  # an old trace has no batches, so only what the group finished is surely a record
            records |= done & surviving

        group_start = self._cursor.start
        if group_start is None:
            group_start = self.changes[0].offset if self.changes else end_at_mark
        written_since_mark = records.within(end_at_mark, END_OF_LOG)
        older_and_unread_at_mark = records.within(group_start, end_at_mark)
        older_and_done = done.below(end_at_mark) & log.surviving(appender)
        return written_since_mark | older_and_unread_at_mark | older_and_done

    def _last_done(self, log: PartitionLog, appender: Leadership, done: Ranges) -> int:
        """Return the highest offset of `done` that holds a record in scope, or -1."""
        for span in reversed(done):
            if records := self._in_scope(log, appender, span, Ranges(span)):
                return records.end - 1
        return -1

    def _subscribed_us(self, log: PartitionLog) -> int:
        """Return the time from which the group is responsible for a log's records.

        Usually that is when it took its first position in the partition. But a group that was already consuming the
        topic is also responsible for what was written to this partition before it got there. That applies if the
        partition was created after the group had joined, or was assigned later than the topic's first partition.
        """
        cursor, members = self._cursor, self._ledger.reads.members
        subscription = cursor.group, cursor.key.topic
        topic_assigned_us = members.assigned_us.get(subscription)
        if topic_assigned_us is not None:
            joined_us = members.joined_us[subscription]
            is_newer_partition = bool(log.versions) and log.versions[0].time_us > joined_us
            if is_newer_partition:
                return joined_us
            # Members get their parts of one assignment at slightly different times. A longer delay means a later
            # assignment.
            partition_assigned_us = cursor.ownership.first_assigned_us or 0
            if partition_assigned_us > topic_assigned_us + _ASSIGNMENT_SPREAD_US:
                return topic_assigned_us
        if self._first_change is not None:
            return self._first_change.time_us
        return topic_assigned_us or 0

    def _subscription_offset(self, log: PartitionLog, appender: Leadership) -> int:
        """Return the offset below which records were written before the group subscribed, and were passed over.

        The group is not expected to process those. Usually the offset is its first position.
        """
        subscribed_us = self._subscribed_us(log)
        first_change, processed = self._first_change, self._cursor.processed.values()
        if first_change is None and not self._ledger.writes.is_traced and any(processed):  # an old trace has no fetches
            return min(offsets.first for offsets in processed if offsets)

        # An application that begins with a seek to an offset of its own, and not to one that ListOffsets returned, has
        # chosen to skip the records below. That is held against it only if it reports its processing. Otherwise any
        # late start makes the check inconclusive.
        began_with_own_seek = (
            first_change is not None and first_change.cause == "seek" and not self._was_listed(first_change)
        )
        chose_to_skip = began_with_own_seek and self.is_reported and not self.is_built_in
        if first_change is None or chose_to_skip:  # only the records that were already deleted are excused
            start = max((deletion.below for deletion in log.deletions if deletion.time_us <= subscribed_us), default=0)
        else:
            start = first_change.offset
        # An operator who resets the group to older records wants it to process them.
        operator_resets = (change.offset for change in self.changes if change.cause == "operator-reset")
        return passed(appender, TimedOffset(min([start, *operator_resets]), subscribed_us))

    def _was_listed(self, change: PositionChange) -> bool:
        """Whether a ListOffsets response had given the client the offset that it moved to."""
        return change.offset in self._ledger.reads.listed[change.client, self._cursor.key]

    # --- how far the group has moved ---------------------------------------------------------------

    def _committed_offset(self, log: PartitionLog, appender: Leadership) -> int:
        """Return the offset below which the group's commit covers a leader's records.

        Usually a commit covers only the records that existed when it was made (`passed`). The exception is an offset
        that was committed beyond the log end, by a member that has since ended. If the log has grown to that offset and
        the commit has not been removed, the next member starts there, and so passes the newer records too.
        """
        commit = self._cursor.commits.by_log.get(log)
        if commit is None or self._cursor.commits.latest is None or self.is_running:
            return passed(appender, commit)
        was_made_under_current_leader = appender is log.leaders[-1] and appender.began_us <= commit.time_us
        is_valid_by_now = was_made_under_current_leader and commit.offset <= appender.end
        return commit.offset if is_valid_by_now else passed(appender, commit)

    def _outdated_commit(self, log: PartitionLog) -> int:
        """Return the offset below which the outcome of records is unknown because the commit is outdated, or else 0.

        A commit can be outdated in two ways:

        - The log was truncated below it. The next member skips the new records below the committed offset, unless it
          detects the truncation (KIP-320). The result is the committed offset.
        - The log's start has moved past it. Where the next member begins then depends on its auto.offset.reset, so the
          result is END_OF_LOG.

        While a member is running, only a truncation matters, and only if that member may not have noticed it yet.
        """
        commits = self._cursor.commits
        commit = commits.by_log.get(log)
        if commit is None or commits.latest is None or log.removal is not None:
            return 0
        is_truncated = log.was_truncated(commit.offset - 1)
        if self.is_running:
            return commit.offset if is_truncated and self._is_unaware_of_leader(log) else 0
        # `loaded` is None unless a new coordinator has read the offset from its log. It is -1 if that found no offset.
        next_start = commit.offset if commits.loaded is None else commits.loaded
        is_below_log_start = any(0 <= next_start < self._removed_below(log, leader) for leader in log.leaders)
        if is_below_log_start:
            return END_OF_LOG
        predates_election = commit.time_us < log.leaders[-1].began_us
        return commit.offset if is_truncated and predates_election else 0

    def _is_unaware_of_leader(self, log: PartitionLog) -> bool:
        """Whether the members' histories show no position change since the last election.

        Such a member may not have noticed a truncation yet. One that was killed may look the same.
        """
        return self._cursor.is_recorded and all(change.time_us < log.leaders[-1].began_us for change in self.changes)

    def _offsets_behind_invalid_commit(self, log: PartitionLog, appender: Leadership) -> Ranges:
        """Return the offsets that the group may or may not get again, because its last commit no longer holds.

        A commit stops holding if it expires, if a new coordinator loads another offset or none (-1), or if a truncation
        leaves it beyond the log end.

        A running member continues from its own position, so this matters mostly once it has ended.
        """
        commits = self._cursor.commits
        commit = commits.by_log.get(log)
        if commit is None or log.removal is not None:
            return Ranges()
        leader, committed = log.leaders[-1], self._committed_offset(log, appender)
        since_commit = [change for change in self.changes if change.time_us > commit.time_us]
        if since_commit:
            latest = since_commit[-1]
            if latest.time_us >= leader.began_us and latest.offset > leader.end:
                return Ranges(range(latest.offset))  # it moved beyond the log end, so its next fetch will be rejected
            if any(change.cause in ("offset-lost", "offset-expired") for change in since_commit):
                # A member has already resumed without the commit, and may get the records from there on again.
                resumed_at = min(change.offset for change in since_commit)
                return Ranges(range(resumed_at, committed))

        is_beyond_end = log.was_truncated(commit.offset - 1) and commit.offset > leader.end
        # `loaded` is None unless a new coordinator has read the offset from its log since the commit.
        has_coordinator_lost_it = commits.loaded is not None and commits.loaded != commit.offset
        if self.is_running:
            if is_beyond_end and not since_commit:  # its member has yet to reset it
                return Ranges(range(committed))
            # A running member does not need the commit. But if the cursor was built from the members' recorded calls,
            # a commit that the coordinator has lost is treated as if the member had ended.
            continues_from_own_position = not (has_coordinator_lost_it and self._cursor.is_recorded)
            if continues_from_own_position:
                return Ranges()

        # From here on, the outcome depends on where the next member starts.
        if commits.removal is not None:
            reason, _ = commits.removal
            # An offset that was deleted on purpose leaves nothing undecided.
            return Ranges(range(committed if reason == "expired" else 0))
        if is_beyond_end:  # the next member resets it
            return Ranges(range(committed))
        if commits.loaded is None or not has_coordinator_lost_it:
            return Ranges()
        # The next member starts at the loaded offset, so the records between that and the commit are undecided.
        low, high = sorted((commits.loaded, commit.offset))
        return Ranges(range(max(0, low), high))

    def _abandoned_seek_start(self) -> int:
        """Return the lowest position from which a member made its last seeks, if it has ended, or else END_OF_LOG.

        For example, a member seeks from 10 to 20 and then to 30, and is killed. The result is 10. Its successor starts
        at the committed offset, and may yet get the records from 10 on.

        This does not apply to Fencepost's own (built-in) consumers. A seek that set the group's first position has a
        `previous` offset of -1, and does not count.
        """
        newest_first = (change for change in reversed(self.changes) if change.cause != "refetch")
        last_seeks = takewhile(lambda change: change.cause == "seek", newest_first)
        sought_from = [seek.previous for seek in last_seeks if seek.previous >= 0]
        if not sought_from or self.is_built_in:
            return END_OF_LOG
        was_interrupted = self._ledger.reads.members.was_interrupted(self._cursor, self._cursor.fetched_us)
        return min(sought_from) if was_interrupted else END_OF_LOG

    def _position(self, log: PartitionLog) -> TimedOffset | None:
        """Return the group's position in a log: that of its latest fetch, or of a position change that followed it.

        A position change names no log. It is taken to be in the current one, and never in that of a deleted topic.
        """
        position = self._cursor.positions.get(log)
        if log.removal is None and self.changes:
            change = self.changes[-1]
            if position is None or change.time_us > position.time_us:
                return TimedOffset(change.offset, change.time_us)
        return position

    def _reset_offset(self, appender: Leadership) -> int:
        """Return the offset below which a reset of the position has passed a leader's records, or else 0.

        In a reset, a consumer without a valid offset asks ListOffsets where to continue (auto.offset.reset). It
        abandons the records that it had fetched and not processed. Only the latest position change counts.
        """
        for change in reversed(self.changes):
            if change.cause != "refetch":  # fetching the same records again does not undo a reset
                is_reset = change.lookup is not None and change.cause != "seek"
                return passed(appender, TimedOffset(change.offset, change.time_us)) if is_reset else 0
        return 0

    def _undeleted_offsets(self, log: PartitionLog) -> Ranges:
        """Return the offsets that a member passed because they were deleted, and that an election has brought back.

        That member reset its position to the earliest offset, and has ended. Its successor gets these records.
        """
        has_election_undone_deletion = bool(log.restored_from)
        if not has_election_undone_deletion or self.is_running or log.removal is not None:
            return Ranges()
        reset_offsets = (
            change.offset for change in self.changes if change.lookup == EARLIEST and change.cause != "seek"
        )
        return Ranges(range(log.start_offset, max(reset_offsets, default=0)))

    def _removed_below(self, log: PartitionLog, appender: Leadership) -> int:
        """Return the offset below which records were deleted. Deletions after the consumers stopped do not count."""
        end_us = self._ledger.reads.members.end_us or END_OF_LOG
        deletions = [deletion for deletion in filter(None, (*log.deletions, log.removal)) if deletion.time_us <= end_us]
        bounds = (TimedOffset(log.still_deleted_below(deletion), deletion.time_us) for deletion in deletions)
        return max((passed(appender, bound) for bound in bounds), default=0)

    def _ambiguous_among_readers(self, appender: Leadership, skipped: Ranges, committed: Ranges) -> Ranges:
        """Return the records whose outcome depends on which of several readers with one client ID is the group's.

        A Fetch request names no group, so the wrong reader's fetches may have been attributed to this one. `committed`
        are the records that the group seems to have fetched and committed.
        """
        cursor, ambiguous = self._cursor, Ranges()
        assigned_us = cursor.ownership.first_assigned_us or 0
        first_commit_us = cursor.commits.first_request_us or END_OF_LOG
        for other in self.same_id_readers:
            # The other reader may be the group's real consumer. A record that it fetched was then not skipped. It may
            # have fetched the record in this test, or in an earlier one if the record is below its starting position.
            fetched_by_other, first_fetch = other.delivered.get(appender, Ranges()), other.deliveries[0]
            end_fetched_in_earlier_tests = min(other.start or 0, appender.end_before(self._since_us))
            ambiguous |= (skipped & fetched_by_other) | skipped.below(end_fetched_in_earlier_tests)

            # The other reader fits the group just as well if it began at one of the group's positions, between the
            # assignment and the first commit. If it is the real consumer, the group committed past the records that
            # this reader did not fetch, and never got them.
            began_at_same_time = assigned_us <= first_fetch.time_us <= first_commit_us
            if began_at_same_time and any(change.offset == first_fetch.first for change in self.changes):
                ambiguous |= committed - fetched_by_other
        return ambiguous
