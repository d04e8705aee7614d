"""Finds the call that made a run fail, and explains the steps from that call to the harm."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Literal

from msgspec import Struct

from fencepost.analysis.wording import count, listed
from fencepost.course.assignments.contracts import (
    ELECT,
    HIGH_WATERMARK,
    JOIN,
    TRUNCATE,
    Call,
    Risk,
    electable,
    moves_backwards,
    risks,
    shared_end,
)
from fencepost.course.assignments.recording import Loss, RunRecorder, offsets

_FAULT_STEPS_MAX = 2
_STUCK = {
    HIGH_WATERMARK: "The ISR is large enough and has every record, so there is nothing left to wait for.",
    JOIN: "If the follower has the leader's whole log and the ISR is too small to commit, these numbers never change.",
    TRUNCATE: "The follower deletes nothing, so the leader's next response is the same.",
    ELECT: "The controller does not call your function again until another broker fails or returns.",
}


class ExplanationLine(Struct, frozen=True):
    """One line of an explanation. `label` marks it on the timeline."""

    time_us: int
    kind: Literal["call", "fault", "harm"]
    label: str
    text: str


class Diagnosis(Struct, frozen=True):
    """Why an answer failed. `call` is the decisive call, and `records` has the lost offsets and epochs."""

    kind: Literal["error", "loss", "stall", "backwards", "risk"]
    summary: str
    headline: str
    context: str
    line: int
    call: Call | None = None
    steps: tuple[ExplanationLine, ...] = ()
    records: tuple[tuple[int, int], ...] = ()
    messages: dict[str, Any] | None = None
    """The messages that led to the call, for the web UI. `message_lines` has them for a terminal."""
    message_lines: tuple[str, ...] = ()

    def is_like(self, other: Diagnosis) -> bool:
        """Whether the same line of the student's code does the same kind of harm."""
        return (self.kind, self.line) == (other.kind, other.line)


def call_step(call: Call, text: str) -> ExplanationLine:
    """Return the line that describes the decisive call."""
    return ExplanationLine(call.time_us, "call", "this call", text)


def code_error(message: str, line: int) -> Diagnosis:
    """Describe a problem that no recorded call shows, such as a syntax error."""
    place = f" in line {line}" if line else ""
    return Diagnosis("error", f"error{place}", f"Your code has an error{place}.", message, line)


def failed_call(call: Call, message: str) -> Diagnosis:
    """Explain an exception or an invalid result."""
    problem = code_error(message, call.line)
    steps = (
        call_step(call, f"{call.node} calls {call.rule} with the arguments shown."),
        ExplanationLine(call.time_us, "harm", "error", message),
    )
    context = "This is the call that fails."
    return Diagnosis("error", problem.summary, problem.headline, context, call.line, call, steps)


