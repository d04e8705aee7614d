"""Explain what a share group left unfinished, or processed twice, by what happened to its locks and start offset.

For example, a member acquires offset 4 with a lock of 1 s, and works on it for 2 s. Another member acquires it after
1.1 s, and both report it. Nothing released the first lock, so its expiry is the cause.

A report of processing names no delivery. So the cause is unknown if it fits several whose locks ended differently.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise

from msgspec import Struct, field

from fencepost.analysis.causes import contract, facts
from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.causes.loss_causes import LossCauses
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.trace.clients import RecordProcessed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import (
    SharePartitionLoaded,
    ShareRecordProcessed,
    ShareRecordsAcknowledged,
    ShareRecordsAcquired,
    ShareSessionClosed,
    ShareStartOffsetStored,
    ShareStateReset,
)

_SHARE_STATE = "__share_group_state"
_PARTITION_EVENTS = SharePartitionLoaded, ShareStartOffsetStored, ShareStateReset, ShareSessionClosed
_RECORD_EVENTS = ShareRecordsAcquired, ShareRecordsAcknowledged, RecordProcessed, ShareRecordProcessed


class _Events(Struct):
    """The events of one group in one partition, in order: those about the whole partition, and those by offset."""

    partition: list[Traced] = field(default_factory=list)
    records: defaultdict[int, list[Traced]] = field(default_factory=lambda: defaultdict(list))


class ShareCauses:
    """`explainers` has a method for each anomaly of a share group. Each explains the first record of a finding."""

    def __init__(self, evidence: Evidence, losses: LossCauses) -> None:
        self._evidence = evidence
        self._losses = losses
        self.explainers: dict[str, Callable[[Finding], PermittedAnomaly | None]] = {
            "share-archived": self._archived,
            "share-removed": self._removed,
            "share-unprocessed": self._unprocessed,
            "share-skip": self._start_offset_passed,
            "share-repeat": self._repeated,
        }

    def read_uncommitted(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain an aborted record by a delivery without share.isolation.level=read_committed.

        An old trace does not have the isolation level, which leaves the cause unproven.
        """
        for delivery in self._acquisitions(finding):
            if (isolation := delivery.event.isolation) != "read_committed":
                cause = contract.SHARE_READ_UNCOMMITTED
                return (cause if isolation else cause.unproven()).because(self._delivered(finding, delivery))
        return None

    # --- records that were not processed -----------------------------------------------------------

    def _archived(self, finding: Finding) -> PermittedAnomaly:
        """Explain a record that no member accepted, by the delivery that reached the limit."""
        acquisitions = self._acquisitions(finding)
        at_limit = [lock for lock in acquisitions if lock.event.delivery_count >= lock.event.delivery_limit]
        if not at_limit:
            return contract.UNPROCESSED
        return contract.DELIVERY_LIMIT.because(self._delivered(finding, at_limit[-1]))

    def _removed(self, finding: Finding) -> PermittedAnomaly:
        """Explain an unfinished record by its deletion."""
        cause = finding.batch and self._losses.deleted(finding.batch, finding.offset, self._evidence.time_us)
        return cause or contract.UNPROCESSED

    def _unprocessed(self, finding: Finding) -> PermittedAnomaly:
        """Explain a record that was never processed, by the acknowledgement that accepted it anyway."""
        accepted = self._acknowledgements(finding, "accept")
        if not accepted:
            return contract.UNPROCESSED
        return contract.ACCEPTED_UNPROCESSED.because(self._acknowledged(finding, accepted[0], "accepted"))

    def _start_offset_passed(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain why the start offset is beyond a record that no member finished.

        `UNPROCESSED` permits the skip with an unknown cause. None means that nothing permits it, and so it is a bug.
        """
        events = self._partition_events(finding)
        starts = [
            traced for traced in events if isinstance(traced.event, SharePartitionLoaded | ShareStartOffsetStored)
        ]
        # Find the start offset that passed the record for good: the one after the last that was not beyond it.
        not_beyond = [index for index, start in enumerate(starts) if _start_offset(start) <= finding.offset]
        passing_index = not_beyond[-1] + 1 if not_beyond else 0
        if passing_index == len(starts):
            return contract.UNPROCESSED
        earlier_starts, passing = starts[:passing_index], starts[passing_index]
        since_us = earlier_starts[-1].time_us if earlier_starts else 0

        moved = facts.StartOffsetMoved(self._refer(finding, passing), finding.partition, _start_offset(passing))
        if reused := self._reused_offset(finding, passing):
            return reused.because(moved)
        if isinstance(passing.event, SharePartitionLoaded):
            if reset := self._operator_reset(finding, since_us, passing.time_us):
                return reset.because(moved)
            if passing.event.is_reset:  # the coordinator had no start offset: it never had one, or has lost it
                loss = self._state_lost(since_us) if self._was_start_offset_stored(earlier_starts) else None
                return contract.NO_START_OFFSET.because(*(loss.proof if loss else ()), moved)
        return contract.UNPROCESSED.because(moved) if self._may_have_untraced_reason(finding) else None

    def _reused_offset(self, finding: Finding, passing: Traced) -> PermittedAnomaly | None:
        """Explain a skipped record that was appended at the offset of an earlier record, which the log had lost.

        The group took that offset as done. This is considered if its start offset was beyond the record even before the
        append, or if the group had received a record at that offset by then. `passing` is the event that set the start
        offset beyond the record.
        """
        if finding.batch is None:
            return None
        appended_us = finding.batch.appended_us
        events_at_offset = self._events_of(finding).records.get(finding.offset, [])
        had_earlier_record = bool(events_at_offset) and events_at_offset[0].time_us < appended_us
        was_passed_before_append = passing.time_us < appended_us
        if not was_passed_before_append and not had_earlier_record:
            return None
        cause = self._losses.rewritten(finding.partition, finding.offset, appended_us)
        return cause and replace(cause, code="truncation")

    def _may_have_untraced_reason(self, finding: Finding) -> bool:
        """Whether the trace may not show why a leader moved past a record, so that the skip need not be a bug.

        That is so while the cluster is still running. It is also so if the leader has changed or the topic was deleted,
        either for the record's partition or for a partition of the topic in which share coordinators store their state.
        """
        logs = self._evidence.ledger.timeline.logs
        concerned = (log for key in logs if key == finding.partition or key.topic == _SHARE_STATE for log in logs[key])
        return self._evidence.is_running or any(len(log.leaders) > 1 or log.removal for log in concerned)

    @staticmethod
    def _was_start_offset_stored(starts: list[Traced]) -> bool:
        """Whether a share coordinator stored any of these start offsets, as opposed to a leader only loading them."""
        return any(isinstance(traced.event, ShareStartOffsetStored) for traced in starts)

    # --- records that were processed again ---------------------------------------------------------

    def _repeated(self, finding: Finding) -> PermittedAnomaly:
        """Explain why a share group processed a record twice, by what ended the lock of the earlier delivery.

        A completion is the application's report that it processed the record or, if there are no reports, a member's
        acceptance. It does not say which delivery it is for. So this tries every pair of deliveries that the first two
        completions may be for. The cause is unknown unless all pairs give the same one.
        """
        completions = self._reports(finding) or self._acknowledgements(finding, "accept")
        deliveries = [traced for traced in self._acquisitions(finding) if traced.time_us <= finding.time_us]
        observed = [self._delivered(finding, delivery) for delivery in deliveries[-2:]]
        if len(deliveries) < 2 or len(completions) < 2:
            return contract.PROCESSED_TWICE.because(*observed)
        periods = self._work_periods(finding, deliveries)
        # The deliveries that each of the first two completions can be for, by their index.
        for_first, for_second = (
            [index for index, period in enumerate(periods) if report.time_us in period] for report in completions[:2]
        )
        causes = []
        earlier_of_each_pair = {min(first, second) for first in for_first for second in for_second if first != second}
        for index in sorted(earlier_of_each_pair):
            earlier, again = deliveries[index : index + 2]
            cause = self._lock_ended(finding, earlier, again)
            causes.append(cause and cause.because(self._delivered(finding, again)))
        is_certain = len({cause and cause.code for cause in causes}) == 1
        return (causes[-1] if is_certain else None) or contract.FETCHED_TWICE.because(*observed)

    def _work_periods(self, finding: Finding, deliveries: Sequence[Traced]) -> list[range]:
        """Return, for each delivery of a repeated record, the period in which its member may have worked on it.

        A period begins with the delivery. If the member released the record, it ends with that release. If the member
        accepted the record, it ends at the next delivery, because some applications accept a record before they process
        it. Otherwise it lasts until the time of the finding, because a member may keep working after it has lost its
        lock.
        """
        periods = []
        for traced, again in pairwise(deliveries):
            ends_us = [release.time_us for release in self._acknowledgements_of(finding, traced, again, "release")]
            if self._acknowledgements_of(finding, traced, again, "accept"):
                ends_us.append(again.time_us)
            periods.append(range(traced.time_us, min(ends_us, default=finding.time_us) + 1))
        return [*periods, range(deliveries[-1].time_us, finding.time_us + 1)]

    def _acknowledgements_of(self, finding: Finding, delivery: Traced, again: Traced, *kinds: str) -> list[Traced]:
        """Return the acknowledgements that the holder of one `delivery` made before the record was delivered `again`.

        Both the member and the broker must match, because a former leader may still accept another member's.
        """
        events, holder = list(self._record_events(finding)), (delivery.node, _member(delivery))
        between = events[events.index(delivery) : events.index(again)]  # one request's events have the same time
        return [
            traced
            for traced in self._acknowledgements(finding, *kinds)
            if traced in between and (traced.node, _member(traced)) == holder
        ]

    def _lock_ended(
        self, finding: Finding, delivery: Traced[ShareRecordsAcquired], again: Traced
    ) -> PermittedAnomaly | None:
        """Return what made a record available between one `delivery` and the next.

        The first of these ends a lock: its member's decision, its expiry, the end of the session, or a new leader.
        """
        lock = delivery.event
        renewals = self._acknowledgements_of(finding, delivery, again, "renew")
        expiry_us = max(grant.time_us for grant in (delivery, *renewals)) + lock.lock_ms * 1000
        decisions = self._acknowledgements_of(finding, delivery, again, "accept", "release")
        between = [
            traced for traced in self._partition_events(finding) if delivery.time_us < traced.time_us <= again.time_us
        ]
        loads = [traced for traced in between if isinstance(traced.event, SharePartitionLoaded)]
        closes = [traced for traced in between if traced.node == delivery.node and _closes_session(traced, lock.member)]
        end = min((*decisions, *loads, *closes), key=lambda traced: traced.time_us, default=None)
        if end in decisions and end in self._acknowledgements(finding, "accept"):
            return self._acceptance_undone(finding, end, loads)

        has_expired_first = expiry_us - 1000 <= (end or again).time_us  # the broker's timer is in whole milliseconds
        if has_expired_first:
            locked = facts.Locked(self._refer(finding, delivery), finding.partition, finding.offset, lock.lock_ms)
            return contract.LOCK_EXPIRED.because(locked)
        if end is None:
            return None
        if end in decisions:
            return contract.RELEASED.because(self._acknowledged(finding, end, "released"))
        if end in closes:
            return contract.SESSION_CLOSED.because(facts.SessionClosed(self._refer(finding, end)))
        reset = self._operator_reset(finding, delivery.time_us, end.time_us)
        return reset or contract.LOCKS_LOST.because(self._loaded(finding, end))

    def _acceptance_undone(self, finding: Finding, accepted: Traced, loads: list[Traced]) -> PermittedAnomaly | None:
        """Explain the delivery of a record that a member had accepted. Only a load of older state can cause that.

        `loads` are the events in which a leader loaded the group's state between the two deliveries. That state lacks
        the acceptance if an operator reset it, if the acceptance was never stored, or if the share coordinator lost it.
        """
        if not loads:
            return None
        load = loads[-1]
        if reset := self._operator_reset(finding, accepted.time_us, load.time_us):
            return reset
        acceptance = self._acknowledged(finding, accepted, "accepted")
        confirmations = self._acknowledgements(finding, "accept", is_confirmed=True)
        was_stored = any(accepted.time_us <= confirmation.time_us <= load.time_us for confirmation in confirmations)
        if not was_stored:
            return contract.ACKNOWLEDGEMENT_FAILED.because(acceptance, self._loaded(finding, load))
        loss = self._state_lost(accepted.time_us)
        return loss and contract.SHARE_STATE_LOST.because(acceptance, *loss.proof)

    def _operator_reset(self, finding: Finding, since_us: int, until_us: int) -> PermittedAnomaly | None:
        """Return an operator's last reset of the group's state in a period, as a cause."""
        for traced in reversed(self._partition_events(finding)):
            if isinstance(traced.event, ShareStateReset) and since_us <= traced.time_us <= until_us:
                return contract.OPERATOR_RESET.because(
                    facts.ShareReset(self._refer(finding, traced), finding.partition)
                )
        return None

    def _state_lost(self, since_us: int) -> PermittedAnomaly | None:
        """Explain why a share coordinator lost committed state since a time, if one did."""
        logs = self._evidence.ledger.timeline.logs
        return self._losses.state_lost({key for key in logs if key.topic == _SHARE_STATE}, since_us)

    # --- events and facts --------------------------------------------------------------------------

    @cached_property
    def _events(self) -> Mapping[tuple[str, str, int], _Events]:
        """The events of share groups, by group, topic and partition."""
        by_partition: defaultdict[tuple[str, str, int], _Events] = defaultdict(_Events)
        for traced in select(self._evidence.trace, *_PARTITION_EVENTS, *_RECORD_EVENTS):
            event = traced.event
            assert isinstance(event, (*_PARTITION_EVENTS, *_RECORD_EVENTS))
            events = by_partition[event.group, event.topic, event.partition]
            if isinstance(event, ShareRecordsAcquired | ShareRecordsAcknowledged):
                for offset in range(event.first_offset, event.last_offset + 1):
                    events.records[offset].append(traced)
            elif isinstance(event, RecordProcessed | ShareRecordProcessed):
                events.records[event.offset].append(traced)
            else:
                events.partition.append(traced)
        return by_partition

    def _events_of(self, finding: Finding) -> _Events:
        return self._events[finding.consumer_group, *finding.partition]

    def _partition_events(self, finding: Finding) -> list[Traced]:
        return self._events_of(finding).partition

    def _record_events(self, finding: Finding) -> Iterator[Traced]:
        """Yield the events of a finding's record, without those of an earlier record at its offset."""
        since_us = 0 if finding.batch is None else finding.batch.appended_us
        return (
            traced for traced in self._events_of(finding).records.get(finding.offset, ()) if traced.time_us >= since_us
        )

    def _acquisitions(self, finding: Finding) -> list[Traced[ShareRecordsAcquired]]:
        """Return each event in which a leader locked a finding's record for a member, in order."""
        return list(select(self._record_events(finding), ShareRecordsAcquired))

    def _acknowledgements(self, finding: Finding, *kinds: str, is_confirmed: bool = False) -> list[Traced]:
        """Return a record's acknowledgements of some kinds: as the leader received them, or as it confirmed them."""
        return [
            traced
            for traced in self._record_events(finding)
            if isinstance(traced.event, ShareRecordsAcknowledged)
            and traced.event.acknowledgement in kinds
            and traced.event.is_confirmed == is_confirmed
        ]

    def _reports(self, finding: Finding) -> list[Traced]:
        """Return the reports that a record was processed, in order. One that names no group is the only group's."""
        own = self._record_events(finding), self._record_events(replace(finding, consumer_group=""))
        reports = (traced for events in own for traced in events if _is_report(traced))
        return sorted(reports, key=lambda traced: traced.time_us)

    def _refer(self, finding: Finding, traced: Traced) -> facts.Reference:
        """Return a reference to a trace event of a finding's group and partition."""
        fields = {"group": finding.consumer_group, **finding.partition._asdict()}
        return self._losses.at(traced.time_us, type(traced.event), node=traced.node, **fields)

    def _delivered(self, finding: Finding, delivery: Traced[ShareRecordsAcquired]) -> facts.Delivered:
        place, lock = (finding.partition, finding.offset), delivery.event
        return facts.Delivered(self._refer(finding, delivery), *place, lock.delivery_count, lock.delivery_limit)

    def _acknowledged(self, finding: Finding, traced: Traced, verb: str) -> facts.Acknowledged:
        return facts.Acknowledged(self._refer(finding, traced), finding.partition, finding.offset, verb)

    def _loaded(self, finding: Finding, traced: Traced) -> facts.ShareStateLoaded:
        return facts.ShareStateLoaded(self._refer(finding, traced), finding.partition)


def _start_offset(traced: Traced) -> int:
    assert isinstance(traced.event, SharePartitionLoaded | ShareStartOffsetStored)
    return traced.event.start_offset


def _member(traced: Traced) -> str:
    assert isinstance(traced.event, ShareRecordsAcquired | ShareRecordsAcknowledged)
    return traced.event.member


def _closes_session(traced: Traced, member: str) -> bool:
    return isinstance(traced.event, ShareSessionClosed) and traced.event.member == member


def _is_report(traced: Traced) -> bool:
    """Whether an event says that a record was processed. A workload's counts only if it accepted the record."""
    event = traced.event
    return isinstance(event, RecordProcessed) or (
        isinstance(event, ShareRecordProcessed) and event.acknowledgement == "accept"
    )
