"""Measure how long a service took to process new input again, and compare that with the limit `recovery`.

The starts and ends of the faults divide a run into periods. A recovery begins with its period, and ends when every
input partition and every destination has output for input that was sent since then. If the period ends first, there
are two cases:

    a fault was active     It may block any service on purpose, so the period does not count. It does count if the
                           schedule waited for the service until it stalled.
    no fault was active    The recovery is unfinished, and its length is a lower bound.

The first start of the service is no recovery. Neither is the time in which a fault keeps returning errors.

The service's own shutdown is not such a fault. The time from its last new output until its exit is added to the
recovery that follows, unless another fault may have held up the shutdown. The time for which the schedule then keeps
it down is left out.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise, takewhile

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.units import US_PER_SECOND
from fencepost.service.recording.activity import NEVER_US, InjectedFault
from fencepost.service.recording.recording import Recording
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import ServiceFinding, limit_text
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.diagnosis.recovery_causes import explain_slow_recovery
from fencepost.service.verdict.evidence.shutdowns import Shutdown, shutdowns


@dataclass(frozen=True, slots=True)
class Recovery:
    """`after` names the change that began it. For `idle_us` of its length, no input was waiting for the service."""

    after: str
    start_us: int
    end_us: int
    idle_us: int
    is_finished: bool
    is_abandoned: bool = False
    """Whether the test stopped waiting for it, and not just continued with the next fault."""
    shutdown: Shutdown | None = None
    """The part of an earlier shutdown that counts toward it."""

    @property
    def shutdown_us(self) -> int:
        return 0 if self.shutdown is None else self.shutdown.length_us

    @property
    def length_s(self) -> float:
        """The length as a result states it."""
        return _seconds(self.shutdown_us + self.end_us - self.start_us)

    @property
    def waited_s(self) -> float:
        """For how long input was waiting. The service may have been ready for the rest of the time."""
        return _seconds(self.shutdown_us + self.end_us - self.start_us - self.idle_us)


@dataclass(frozen=True, slots=True)
class RecoveryCheck:
    """`longest_s` is None if no recovery was measured, or the longest one did not end."""

    longest_s: float | None = None
    findings: Sequence[ServiceFinding] = ()
    why_unproven: str = ""


def check_recovery(recording: Recording, assessment: Assessment) -> RecoveryCheck:
    """Return the longest recovery of a run and, if there is a limit, whether all kept it."""
    recoveries = list(_recoveries(recording, assessment))
    longest_s = max((recovery.length_s for recovery in recoveries if recovery.is_finished), default=None)
    if assessment.verify.recovery is None:
        return RecoveryCheck(longest_s)
    limit_s = assessment.verify.recovery / US_PER_SECOND
    if too_slow := [recovery for recovery in recoveries if recovery.waited_s > limit_s]:
        worst = max(too_slow, key=lambda recovery: recovery.length_s)
        return RecoveryCheck(longest_s if worst.is_finished else None, [_finding(worst, assessment, limit_s)])
    if abandoned := next((recovery for recovery in recoveries if recovery.is_abandoned), None):
        reason = f"the service had not recovered {abandoned.length_s:.1f} s after {abandoned.after}"
        return RecoveryCheck(why_unproven=f"{reason}, when the test stopped waiting")
    if longest_s is not None and longest_s > limit_s:
        reason = f"the recovery took up to {longest_s:.1f} s, but input waited for at most {limit_text(limit_s)} of it"
        return RecoveryCheck(longest_s, why_unproven=f"{reason}; raise --rate to measure it more closely")
    if recording.removed_members:
        reason = "the recovery lacks the wait for a killed member's session; turn off remove-killed-members"
        return RecoveryCheck(longest_s, why_unproven=reason)
    return RecoveryCheck(longest_s)


def _finding(recovery: Recovery, assessment: Assessment, limit_s: float) -> ServiceFinding:
    length, limit = f"{recovery.length_s:.1f} s", limit_text(limit_s)
    since = f"{_seconds(recovery.end_us - recovery.start_us):.1f} s after {recovery.after}"
    if recovery.is_finished:
        summary = f"recovered in {length} (limit {limit})"
        evidence = f"The service processed new input again {since}."
    else:
        summary = f"not recovered after {length} (limit {limit})"
        evidence = f"The service was not processing new input {since}."
    if shutdown_s := _seconds(recovery.shutdown_us):
        evidence += f" Before that, it had processed none for {shutdown_s:.1f} s of its shutdown."
    cause = explain_slow_recovery(assessment.activity, recovery.start_us, recovery.end_us, limit_s, recovery.shutdown)
    return ServiceFinding("recovery", "fail", 1, summary, cause, evidence)


def _recoveries(recording: Recording, assessment: Assessment) -> Iterator[Recovery]:
    signals = {shutdown.start_us: shutdown for shutdown in shutdowns(assessment.activity)}
    faults, ending = [_through_shutdown(fault, signals) for fault in recording.faults], recording.ending
    changes = {fault.end_us: f"the end of the fault ({fault.label})" for fault in faults if fault.end_us is not None}
    changes |= {fault.start_us: f"the fault ({fault.label})" for fault in faults}
    first_output_us = min(assessment.output_times_us, default=NEVER_US)
    changes_us = sorted(time_us for time_us in changes if first_output_us <= time_us < recording.stopped_us)
    errors_us = [failure.time_us for failure in assessment.activity.select(RequestFailed) if failure.event.injected]
    shutdown: Shutdown | None = None
    was_blocked = False
    for change_us, next_us in pairwise([*changes_us, recording.stopped_us]):
        resumed_us = _resumed_us(assessment, change_us, next_us)
        is_finished = resumed_us < next_us
        is_last = next_us == recording.stopped_us
        has_stalled = change_us <= (ending.earlier_stall_us or NEVER_US) < next_us
        active = [fault for fault in faults if fault.start_us <= change_us < (fault.end_us or NEVER_US)]
        # After an error that it cannot retry, a correct service may wait for the restart that the schedule has.
        may_await_restart = assessment.verify.may_exit and not is_last
        may_be_blocked = (bool(active) or may_await_restart) and not has_stalled
        if is_finished or not may_be_blocked:
            end_us = min(resumed_us, ending.ended_us if is_last and not is_finished else next_us)
            start_us = max((time_us for time_us in errors_us if change_us < time_us < end_us), default=change_us)
            after = changes[change_us] if start_us == change_us else "the last injected error"
            idle_us = _idle_us(assessment, start_us, end_us)
            is_abandoned = not is_finished and (has_stalled or is_last) and idle_us < end_us - start_us
            if shutdown is not None:
                idle_us += _idle_us(assessment, shutdown.start_us, shutdown.end_us)
            yield Recovery(after, start_us, end_us, idle_us, is_finished, is_abandoned, shutdown)
            shutdown = None
        if change_us in signals:
            earlier = [fault for fault in active if fault.start_us < change_us]
            may_be_held_up = any(was_blocked or fault.affects_traffic for fault in earlier)
            whole = signals[change_us]._replace(end_us=min(signals[change_us].end_us, next_us))
            shutdown = _without_length(whole) if may_be_held_up else _unproductive_part(whole, assessment, next_us)
        was_blocked = not is_finished


def _through_shutdown(fault: InjectedFault, signals: Mapping[int, Shutdown]) -> InjectedFault:
    """A `restart` has no duration. Let it last until the exit, so that it is measured like a `stop`."""
    is_restart = fault.start_us in signals and fault.end_us == fault.start_us
    return fault._replace(end_us=signals[fault.start_us].end_us) if is_restart else fault


def _without_length(shutdown: Shutdown) -> Shutdown:
    """Return a shutdown that adds no time to a recovery. Its SIGKILL may still explain a later wait."""
    return shutdown._replace(start_us=shutdown.end_us)


def _unproductive_part(shutdown: Shutdown, assessment: Assessment, next_us: int) -> Shutdown:
    """Return the end of a shutdown, in which no instance processed new input. `next_us` is the next change."""
    return shutdown._replace(start_us=_working_until_us(assessment, shutdown.start_us, shutdown.end_us, next_us))


def _working_until_us(assessment: Assessment, start_us: int, end_us: int, deadline_us: int) -> int:
    """Return until when in a period all new input got its output by a deadline. A final flush is not new output."""
    if not assessment.verify.has_input:
        outputs_us = (time_us for time_us in assessment.output_times_us if start_us < time_us <= end_us)
        return max(outputs_us, default=start_us)
    fresh = [entry for entry in _awaited_inputs(assessment) if start_us < entry.sent_us < end_us]
    processed = list(takewhile(lambda entry: _completed_us(assessment, entry) <= deadline_us, fresh))
    if len(processed) == len(fresh):
        return end_us
    return processed[-1].sent_us if processed else start_us


def _resumed_us(assessment: Assessment, since_us: int, until_us: int) -> int:
    """Return when the last destination, and the last partition with input in a period, got new output."""
    first_outputs_us: dict[TopicPartition, int] = {}
    for entry in () if assessment.has_only_values else assessment.tracker.inputs:
        if since_us < entry.sent_us < until_us and entry.output_us and not assessment.tracker.dead_letters(entry):
            first_outputs_us[entry.source] = min(entry.output_us, first_outputs_us.get(entry.source, NEVER_US))
    return max([assessment.resumed_us(since_us) or NEVER_US, *first_outputs_us.values()])


def _idle_us(assessment: Assessment, start_us: int, end_us: int) -> int:
    """Return for how much of a period every input had its output. A service without input is never idle."""
    if not assessment.verify.has_input:
        return 0
    idle_us, busy_until_us = 0, start_us
    for entry in _awaited_inputs(assessment):
        if entry.sent_us < end_us:
            idle_us += max(0, entry.sent_us - busy_until_us)
            busy_until_us = max(busy_until_us, _completed_us(assessment, entry))
    return idle_us + max(0, end_us - busy_until_us)


def _awaited_inputs(assessment: Assessment) -> list[TrackedInput]:
    """Return the inputs that need output, in the order in which they were sent."""
    tracker = assessment.tracker
    awaited = (entry for entry in tracker.inputs if assessment.has_only_values or tracker.expected(entry.number))
    return sorted(awaited, key=lambda entry: entry.sent_us)


def _completed_us(assessment: Assessment, entry: TrackedInput) -> int:
    """Return when an input stopped waiting. If outputs have no IDs, the next one may be that input's."""
    if assessment.has_only_values:
        return next((time_us for time_us in assessment.output_times_us if time_us > entry.sent_us), NEVER_US)
    return max([entry.output_us or NEVER_US, *entry.arrivals_us.values()])


def _seconds(length_us: int) -> float:
    return round(length_us / US_PER_SECOND, 1)