def lost_records(recording: RunRecorder, loss: Loss) -> Diagnosis | None:
    """Explain a loss by the unsafe call that let the new leader lack its first record, if there is one."""
    offset, commit = loss.records[0][0], recording.commits[loss.records[0]]
    unsafe = [
        (call, risk)
        for call in recording.calls
        if call.has_returned and call.time_us <= loss.time_us
        for risk in risks(call)
    ]
    causes = [
        (call, risk)
        for call, risk in unsafe
        if risk.replica == loss.leader
        and (call is commit.call if call.rule == HIGH_WATERMARK else call.rule == ELECT or risk.start <= offset)
    ]
    if not unsafe:
        return None
    call, risk = (causes or unsafe)[-1]
    number = len(loss.records)
    is_acknowledged = all(recording.commits[record].is_acknowledged for record in loss.records)
    lost = count(number, "acknowledged record" if is_acknowledged else "committed record")
    headline = {
        HIGH_WATERMARK: f"Your rule commits {count(number, 'record')} that the next leader lacks.",
        JOIN: f"Your rule admits a follower that lacks {count(number, 'committed record')}.",
        TRUNCATE: f"Your rule deletes {count(number, 'committed record')} from the next leader.",
        ELECT: f"Your rule elects a leader that lacks {count(number, 'committed record')}.",
    }[call.rule]
    missing = offsets(offset, loss.records[-1][0] + 1)
    harm = f"{loss.leader} becomes leader without {missing}: {lost} {'is' if number == 1 else 'are'} lost."
    faults = [
        fault
        for fault in recording.faults.values()
        if fault.stops_node and call.time_us <= fault.start_us <= loss.time_us
    ]
    steps = [call_step(call, _unsafe_effect(call, risk))]
    steps += [
        ExplanationLine(fault.start_us, "fault", f"{listed(fault.nodes)} {fault.label}", f"{fault.text}.")
        for fault in faults[-_FAULT_STEPS_MAX:]
    ]
    if faults:
        last = steps.pop()
        consequence = (
            f"{last.text} The controller may elect {loss.leader}, and trusts it to have every committed record."
        )
        steps.append(ExplanationLine(last.time_us, last.kind, last.label, consequence))
    steps.append(ExplanationLine(loss.time_us, "harm", f"{loss.leader} elected", harm))
    context = f"Paused at the call that causes the loss. {_context(call, risk)}"
    return Diagnosis("loss", f"{lost} lost", headline, context, call.line, call, tuple(steps), loss.records)


def first_risk(calls: Iterable[Call]) -> Diagnosis | None:
    """Explain the first call that was unsafe, although nothing was lost."""
    for call in calls:
        for risk in risks(call):
            failure = "" if call.rule == ELECT else f"If the leader failed now and {risk.replica} were elected, "
            harm = (
                f"{failure}committed records could be lost."
                if failure
                else "Any committed record that it lacks is lost."
            )
            steps = (
                call_step(call, _unsafe_effect(call, risk)),
                ExplanationLine(call.time_us, "harm", "at risk", harm),
            )
            context = f"No test lost a record, but only by luck. {_context(call, risk)}"
            headline = "Your rule puts committed records at risk."
            return Diagnosis("risk", "an unsafe result", headline, context, call.line, call, steps)
    return None


def first_decrease(calls: Iterable[Call]) -> Diagnosis | None:
    """Explain the first call that lowers the high watermark. The broker ignores such a result."""
    for call in calls:
        if moves_backwards(call):
            current = call.arguments["current"]
            hidden = offsets(call.result, current)
            steps = (
                call_step(call, f"Your rule returns {call.result}, but {current} was committed."),
                ExplanationLine(
                    call.time_us, "harm", "hidden", f"Consumers that have read {hidden} would see the log shrink."
                ),
            )
            headline = f"Your rule moves the high watermark back from {current} to {call.result}."
            context = "What the leader knows of its followers can lag behind what is committed."
            return Diagnosis("backwards", "moved backwards", headline, context, call.line, call, steps)
    return None


def stall(recording: RunRecorder) -> Diagnosis | None:
    """Explain why the cluster makes no progress. None if no call explains it."""
    leader = recording.metadata.leader
    is_stuck: dict[str, Callable[[Call], object]] = {
        ELECT: lambda call: not leader and call.result is None and electable(call),
        TRUNCATE: lambda call: _is_diverged(recording, call.node) and call.result > shared_end(call),
        JOIN: lambda call: call.node == leader and not call.result and _is_complete_outsider(recording, call.follower),
        HIGH_WATERMARK: lambda call: call.node == leader and _commits_up_to(call) < call.arguments["log_ends"][leader],
    }
    for rule, predicate in is_stuck.items():
        for call in _latest(call for call in recording.calls if call.rule == rule):
            if predicate(call):
                return _stalled(recording, call)
    return None


def _stalled(recording: RunRecorder, latest: Call) -> Diagnosis:
    """Return a diagnosis that starts at the first of the identical calls that end with `latest`."""
    call = latest
    for earlier in reversed([call for call in recording.calls if _subject(call) == _subject(latest)]):
        if (earlier.arguments, earlier.result) != (latest.arguments, latest.result):
            break
        call = earlier
    context = f"Paused at the call that blocks progress. {recording.missed_goal}"
    return _no_progress(call, recording.time_us, context)


