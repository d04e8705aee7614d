"""Builds a group's progress in a partition from the histories of its members and its committed offsets."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from heapq import merge
from typing import NamedTuple

from msgspec import field

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import PositionChange, ReadCursor, Report, TimedOffset
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.model import Client
from fencepost.analysis.clients.recorded.completeness import has_every_poll
from fencepost.analysis.clients.recorded.polls import (
    NumberedEvent,
    PolledOffset,
    PolledRecords,
    Steps,
    Work,
    reported_delivery,
    work_on,
)
from fencepost.analysis.clients.recorded.positions import Positions
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.clients.recorded.transactions import Rollback, Transaction, Transactions
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.timeline import Leadership
from fencepost.analysis.logs.transactions import is_carried_over
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import RecordProcessed
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned
from fencepost.base.trace.histories import RecordsPolled, SeekCalled

RecordId = tuple[Leadership, int]


class RecordedCursor(ReadCursor, eq=False):
    """A cursor whose deliveries are polls instead of fetches."""

    polls: Mapping[int, Sequence[PolledOffset]] = field(default_factory=dict)
    """By offset."""
    work: dict[RecordId, list[Work]] = field(default_factory=dict)
    """The reports that count."""
    undone: dict[RecordId, tuple[Work, Transaction]] = field(default_factory=dict)


class _Replay(NamedTuple):
    """A group's `polls` by offset, its position `changes` with their step numbers, and its reported `work`."""

    polls: Mapping[int, Sequence[PolledOffset]]
    changes: Sequence[tuple[int, PositionChange]]
    work: Sequence[Work]


def repeating_change(earlier: Work, later: Work) -> PositionChange | None:
    """Return the position change that made a group receive a record twice, or None if both reports are of one poll.

    `earlier` and `later` are two reports that the record was processed, each with the poll that returned it. A poll's
    `change` is its consumer's last jump before it, such as a seek. The more recent of the two jumps caused the repeat.
    """
    if earlier.delivery is later.delivery:
        return None
    changes = filter(None, (later.delivery.change, earlier.delivery.change))
    return max(changes, key=lambda change: change.time_us, default=None)


