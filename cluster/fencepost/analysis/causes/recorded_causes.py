"""Explains what a recorded group skipped or repeated, by the calls of the members that received the record."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from itertools import pairwise

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.consumer_causes import ConsumerCauses
from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.clients.cursor import LedgerCommit, PositionChange, ReadCursor
from fencepost.analysis.clients.recorded.cursors import RecordedCursor, repeating_change
from fencepost.analysis.clients.recorded.polls import NumberedEvent, PolledOffset, Steps, Work
from fencepost.analysis.cluster.ranges import END_OF_LOG
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.histories import CommitEnded, OffsetsSent, SeekCalled


class RecordedCauses(ConsumerCauses):
    """The causes for the cursors that were built from histories."""

    @cached_property
    def _steps(self) -> Steps:
        """The clients' recorded calls and the brokers' errors, numbered in the order of the trace."""
        return Steps(self._evidence.trace, self._evidence.since_us)

    def explain(self, finding: Finding, cursor: RecordedCursor) -> PermittedAnomaly | None:
        """Explain a skip or a repeat by a group whose members' calls were recorded."""
        assert finding.appender is not None
        record = finding.appender, finding.offset
        if finding.anomaly == "group-repeat":
            # Find the two consecutive reports of processing, of which the second is the repeat.
            first, second = next(
                (first, second)
                for first, second in pairwise(cursor.work[record])
                if second.report.time_us == finding.time_us
            )
            return self._repeated(finding, cursor, first, second)

        changes = [
            change
            for change in _without_replaced_seeks(cursor)
            if not _is_seek_past_held_record(change, finding, cursor)
        ]
        cause = self._skipped(finding, cursor, changes)
        # The record was processed, but only in a transaction that was aborted, and a later commit passed it.
        if record in cursor.undone and cause is not None and cause.code == "committed-offset":
            work, transaction = cursor.undone[record]
            aborted = facts.BeganAborted(self._refer(transaction.began), transaction.producer.client_id)
            return contract.ABORTED_WORK.because(aborted, self._processed(cursor, work), *cause.proof)
        return cause

    def _repeated(self, finding: Finding, cursor: RecordedCursor, first: Work, second: Work) -> PermittedAnomaly | None:
        """Explain two reports of one record by the position change between the polls that they are for.

        `first` and `second` each pair a report that the record was processed with the poll that returned it. A report
        names only its host, so that pairing can be wrong if several consumers there polled the record.
        """
        change = repeating_change(first, second)
        if change is None:
            return contract.PROCESSED_TWICE.because(self._polled(cursor, first))
        # The work that followed the change may have been reported first.
        old, new = (first, second) if second.delivery.change is change else (second, first)
        polls = self._polled(cursor, old), self._polled(cursor, new)

        # The cause is unknown if the reports may be for other polls than these.
        may_both_be_by_successor = (
            old.delivery.consumer.has_ended(first.report.time_us) and new.delivery.poll.number < first.report.number
        )
        if may_both_be_by_successor or _other_causes(cursor, first, second) - {change.cause}:
            return contract.FETCHED_TWICE.because(*polls)
        if change.cause not in ("committed-offset", "no-offset"):
            return self._returned(finding, cursor, change)

        # The group resumed at its committed offset. Say why that offset did not cover the old work.
        commit_error = self._failed_commit(cursor, old, new.delivery)
        is_by_former_owner = old.delivery.consumer is not new.delivery.consumer and old.report.time_us > change.time_us
        if is_by_former_owner and (assigned := self.events.reassignment(cursor, cursor.clients, finding.time_us)):
            return replace(contract.FORMER_OWNER, code=change.cause).because(assigned, *polls, commit_error)
        if commit_error is not None:
            proof = self._processed(cursor, old), commit_error, self.events.positioned(cursor, change)
            return replace(contract.COMMIT_FAILED, code=change.cause).because(*proof)
        return self._returned(finding, cursor, change)

    def _failed_commit(self, cursor: RecordedCursor, work: Work, again: PolledOffset) -> facts.Fact | None:
        """Return the error of a member's first commit after it processed a record, or None if there was none.

        `work` pairs the first report of processing with its poll, and `again` is the poll that returned the record for
        the second time. An automatic commit is not a recorded call, so only the brokers show its error. A step's
        `number` is its position in the trace.
        """
        consumer, client = work.delivery.consumer, work.delivery.client
        # Once a consumer has received the record again, its commits are for the repeat.
        end_step = again.poll.number if again.consumer is consumer else END_OF_LOG  # no limit
        calls = (step for step in self._steps.by_instance[consumer.name] if isinstance(step.event, CommitEnded))
        if call := next((step for step in calls if work.report.number < step.number < end_step), None):
            return facts.CommitFailed(self._refer(call), client, call.event.error) if call.event.error else None

        # It called no commit, so look for a broker's error before the group's next successful one.
        commits_us = (commit.time_us for commit in cursor.commits.since_mark if commit.time_us > work.report.time_us)
        period = range(work.report.time_us, next(commits_us, self._evidence.time_us))
        for step in self._steps.errors["OffsetCommit"]:
            is_own = consumer.may_own(step.connection) and not consumer.has_ended(step.time_us)
            if is_own and step.event.group == cursor.group and step.time_us in period and step.number < end_step:
                return facts.ErrorSent(self._refer(step), client, step.event.api, step.event.error)
        return None

    def _sought(self, finding: Finding, cursor: ReadCursor, change: PositionChange) -> PermittedAnomaly:
        """Explain a jump of a consumer's position that the consumer made by itself.

        Either the application called seek, or an OffsetFetch request failed and the library reset the position as if
        the group had no committed offset. For any other such jump, the cause is unknown.
        """
        positioned = self.events.positioned(cursor, change)
        if change.cause == "seek":
            when = self._losses.at(change.cause_us, SeekCalled, **cursor.key._asdict())
            return contract.SEEK.because(facts.Sought(when, change.client, cursor.key, change.offset))
        if change.cause == "lookup-failed":
            step = next(
                error_step for error_step in self._steps.errors["OffsetFetch"] if error_step.time_us == change.cause_us
            )
            error = facts.ErrorSent(self._refer(step), change.client, step.event.api, step.event.error)
            return replace(self._reset(cursor, change), code="no-offset").because(error, positioned)
        return contract.UNEXPLAINED_MOVE.because(positioned)

    def _has_policy(self, cursor: ReadCursor) -> bool:
        """A history shows every seek, so a reset that is not one must follow from auto.offset.reset."""
        return True

    def _committed_ahead(
        self, finding: Finding, cursor: ReadCursor, event: PositionChange | LedgerCommit, commit: facts.Committed | None
    ) -> PermittedAnomaly:
        """Explain a skipped record that the group's own commit has passed.

        `event` is that commit, or the position change with which a consumer resumed at it. The commit is the cause if a
        member had polled the record, or if the application chose the offset to commit. If no member polled the record
        and one sought past it, the seek is the cause.
        """
        assert isinstance(cursor, RecordedCursor)
        if finding.offset in cursor.polls:
            return contract.UNPROCESSED_COMMIT.because(commit)
        # On real brokers, a seek may be traced after the commit that followed it.
        seeks = (change for change in cursor.changes if change.cause == "seek" and change.time_us >= event.time_us)
        if seek := next((change for change in seeks if 0 <= change.previous <= finding.offset < change.offset), None):
            return self._sought(finding, cursor, seek)
        if self._was_committed_explicitly(cursor.key, event.offset):
            return contract.UNPROCESSED_COMMIT.because(commit)
        # The library committed the consumer's position, so the position must have jumped over the record unseen.
        return contract.UNEXPLAINED_MOVE.because(commit)

    def _was_committed_explicitly(self, partition: TopicPartition, offset: int) -> bool:
        """Whether an application asked to commit a certain offset, rather than its consumer's position."""
        calls = (step.event for steps in self._steps.by_instance.values() for step in steps)
        commits = (call for call in calls if isinstance(call, CommitEnded | OffsetsSent))
        return any((str(partition), offset) in zip(call.partitions, call.offsets, strict=True) for call in commits)

    def _refer(self, step: NumberedEvent) -> facts.Reference:
        return self._losses.at(step.time_us, type(step.event), node=step.node)

    def _polled(self, cursor: ReadCursor, work: Work) -> facts.Polled:
        return facts.Polled(self._refer(work.delivery.poll), work.delivery.client, cursor.key, work.delivery.offset)

    def _processed(self, cursor: ReadCursor, work: Work) -> facts.Processed:
        report, offset = work.report, work.delivery.offset
        when = self._losses.at(report.time_us, type(report.event), offset=offset, **cursor.key._asdict())
        return facts.Processed(when, cursor.key, offset)