def blocked(call: Call) -> Diagnosis:
    """Explain a direct call whose result would block a partition permanently."""
    return _no_progress(call, call.time_us, f"No schedule reached this state, but a cluster can. {_STUCK[call.rule]}")


def _no_progress(call: Call, time_us: int, context: str) -> Diagnosis:
    given, result = call.arguments, call.result
    if call.rule == ELECT:
        summary, headline = "no leader", "Your rule leaves the partition without a leader."
        effect = f"Your rule returns None, although it could safely elect {electable(call)[0]}."
        harm = "The partition stays offline, so no client can write or read."
    elif call.rule == TRUNCATE:
        summary, headline = f"{call.node} never catches up", "Your rule keeps records that the leader does not have."
        effect = f"Your rule returns {result}, so the end of {call.node}'s log still differs from the leader's."
        harm = f"The leader rejects every fetch, so {call.node} never catches up."
    elif call.rule == JOIN:
        summary, headline = f"{call.follower} never rejoins", "Your rule keeps a complete replica out of the ISR."
        effect = f"Your rule returns False, although {call.follower} has every committed record."
        harm = f"{call.follower} stays outside the ISR, so it cannot take over if the leader fails."
    else:
        waiting = offsets(_commits_up_to(call), given["log_ends"][call.node])
        summary, headline = "writes are never acknowledged", "Your rule stops committing records."
        effect = f"Your rule returns {result}, so {call.node} does not commit {waiting}."
        harm = "The producer keeps waiting, and consumers see nothing new."
    steps = (call_step(call, effect), ExplanationLine(time_us, "harm", "no progress", harm))
    return Diagnosis("stall", summary, headline, context, call.line, call, steps)


def _commits_up_to(call: Call) -> int:
    return int(max(call.result, call.arguments["current"]))


def _subject(call: Call) -> tuple[str, str, str]:
    return call.rule, call.node, call.follower


def _latest(calls: Iterable[Call]) -> Iterable[Call]:
    return {_subject(call): call for call in calls}.values()


def _is_diverged(recording: RunRecorder, node: str) -> bool:
    leader, log = recording.metadata.leader, recording.logs[node]
    return bool(leader) and recording.logs[leader][: len(log)] != log


def _is_complete_outsider(recording: RunRecorder, node: str) -> bool:
    has_failed = any(
        fault.stops_node and fault.end_us is None and node in fault.nodes for fault in recording.faults.values()
    )
    has_all = all(recording.logs[node][offset : offset + 1] == [epoch] for offset, epoch in recording.commits)
    return has_all and not has_failed and node not in recording.metadata.isr


def _unsafe_effect(call: Call, risk: Risk) -> str:
    records, returns = offsets(risk.start, risk.end), f"Your rule returns {call.result}, so"
    if call.rule == HIGH_WATERMARK:
        is_known = call.arguments["log_ends"][risk.replica] is not None
        lacks = "does not have" if is_known else "has not confirmed"
        return f"{returns} {call.node} commits {records}, which {risk.replica} {lacks}."
    if call.rule == JOIN:
        return f"{returns} {risk.replica} joins the ISR without {records}."
    if call.rule == TRUNCATE:
        return f"{returns} {call.node} deletes {records}."
    return f"Your rule returns {call.result}, which is in neither the ISR nor the ELR."


def _context(call: Call, risk: Risk) -> str:
    if call.rule == JOIN:
        return f"{risk.replica} lacks {offsets(risk.start, risk.end)}. {risk.reason}"
    if call.rule == TRUNCATE:
        return f"It deletes too many records. {risk.reason}"
    if call.rule == ELECT:
        return f"{risk.replica} is running, but was not in sync. {risk.reason}"
    return risk.reason