class RecordedCursors:
    """Replaces the cursors of the groups whose histories are complete."""

    def __init__(self, run: RecordedRun) -> None:
        self._run = run
        self._ledger = run.ledger
        self._steps = Steps(run.trace, run.since_us)
        self._transactions = Transactions(run, self._steps)

    def of(self, observed: ReadCursor) -> RecordedCursor | None:
        """Return a group's progress in a partition according to the calls that its consumers recorded.

        `observed` is the same progress as inferred from the brokers' requests. Return None if the recorded calls lack
        something that the group did. Consumers that only measure the lag or look at records are not counted as members.
        On real brokers, a member's calls are recorded only from when the test has begun to watch it.

        `steps` are the recorded calls that concern the partition. Replaying them gives the group's polls, its jumps to
        another position (`changes`), and the records that it reported as processed (`work`).
        """
        members, steps = self._members(observed), self._steps.by_partition[observed.key]
        if not self._are_all_recorded(observed, members, steps):
            return None
        members = self._without_monitors(observed, members, steps)
        members = {name: member for name, member in members.items() if not self._only_peeks(member, observed, steps)}
        replay = self._replay(observed, members, steps)
        if replay is None:
            return None

        cursor = self._new_cursor(observed)
        self._add_polls(cursor, replay.changes, [polled for polls in replay.polls.values() for polled in polls])
        if not all(member.is_simulated for member in members.values()):  # a member may be unwatched, or watched late
            if not replay.polls or not has_every_poll(self._run, cursor, observed, replay.work):
                return None
            if not replay.work:  # nothing shows whether an unwatched member had these records, and did not commit them
                cursor.redeliveries += observed.redeliveries
        self._add_work(cursor, replay.work)
        cursor.polls, cursor.abandoned = replay.polls, self._offsets_left_behind(replay.polls)
        return cursor

    def _replay(
        self, observed: ReadCursor, members: Mapping[str, Client], steps: Sequence[NumberedEvent]
    ) -> _Replay | None:
        """Return what a group's members did in a partition, or None if a report fits no polled record.

        This goes through the recorded calls and the brokers' events in order. The result has the polls by offset, the
        jumps of the position, and the work: each report of processing, paired with the poll that it is for.
        """
        records = PolledRecords(self._run, observed.key, steps)
        positions = Positions(self._ledger, observed, members)
        polls: defaultdict[int, list[PolledOffset]] = defaultdict(list)
        latest_by_consumer: dict[Client, PolledOffset] = {}
        work: list[Work] = []
        for step in merge(steps, self._steps.errors["OffsetFetch"], key=lambda entry: entry.number):
            if isinstance(step.event, RecordsPolled) and step.node in members:
                for polled in records.deliveries(members[step.node], step):
                    positions.polled(polled)
                    polls[polled.offset].append(polled)
                    latest_by_consumer[polled.consumer] = polled
            elif _is_report_of(observed, step):
                if (delivery := reported_delivery(polls[step.event.offset], step)) is None:
                    return None
                delivery.is_reported = True
                work.append(work_on(delivery, polls[delivery.offset], latest_by_consumer.values(), step))
            else:
                positions.follow(step)
        return _Replay(polls, positions.changes(), work)

    def _offsets_left_behind(self, polls: Mapping[int, Sequence[PolledOffset]]) -> Ranges:
        """Return the polled offsets that no consumer will process any more.

        For example, a consumer polls offsets 0 to 9 and is killed. Its successor seeks to 10 and reads on, which leaves
        0 to 9 behind. This applies only if the group's latest poll follows a seek, and only to the offsets below that
        seek's target whose consumers had all ended by the time of the seek.
        """
        latest_of_each_offset = (of_offset[-1] for of_offset in polls.values())
        last = max(latest_of_each_offset, key=lambda polled: polled.poll.number, default=None)
        seek = None if last is None else last.change
        if seek is None or seek.cause != "seek":
            return Ranges()
        passed = (offset for offset in sorted(polls) if offset < seek.offset)
        return Ranges.of(
            offset for offset in passed if all(polled.consumer.has_ended(seek.time_us) for polled in polls[offset])
        )

    def _members(self, observed: ReadCursor) -> dict[str, Client]:
        """Return a group's consumers that record their calls, by name.

        On real brokers, a consumer's history may name no group. It then counts as a member if nothing but this group
        reads the partition.
        """
        is_only_reader = self._ledger.reads.readers(observed.key) == [observed]
        return {
            name: client
            for name, client in self._ledger.histories.instances.items()
            if client.role == "consumer"
            if client.group == observed.group or (is_only_reader and not (client.group or client.is_simulated))
        }

    def _without_monitors(
        self, observed: ReadCursor, members: Mapping[str, Client], steps: Sequence[NumberedEvent]
    ) -> dict[str, Client]:
        """Return the members without the monitors, which are consumers that only seek, as one does to measure the lag.

        A monitor has called seek, but has received no record, has called no commit, and is not known to have joined the
        group. Its seeks do not change the group's position. If no member has received a record, all are kept.
        """
        polls, commit_and_transaction_steps = self._steps.polls, self._steps.by_instance
        has_any_received = any(polls[name] for name in members)
        seekers = {step.node for step in steps if isinstance(step.event, SeekCalled)}
        monitors = {name for name in seekers if not polls[name] and not commit_and_transaction_steps[name]}
        if not has_any_received or not monitors:
            return dict(members)
        for step in _assignments(observed, steps):
            running = (
                member
                for member in members.values()
                if member.opened_us <= step.time_us and not member.has_ended(step.time_us)
            )
            owners = {member.name for member in running if member.may_own(step.connection)}
            # If only supposed monitors can have received this assignment, one of them has joined. Keep them all.
            if owners <= monitors:
                monitors -= owners
        return {name: member for name, member in members.items() if name not in monitors}

    def _only_peeks(self, consumer: Client, observed: ReadCursor, steps: Sequence[NumberedEvent]) -> bool:
        """Whether a consumer read ahead of its group without joining it, and without committing or reporting that.

        Such a consumer only looks at records, so its polls are not the group's progress.
        """
        assignments = _assignments(observed, steps)
        # Only a simulated consumer's record of calls is complete, and only traced assignments show who has joined.
        if not consumer.is_simulated or not assignments:
            return False
        since_opened = (assignment for assignment in assignments if consumer.opened_us <= assignment.time_us)
        may_have_joined = any(consumer.may_own(assignment.connection) for assignment in since_opened)
        has_called_commit = bool(self._steps.by_instance[consumer.name])
        if may_have_joined or has_called_commit:
            return False

        polls = (step.event for step in steps if step.node == consumer.name and isinstance(step.event, RecordsPolled))
        first_polled = min((offset for poll in polls for offset in poll.offsets), default=None)
        reported_ends = [step.event.offset + 1 for step in steps if _is_report_of(observed, step)]
        committed = [commit.offset for commit in observed.commits.since_mark]
        if first_polled is None or not committed:
            return False
        group_progress: int = max(reported_ends + committed)
        # It read ahead if nothing that the group processed or committed reaches the first record that it polled.
        return group_progress <= first_polled

    def _are_all_recorded(
        self, observed: ReadCursor, members: Mapping[str, Client], steps: Sequence[NumberedEvent]
    ) -> bool:
        """Whether every assignment of the partition in this group may have gone to a member with a history."""
        owners = (assignment.connection for assignment in _assignments(observed, steps))
        is_known = bool(members) and observed.key in self._ledger.timeline.logs
        return is_known and all(any(member.may_own(owner) for member in members.values()) for owner in owners)

    def _new_cursor(self, observed: ReadCursor) -> RecordedCursor:
        """Return a cursor with what coordinators saw of the group, and none of the inferred deliveries."""
        cursor = RecordedCursor(
            observed.group, observed.key, dict(observed.clients), observed.ownership, observed.commits
        )
        cursor.connection, cursor.fetched_us = observed.connection, observed.fetched_us
        cursor.is_active, cursor.is_recorded = observed.is_active, True
        # If the group had a position when this test began, it starts there, and not at its first recorded jump.
        if (start := observed.marked_position) is not None:
            cursor.start, cursor.first_change = start, observed.first_change
        return cursor

    def _add_polls(
        self, cursor: RecordedCursor, changes: Sequence[tuple[int, PositionChange]], polled: Sequence[PolledOffset]
    ) -> None:
        """Apply operators' resets, members' position changes and polled records to a cursor, in order of time."""
        # The sort key is the time, then the step number, and then the offset. An operator's reset has only a time,
        # so it sorts before the members' events of the same time.
        events: list[tuple[tuple[int, ...], PositionChange | PolledOffset]] = []
        resets = (commit for commit in cursor.commits.since_mark if commit.is_by_operator)
        events += [((reset.time_us,), reset.as_reset(previous=-1)) for reset in resets]
        events += [((change.time_us, number), change) for number, change in changes]
        events += [((record.poll.time_us, record.poll.number, record.offset), record) for record in polled]

        logs = self._ledger.timeline.logs[cursor.key]
        for _, event in sorted(events, key=lambda keyed: keyed[0]):
            if isinstance(event, PositionChange):
                # If the topic was deleted and created again, the change belongs to the log that existed at its time.
                removed_later = (log for log in logs if log.removal and log.removal.time_us > event.time_us)
                cursor.set_position(event, next(removed_later, logs[-1]))
            else:
                _add_poll(cursor, event)

    def _add_work(self, cursor: RecordedCursor, reports: Sequence[Work]) -> None:
        """Mark the reported records as processed, in the order of the reports, except for work that an abort undid.

        Each `Work` pairs an application's report that it processed a record with the poll that returned that record.
        For a repeat, the cursor also gets the jump of the position that caused it.
        """
        by_record: defaultdict[RecordId, list[Work]] = defaultdict(list)
        for work in reports:
            by_record[work.delivery.appender, work.delivery.offset].append(work)
        kept: list[Work] = []
        for record, its_reports in by_record.items():
            kept += _paired_with_polls_in_order(self._reports_that_count(cursor, record, its_reports))
        for work in sorted(kept, key=lambda kept_work: kept_work.report.number):
            delivery, time_us = work.delivery, work.report.time_us
            earlier = cursor.work.setdefault((delivery.appender, delivery.offset), [])
            if not earlier:
                cursor.first_reports.append(Report(delivery.appender, delivery.offset, time_us))
            change = repeating_change(earlier[-1], work) if earlier else None
            cursor.process(delivery.appender, delivery.offset, time_us, delivery.client, change)
            earlier.append(work)

    def _reports_that_count(self, cursor: RecordedCursor, record: RecordId, reports: Sequence[Work]) -> Sequence[Work]:
        """Return the reports that one record was processed, without those that an aborted transaction undid.

        If the record's outcome depends on a report that may or may not have been undone, the check is inconclusive. If
        all reports were certainly undone, the cursor records that the record was rolled back.

        A rollback links a report to a transaction that did not commit. Its kind is `undone` if the work was part of
        that transaction, `possible` if it may have been, and `later` if the transaction began only after the report.
        `rewritten` has the later transactions that committed the same output as the failed one.
        """
        rollbacks = [(work, self._transactions.rollback(work, cursor)) for work in reports]
        kept = [work for work, rollback in rollbacks if rollback is None or rollback.kind == "later"]
        affected = [(work, rollback) for work, rollback in rollbacks if rollback is not None]
        possibly_undone = [(work, rollback) for work, rollback in affected if rollback.kind == "possible"]
        if possibly_undone and len(kept) + len(possibly_undone) > 1:  # so it is unknown whether it was repeated
            self._add_inconclusive(cursor, "group-repeat", *possibly_undone[0])
        if len(affected) < len(reports):  # at least one report certainly counts
            return kept

        # Every report is connected to a failed transaction, so the last one decides whether the record was processed.
        work, rollback = affected[-1]
        offset = work.delivery.offset
        rewritten = self._transactions.rewritten_by(rollback.transaction)
        if rewritten and self._is_same_work(work, rollback.transaction, rewritten):
            return kept or [work]
        is_certainly_undone = not kept and not possibly_undone and not rewritten
        if is_certainly_undone:
            cursor.undone[record] = work, rollback.transaction
            cursor.rolled_back.add(offset, offset + 1)
            return []
        # It is unknown whether the record was processed. That may be a skip only once the group has committed past it.
        is_committed_past = cursor.commits.latest is not None and cursor.commits.latest.offset > offset
        if is_committed_past:
            self._add_inconclusive(cursor, "group-skip", work, rollback)
        elif not kept:
            cursor.ambiguity.maybe_aborted.add(offset, offset + 1)
        return kept or [work]

    def _is_same_work(self, work: Work, aborted: Transaction, rewritten: Sequence[Transaction]) -> bool:
        """Whether the input of an aborted transaction was processed again in the later ones that committed its output.

        `work` is a report of processing whose transaction was `aborted`. The `rewritten` transactions later committed
        records with the same content. If the consumer neither got nor reported a new record in between, and had not
        ended, they count as coming from the same input.

        Otherwise, different input may have produced equal output. The commits then count only if they have all the
        aborted records and more, and no two equal ones. For example, after A was aborted, a commit of A and B counts. A
        commit of A alone does not, and neither does one of A, B and B.
        """
        consumer = work.delivery.consumer
        rewritten_end = max(transaction.end for transaction in rewritten)

        def has_step_in_between(numbers: Sequence[int]) -> bool:
            """Whether one of some sorted step numbers lies between the abort and the last of the commits."""
            return bisect_left(numbers, aborted.end) < bisect_left(numbers, rewritten_end)

        has_polled_more = has_step_in_between(self._steps.polls[consumer.name])
        has_reported_more = has_step_in_between(self._steps.first_reports[work.report.event.group])
        is_replaced = any(consumer.has_ended(transaction.began.time_us) for transaction in rewritten)
        if not (has_polled_more or has_reported_more or is_replaced):
            return True
        committed = Counter(content for transaction in dict.fromkeys(rewritten) for content in transaction.output)
        return is_carried_over(Counter(aborted.output), committed)

    def _add_inconclusive(self, cursor: RecordedCursor, anomaly: str, work: Work, rollback: Rollback) -> None:
        """Leave an anomaly undecided, because a transaction that did not commit may have undone some work.

        If that transaction's outcome is still unknown, waiting may resolve it.
        """
        reason = (
            f"group {shown(cursor.group)} reported {cursor.key}@{work.delivery.offset}, but that work may belong to a "
            f"transaction that did not commit. {remedies.REPORT_AFTER_COMMIT}"
        )
        cursor.ambiguity.maybe_aborted.add(work.delivery.offset, work.delivery.offset + 1)
        is_pending = rollback.transaction.outcome == "unknown"
        inconclusive = InconclusiveReason(reason, is_pending, cursor.key.topic, tuple(cursor.clients), cursor.group)
        self._run.add_inconclusive(anomaly, inconclusive)