def _is_seek_past_held_record(change: PositionChange, finding: Finding, cursor: RecordedCursor) -> bool:
    """Whether a change is a seek past a skipped record that the application had polled, and could still process.

    Such a seek is not the cause of the skip. For example, after a poll has returned offsets 0 to 9, a seek to 10 does
    not keep the application from processing offset 5. The exception is an `abandoned` offset: the consumers that polled
    it have ended, so their successor's seek past it does skip it.
    """
    if change.cause != "seek" or change.offset <= finding.offset:
        return False
    polls = cursor.polls.get(finding.offset, ())
    holders = (polled.consumer for polled in polls if polled.appender is finding.appender)
    return any(finding.offset not in cursor.abandoned or not holder.has_ended(change.time_us) for holder in holders)


def _other_causes(cursor: RecordedCursor, first: Work, second: Work) -> set[str]:
    """Return the causes that a repeat would have if one of its two reports were paired with another poll.

    `first` and `second` each pair a report that the record was processed with the poll that is assumed to have returned
    it. This tries each other possible poll for one report at a time, and collects the causes of the position changes
    that would then have led to the repeat.
    """
    pairs = [
        *((other, second) for other in _other_polls(cursor, first) if other.delivery is not second.delivery),
        *((first, other) for other in _other_polls(cursor, second) if other.delivery is not first.delivery),
    ]
    return {change.cause for pair in pairs if (change := repeating_change(*pair))}


