"""Builds a group's progress in a partition from the histories of its members and its committed offsets."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from heapq import merge

from msgspec import field

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.cursor import PositionChange, ReadCursor, Report, TimedOffset
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.model import Client
from fencepost.analysis.clients.recorded.completeness import has_every_poll
from fencepost.analysis.clients.recorded.polls import (
    PolledOffset,
    PolledRecords,
    Step,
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


def repeating_change(earlier: Work, later: Work) -> PositionChange | None:
    """Return the position change that made a group receive a record twice."""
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
        """Return the cursor according to the histories, or None if they lack something that the group did."""
        members, steps = self._members(observed), self._steps.by_partition[observed.key]
        if not self._are_all_recorded(observed, members, steps):
            return None
        members = self._without_monitors(observed, members, steps)
        members = {name: member for name, member in members.items() if not self._only_peeks(member, observed, steps)}
        records, positions = (
            PolledRecords(self._run, observed.key, steps),
            Positions(self._ledger, observed, members),
        )
        deliveries: defaultdict[int, list[PolledOffset]] = defaultdict(list)
        latest: dict[Client, PolledOffset] = {}
        work: list[Work] = []
        for step in merge(steps, self._steps.errors["OffsetFetch"], key=lambda entry: entry.number):
            if isinstance(step.event, RecordsPolled) and step.node in members:
                for polled in records.deliveries(members[step.node], step):
                    positions.polled(polled)
                    deliveries[polled.offset].append(polled)
                    latest[polled.consumer] = polled
            elif _is_report_of(observed, step):
                if (delivery := reported_delivery(deliveries[step.event.offset], step)) is None:
                    return None
                delivery.is_reported = True
                work.append(work_on(delivery, deliveries[delivery.offset], latest.values(), step))
            else:
                positions.follow(step)
        cursor = self._new_cursor(observed)
        self._add_polls(cursor, positions.changes(), [polled for same in deliveries.values() for polled in same])
        if not all(member.is_simulated for member in members.values()):  # a member may be unwatched, or watched late
            if not deliveries or not has_every_poll(self._run, cursor, observed, work):
                return None
            if not work:  # nothing shows whether an unwatched member had these records, and did not commit them
                cursor.redeliveries += observed.redeliveries
        self._add_work(cursor, work)
        cursor.polls, cursor.abandoned = deliveries, self._abandoned(deliveries)
        return cursor

    def _abandoned(self, deliveries: Mapping[int, Sequence[PolledOffset]]) -> Ranges:
        """Return the offsets below the seek from which the group read last, if their consumers had ended by then."""
        last = max((same[-1] for same in deliveries.values()), key=lambda polled: polled.poll.number, default=None)
        seek = None if last is None else last.change
        if seek is None or seek.cause != "seek":
            return Ranges()
        passed = (offset for offset in sorted(deliveries) if offset < seek.offset)
        return Ranges.of(
            at for at in passed if all(polled.consumer.has_ended(seek.time_us) for polled in deliveries[at])
        )

    def _members(self, observed: ReadCursor) -> dict[str, Client]:
        """Return a group's consumers. One that cannot name its group is a member if no other client reads."""
        is_only_reader = self._ledger.reads.readers(observed.key) == [observed]
        return {
            name: client
            for name, client in self._ledger.histories.instances.items()
            if client.role == "consumer"
            if client.group == observed.group or (is_only_reader and not (client.group or client.is_simulated))
        }

    def _without_monitors(
        self, observed: ReadCursor, members: Mapping[str, Client], steps: Sequence[Step]
    ) -> dict[str, Client]:
        """Leave out the consumers that only sought, as one does to measure the lag. They moved no one else.

        Such a consumer has received no record, has called no commit, and is not known to have joined the group.
        """
        polls, commits = self._steps.polls, self._steps.by_instance
        has_reader = any(polls[name] for name in members)
        seekers = {step.node for step in steps if has_reader and isinstance(step.event, SeekCalled)}
        monitors = {name for name in seekers if not polls[name] and not commits[name]}
        for step in _assignments(observed, steps) if monitors else ():
            running = (
                member
                for member in members.values()
                if member.opened_us <= step.time_us and not member.has_ended(step.time_us)
            )
            owners = {member.name for member in running if member.may_own(step.connection)}
            if owners <= monitors:
                monitors -= owners
        return {name: member for name, member in members.items() if name not in monitors}

    def _only_peeks(self, consumer: Client, observed: ReadCursor, steps: Sequence[Step]) -> bool:
        """Whether a consumer read ahead of its group without joining it, and without committing or reporting that."""
        assignments = _assignments(observed, steps)
        later = (assignment for assignment in assignments if consumer.opened_us <= assignment.time_us)
        may_have_joined = any(consumer.may_own(assignment.connection) for assignment in later)
        if not consumer.is_simulated or not assignments or may_have_joined or self._steps.by_instance[consumer.name]:
            return False
        polls = (step.event for step in steps if step.node == consumer.name and isinstance(step.event, RecordsPolled))
        first = min((offset for poll in polls for offset in poll.offsets), default=None)
        reported = [step.event.offset + 1 for step in steps if _is_report_of(observed, step)]
        committed = [commit.offset for commit in observed.commits.since_mark]
        return first is not None and bool(committed) and max(reported + committed) <= first

    def _are_all_recorded(self, observed: ReadCursor, members: Mapping[str, Client], steps: Sequence[Step]) -> bool:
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
        if (start := observed.marked_position) is not None:
            cursor.start, cursor.first_change = start, observed.first_change
        return cursor

    def _add_polls(
        self, cursor: RecordedCursor, changes: Sequence[tuple[int, PositionChange]], polled: Sequence[PolledOffset]
    ) -> None:
        moved: list[tuple[tuple[int, ...], PositionChange | PolledOffset]] = []
        for commit in cursor.commits.since_mark:
            if commit.is_by_operator:
                reset = PositionChange("operator-reset", commit.time_us, "", -1, commit.offset, None, commit.time_us)
                moved.append(((commit.time_us,), reset))
        moved += [((change.time_us, number), change) for number, change in changes]
        moved += [((record.poll.time_us, record.poll.number, record.offset), record) for record in polled]
        logs = self._ledger.timeline.logs[cursor.key]
        for (time_us, *_), event in sorted(moved, key=lambda pair: pair[0]):
            if isinstance(event, PositionChange):
                removed_later = (log for log in logs if log.removal and log.removal.time_us > time_us)
                cursor.set_position(event, next(removed_later, logs[-1]))
            else:
                _add_poll(cursor, event)

    def _add_work(self, cursor: RecordedCursor, reports: Sequence[Work]) -> None:
        by_record: defaultdict[RecordId, list[Work]] = defaultdict(list)
        for work in reports:
            by_record[work.delivery.appender, work.delivery.offset].append(work)
        kept = [
            work for record, same in by_record.items() for work in _in_order(self._not_undone(cursor, record, same))
        ]
        for work in sorted(kept, key=lambda kept_work: kept_work.report.number):
            delivery, time_us = work.delivery, work.report.time_us
            earlier = cursor.work.setdefault((delivery.appender, delivery.offset), [])
            if not earlier:
                cursor.first_reports.append(Report(delivery.appender, delivery.offset, time_us))
            change = repeating_change(earlier[-1], work) if earlier else None
            cursor.process(delivery.appender, delivery.offset, time_us, delivery.client, change)
            earlier.append(work)

    def _not_undone(self, cursor: RecordedCursor, record: RecordId, reports: Sequence[Work]) -> Sequence[Work]:
        """Return the reports of one record that count, and be inconclusive if an uncertain one matters."""
        rollbacks = [(work, self._transactions.rollback(work, cursor)) for work in reports]
        kept = [work for work, found in rollbacks if found is None or found.kind == "later"]
        failed = [(work, found) for work, found in rollbacks if found is not None]
        possible = [(work, found) for work, found in failed if found.kind == "possible"]
        if possible and len(kept) + len(possible) > 1:
            self._add_inconclusive(cursor, "group-repeat", *possible[0])
        if len(failed) < len(reports):
            return kept
        work, last = failed[-1]
        rewritten = self._transactions.rewritten_by(last.transaction)
        if rewritten and self._is_same_work(work, last.transaction, rewritten):
            return kept or [work]
        if not kept and not possible and not rewritten:
            cursor.undone[record] = work, last.transaction
            cursor.rolled_back.add(work.delivery.offset, work.delivery.offset + 1)
            return []
        if cursor.commits.latest is not None and cursor.commits.latest.offset > work.delivery.offset:
            self._add_inconclusive(cursor, "group-skip", work, last)
        elif not kept:
            cursor.ambiguity.maybe_aborted.add(work.delivery.offset, work.delivery.offset + 1)
        return kept or [work]

    def _is_same_work(self, work: Work, aborted: Transaction, rewritten: Sequence[Transaction]) -> bool:
        """Whether output that equals an aborted transaction's is its repetition. Other input can have equal output."""
        end, steps = max(transaction.end for transaction in rewritten), self._steps
        new_input = steps.polls[work.delivery.consumer.name], steps.first_reports[work.report.event.group]
        has_new_input = any(bisect_left(numbers, aborted.end) < bisect_left(numbers, end) for numbers in new_input)
        is_replaced = any(work.delivery.consumer.has_ended(transaction.began.time_us) for transaction in rewritten)
        committed = Counter(content for transaction in dict.fromkeys(rewritten) for content in transaction.output)
        return not (has_new_input or is_replaced) or is_carried_over(Counter(aborted.output), committed)

    def _add_inconclusive(self, cursor: RecordedCursor, anomaly: str, work: Work, rollback: Rollback) -> None:
        reason = (
            f"group {shown(cursor.group)} reported {cursor.key}@{work.delivery.offset}, but that work may belong to a "
            f"transaction that did not commit. {remedies.REPORT_AFTER_COMMIT}"
        )
        cursor.ambiguity.maybe_aborted.add(work.delivery.offset, work.delivery.offset + 1)
        is_pending = rollback.transaction.outcome == "unknown"
        inconclusive = InconclusiveReason(reason, is_pending, cursor.key.topic, tuple(cursor.clients), cursor.group)
        self._run.add_inconclusive(anomaly, inconclusive)