def _add_poll(cursor: RecordedCursor, polled: PolledOffset) -> None:
    """Record the delivery of a polled record, and move the position past it."""
    time_us, end = polled.poll.time_us, polled.offset + 1
    cursor.deliver(polled.appender, polled.offset, end, time_us, polled.client, committed_only=polled.committed_only)
    cursor.position, cursor.positions[polled.log] = end, TimedOffset(end, time_us)
    cursor.clients[polled.client], cursor.is_active = None, True
    cursor.connection = cursor.connection or polled.poll.connection


def _paired_with_polls_in_order(reports: Sequence[Work]) -> list[Work]:
    """Pair a consumer's reports of one record with its polls in order. A queue may have held several at once."""
    by_consumer: defaultdict[Client, list[PolledOffset]] = defaultdict(list)
    for work in sorted(reports, key=lambda reported: reported.delivery.poll.number, reverse=True):
        by_consumer[work.delivery.consumer].append(work.delivery)
    return [work._replace(delivery=by_consumer[work.delivery.consumer].pop()) for work in reports]


def _assignments(cursor: ReadCursor, steps: Sequence[NumberedEvent]) -> list[NumberedEvent]:
    """Return the steps in which a coordinator assigned the partition to a member of a cursor's group."""
    assignments = (step for step in steps if isinstance(step.event, GroupAssigned | ConsumerAssigned))
    return [step for step in assignments if step.event.group == cursor.group]


def _is_report_of(cursor: ReadCursor, step: NumberedEvent) -> bool:
    """Whether a step reports that a cursor's group has processed a record.

    A report that names no group counts if the ledger gave it to this cursor, either as a processed offset or as the
    `unwritten_report` of an offset that no record had.
    """
    event = step.event
    if not isinstance(event, RecordProcessed):
        return False
    if event.group:
        return event.group == cursor.group
    return event.offset == cursor.ambiguity.unwritten_report or any(
        event.offset in offsets for offsets in cursor.processed.values()
    )