def _other_polls(cursor: RecordedCursor, work: Work) -> Iterator[Work]:
    """Yield the report of `work`, paired in turn with each other poll of its record that it may be for.

    A report of processing names its host, but not its consumer or poll. So any poll before the report fits if its
    consumer was still running on that host, and had yet to report the record. A `number` is a position in the trace.
    Polls are of the same record only if they have the same offset and `appender` (the leader that wrote it), because an
    offset is used again after a truncation.
    """
    own, report = work.delivery, work.report
    reported_later = {
        later.delivery for later in cursor.work[own.appender, own.offset] if later.report.number > report.number
    }
    for polled in cursor.polls[own.offset]:
        was_unreported = not polled.is_reported or (polled in reported_later and polled.consumer is not own.consumer)
        was_running_on_host = polled.consumer.host == own.consumer.host and not polled.consumer.has_ended(
            report.time_us
        )
        if (
            polled.appender is own.appender
            and polled.poll.number < report.number
            and was_unreported
            and was_running_on_host
        ):
            yield work._replace(delivery=polled)


def _without_replaced_seeks(cursor: ReadCursor) -> list[PositionChange]:
    """Return the position changes without each seek that the next one replaced before any poll or commit."""
    followed_by_poll = {delivery.change for delivery in cursor.deliveries}
    commits = cursor.commits.since_mark

    def is_replaced(change: PositionChange, following: PositionChange) -> bool:
        are_seeks_of_one_client = change.cause == following.cause == "seek" and change.client == following.client
        if not are_seeks_of_one_client or change in followed_by_poll:
            return False
        next_commit = bisect_left(commits, change.time_us, key=lambda commit: commit.time_us)
        return next_commit == len(commits) or commits[next_commit].time_us > following.time_us

    kept = [change for change, following in pairwise(cursor.changes) if not is_replaced(change, following)]
    return kept + cursor.changes[-1:]