def _add_poll(cursor: RecordedCursor, polled: PolledOffset) -> None:
    time_us, end = polled.poll.time_us, polled.offset + 1
    cursor.deliver(polled.appender, polled.offset, end, time_us, polled.client, committed_only=polled.committed_only)
    cursor.position, cursor.positions[polled.log] = end, TimedOffset(end, time_us)
    cursor.clients[polled.client], cursor.is_active = None, True
    cursor.connection = cursor.connection or polled.poll.connection


def _in_order(reports: Sequence[Work]) -> list[Work]:
    """Pair a consumer's reports of one record with its polls in order. A queue may have held several at once."""
    by_consumer: defaultdict[Client, list[PolledOffset]] = defaultdict(list)
    for work in sorted(reports, key=lambda reported: reported.delivery.poll.number, reverse=True):
        by_consumer[work.delivery.consumer].append(work.delivery)
    return [work._replace(delivery=by_consumer[work.delivery.consumer].pop()) for work in reports]


def _assignments(cursor: ReadCursor, steps: Sequence[Step]) -> list[Step]:
    found = (step for step in steps if isinstance(step.event, GroupAssigned | ConsumerAssigned))
    return [step for step in found if step.event.group == cursor.group]


def _is_report_of(cursor: ReadCursor, step: Step) -> bool:
    """Whether a step reports a group's processing. The ledger has attributed those that name no group."""
    event = step.event
    if not isinstance(event, RecordProcessed):
        return False
    if event.group:
        return event.group == cursor.group
    return event.offset == cursor.ambiguity.unwritten_report or any(
        event.offset in offsets for offsets in cursor.processed.values()
    )
