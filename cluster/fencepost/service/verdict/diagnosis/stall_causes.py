"""Explain a stall by the last things that happened to a waiting input, and to its consumer.

A waiting input has no output, and no commit has passed it. Every cause restates events. Those that rest on something
that did not happen, such as another poll, are only observations while a fault is active, because the fault may have
prevented it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from operator import attrgetter

from fencepost.base.units import US_PER_SECOND
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.evidence import facts
from fencepost.service.verdict.evidence.facts import because
from fencepost.service.verdict.evidence.timeline import TIMELINES_MAX, Timelines

_KEEP_CONSUMING = "keep consuming after an error, or exit with a failure, so that the service is restarted."
_SEEK_BACK = (
    "retry it, seek back to its input, or exit. Leaving an offset uncommitted does not make a running consumer "
    "return that record again."
)


def explain_waiting(
    timelines: Timelines,
    stall: ServiceFinding,
    entries: Sequence[TrackedInput],
    *,
    is_fault_active: bool,
    counts_outputs: bool = True,
) -> ServiceFinding:
    """Add the timelines of the waiting inputs to a stall and, unless it has one, a cause.

    The first input of each partition is examined, and the one with the most specific cause is shown first. Unless the
    contract `counts_outputs`, an input may be finished although it has no output, so only its consumer is examined.
    """
    first_of_partition: dict[object, TrackedInput] = {}
    for entry in entries:
        first_of_partition.setdefault(entry.source, entry)
    candidates = [_Waiting(timelines, entry, stall.cause, is_fault_active) for entry in first_of_partition.values()]
    rules = [rule for rule in _RULES if counts_outputs or rule not in _RULES_ABOUT_OUTPUT]
    explained = ((waiting, cause) for rule in rules for waiting in candidates if (cause := rule(waiting)))
    first, cause = next(explained, (candidates[0], stall.cause))
    others = [entry for entry in entries if entry is not first.timeline.entry][: TIMELINES_MAX - 1]
    histories = (
        timelines.shown(first.timeline, cause),
        *(timelines.shown(timelines.of(entry, ANYWHERE), stall.cause) for entry in others),
    )
    return replace(stall, cause=cause, histories=histories)


class _Waiting:
    """One waiting input. Each public method is a rule, which returns a cause if the facts prove it.

    The rules share these facts. Polls are known only from the clients' own histories (`_calls`).

        _stage     the reads of the last topic that the input reached, or None if it is in no topic
        _poll      the last poll that returned it
        _received  that poll or, if there is none and the histories are incomplete, its last fetch
        _general   the cause that was found for the stall as a whole
        _ended_us  when the run stopped waiting
    """

    def __init__(self, timelines: Timelines, entry: TrackedInput, general: Cause, is_fault_active: bool) -> None:
        """Collect the input's timeline, with its partition's last read, the last error, and the end of its group."""
        self._is_fault_active = is_fault_active
        self._timelines, self._calls, self._general = timelines, timelines.calls, general
        self._ended_us = timelines.activity.ended_us
        lacking = timelines.tracker.incomplete(entry) if entry.outputs else []
        timeline = timelines.of(entry, lacking[0] if lacking else ANYWHERE)
        self._stage = stage = timeline.stages[-1] if timeline.stages else None
        self._partition = stage.partition if stage else entry.source
        self._poll = stage.polls[-1] if stage and stage.polls else None
        fetch = stage.fetches[-1] if stage and stage.fetches else None
        self._received = self._poll if self._poll or self._calls.is_complete else fetch
        self._received_us = self._received.time_us if self._received else entry.sent_us
        self._last_read = self._calls.last_poll(self._partition) or timelines.last_fetch(self._partition)
        self._left_group = timelines.run.emptied_group(self._partition)
        # A client library keeps fetching for a while after its application has stopped taking records.
        commits = timelines.activity.commits.get(self._partition, [])
        self._worked_us = max((commit.time_us for commit in commits if commit.time_us <= self._ended_us), default=0)
        last_events = [self._last_read, self._last_error(self._ended_us), self._left_group]
        shown = [*timeline.facts, *(fact for fact in last_events if fact is not None)]
        self.timeline = replace(timeline, facts=sorted(shown, key=attrgetter("time_us")))

    def known_already(self) -> Cause | None:
        """The stall has a cause that concerns no single input, such as a crash loop."""
        return None if self._general.code in ("unknown", "still-working") else self._general

    def consumer_closed(self) -> Cause | None:
        """The application closed its last consumer, or its last process ended."""
        run = self._timelines.run
        end: facts.InputFact | None
        if run.exits and not run.is_running(self._ended_us):
            end, text = run.exits[-1], "the service's process ended{}, and no other started a consumer."
        elif end := self._calls.final_close(self._partition):
            text = "the service closed its consumer{}, and started no other."
        else:
            return None
        error = self._last_error(end.time_us)
        return because("consumer-closed", text.format(_after(error)), _KEEP_CONSUMING, error, end)

    def write_failed(self) -> Cause | None:
        """Every attempt to write the input's output failed, and the service either keeps retrying or has given up.

        After failures at 1 s and 5 s, it may still be backing off until 9 s. If the wait ended later, it has given up,
        unless it has got the input again or has a send pending. An active fault makes the cause unknown, except if the
        service gave up after an error that a send raised or a sink (an HTTP API) returned.
        """
        if not (failures := self._failed_attempts()) or self._stored_writes():
            return None
        last = failures[-1]
        last_us = _last_attempt_us(last)
        attempts = sum(failure.attempts if isinstance(failure, facts.WriteRejected) else 1 for failure in failures)
        # Exponential backoff waits about as long as all earlier attempts took together.
        may_be_backing_off = attempts > 1 and self._ended_us - last_us <= last_us - failures[0].time_us
        if may_be_backing_off:
            text = f"{last.clause}. All {attempts:,} attempts failed, the last {self._since(last_us)} before the end."
            fix = "after an error that a retry cannot fix, create a new client, dead-letter the input, or exit."
            return self._unless_fault_is_active(because("not-recovered", text, fix, failures[0], last))
        if last_us < self._received_us or self._calls.has_pending_send(last_us):
            return None
        text = f"{last.clause}, and was not repeated in the {self._since(last_us)} that followed."
        cause = because("delivery-error", text, _SEEK_BACK if self._stage else causes.CHECK_SENDS, self._received, last)
        if isinstance(last, facts.SinkCalled):
            return replace(cause, code="dependency-error")
        # Brokers do not see a retry that a fault keeps from them.
        return cause if isinstance(last, facts.SendRaised) else self._unless_fault_is_active(cause)

    def sought_past(self) -> Cause | None:
        """The application moved its consumer beyond the input."""
        if self._stage is None or self._stage.seek is None:
            return None
        return causes.explain_seek(self._stage.seek, self._poll)

    def transaction_unfinished(self) -> Cause | None:
        """The input's output is in a transaction that is still open, or that was aborted without a rewind."""
        for write in self._stored_writes():
            is_open = self._timelines.activity.outcome(write.write).decided_us is None
            if is_open and not self.still_working():
                text = f"its output is in a transaction that was still open {self._since(write.time_us)} later."
                fix = "commit or abort every transaction, also after an error and when no more input arrives."
                return self._unless_fault_is_active(because("open-transaction", text, fix, write))
        writes = self.timeline.select(facts.WriteStored, self._received_us, self._ended_us)
        if not writes or writes[-1].outcome != "aborted" or self._received is None:
            return None
        text = "the transaction with its output was aborted, and the service did not fetch the input again."
        fix = "commit each transaction before its timeout. After an abort, seek back to the committed offsets."
        return self._unless_fault_is_active(because("abort-without-rewind", text, fix, self._received, writes[-1]))

    def overtaken(self) -> Cause | None:
        """The service got the input, and finished later ones of its partition instead."""
        passed_us = self.timeline.passed_us
        if self._received is None or not self._received_us <= passed_us <= self._ended_us or self._stored_writes():
            return None
        meanwhile = self._timelines.first_interruption(self._received_us, passed_us)
        return causes.explain_unprocessed(self._received, "continued with later records", meanwhile)

    def still_working(self) -> Cause | None:
        """The application was finishing other inputs until the end."""
        return self._general if self._general.code == "still-working" else None

    def paused(self) -> Cause | None:
        """The application paused the input's partition, and never resumed it."""
        if (pause := self._calls.final_pause(self._partition)) is None:
            return None
        text = f"the service paused {self._partition}, and did not resume it in the {self._since(pause.time_us)} "
        fix = "resume a partition on every path, also after an error and after a rebalance."
        cause = because("paused", f"{text}that followed.", fix, self._poll, pause)
        return self._unless_fault_is_active(cause)

    def unfinished(self) -> Cause | None:
        """A poll returned the input, and no output was stored for it. If a send is pending, the cause is unknown."""
        if self._poll is None or self._stored_writes():
            return None
        if self._calls.has_pending_send(self._received_us):
            return Cause("unknown", "unknown. A poll returned it, and a later send is still waiting for its result.")
        sequel = "polled more records" if self._calls.has_polled_since(self._received_us) else "polled no more records"
        inputs = self._timelines.tracker.inputs
        last_offsets = {entry.source: entry.offsets[-1] for entry in inputs if entry.offsets}
        has_polled_all_input = all(self._calls.polls(partition, offset) for partition, offset in last_offsets.items())
        if has_polled_all_input:
            sequel = "has polled all its input, so it may be holding its last records until more arrive"
        meanwhile = self._timelines.first_interruption(self._received_us, self._ended_us)
        cause = causes.explain_unprocessed(self._poll, sequel, meanwhile)
        fix = "flush a batch on a timer, and not only when a record arrives. Give each wait a timeout. After an error, "
        return self._unless_fault_is_active(replace(cause, fix=f"{fix}retry the record, seek back to it, or exit."))

    def left_group(self) -> Cause | None:
        """The group lost its last member. Brokers cannot see whether that was closed, or only stopped polling."""
        if self._left_group is None:
            return None
        error = self._last_error(self._left_group.time_us)
        text = f"the service's last consumer left its group or was removed{_after(error)}, and none joined again."
        return self._unless_fault_is_active(because("stopped-polling", text, _KEEP_CONSUMING, error, self._left_group))

    def not_polled(self) -> Cause | None:
        """The client library fetched the input, but the application never took it."""
        is_fetched = self._stage is not None and bool(self._stage.fetches)
        if not self._calls.is_complete or self._poll is not None or not is_fetched:
            return None
        error = self._last_error(self._ended_us)
        text = f"the consumer is open and has fetched it, but the service stopped polling {self._partition}"
        cause = because("stopped-polling", f"{text}{_after(error)}.", _KEEP_CONSUMING, self._last_read, error)
        return self._unless_fault_is_active(cause)

    def dependency_failed(self) -> Cause | None:
        """The service fetched the input, but has finished nothing in its partition since a dependency failed."""
        outages = self._timelines.run.outages
        if not outages or self._received is None:
            return None
        inputs = (entry for entry in self._timelines.tracker.inputs if entry.source == self._partition)
        has_resumed = any(entry.sent_us > outages[-1].end_us and entry.outputs for entry in inputs)
        if has_resumed:
            return None
        text = f"{outages[-1].clause}, and the service finished no new input of {self._partition} after that had ended."
        fix = "give each call a timeout, and open a new connection after an error, or exit."
        return self._unless_fault_is_active(because("not-recovered", text, fix, outages[-1]))

    def _failed_attempts(self) -> Sequence[facts.SendRaised | facts.WriteRejected | facts.SinkCalled]:
        """Return the failed writes of the missing output, as the application saw them if that is known."""
        timeline, timelines = self.timeline, self._timelines
        reached = {output.topic for output in timeline.entry.outputs} | {self._partition.topic}
        raised = [send for send in timeline.select(facts.SendRaised) if send.topic not in reached]
        rejections = timeline.select(facts.WriteRejected, end_us=self._ended_us)
        rejected = sorted((write for write in rejections if write.partition.topic not in reached), key=_last_attempt_us)
        return raised or rejected or timelines.failed_requests(timeline)

    def _stored_writes(self) -> list[facts.WriteStored]:
        """Return the writes of the missing output that are stored, although no consumer can read them yet."""
        topics = self._timelines.alternatives(self.timeline.topic)
        stored = self.timeline.select(facts.WriteStored, end_us=self._ended_us)
        unread = (write for write in stored if not self.timeline.entry.outputs_to(write.partition.topic))
        return [write for write in unread if write.outcome == "kept" and write.partition.topic in topics]

    def _last_error(self, end_us: int) -> facts.CallRaised | facts.ErrorReturned | None:
        """Return the last error before a time, unless the service had continued after it."""
        if not self._calls.is_complete:
            return causes.last_failure(self._timelines.activity, self._worked_us, end_us)
        polled_us = self._last_read.time_us if isinstance(self._last_read, facts.LastPolled) else 0
        return next((error for error in reversed(self._calls.errors) if polled_us <= error.time_us <= end_us), None)

    def never_fetched(self) -> Cause | None:
        """The service reads the input's topic, but has never got a record of its partition."""
        activity, partition = self._timelines.activity, self._partition
        siblings = (sibling for sibling in activity.partitions_read() if sibling.topic == partition.topic)
        fetch = next(filter(None, map(self._timelines.last_fetch, siblings)), None)
        if fetch is None or self._last_read is not None:
            return None
        text = f"the service fetched records of {fetch.partition}, but never one of {partition}."
        fix = "subscribe to the topic, or assign all its partitions. If the real topic has fewer, test with that many."
        is_assigned = any(cursor.first_assigned_us is not None for cursor in activity.cursors(partition))
        return self._unless_fault_is_active(because("unread-partition", text, "" if is_assigned else fix, fetch))

    def _unless_fault_is_active(self, cause: Cause) -> Cause:
        if not self._is_fault_active:
            return cause
        return Cause("unknown", f"unknown, because a fault is still active. Observed: {cause.text}", proof=cause.proof)

    def _since(self, time_us: int) -> str:
        return f"{max(0, self._ended_us - time_us) / US_PER_SECOND:.0f} s"


_RULES: tuple[Callable[[_Waiting], Cause | None], ...] = (
    _Waiting.known_already,
    _Waiting.consumer_closed,
    _Waiting.write_failed,
    _Waiting.sought_past,
    _Waiting.transaction_unfinished,
    _Waiting.still_working,
    _Waiting.overtaken,
    _Waiting.paused,
    _Waiting.unfinished,
    _Waiting.left_group,
    _Waiting.not_polled,
    _Waiting.dependency_failed,
    _Waiting.never_fetched,
)
_RULES_ABOUT_OUTPUT = (_Waiting.overtaken, _Waiting.unfinished, _Waiting.dependency_failed)


def _last_attempt_us(failure: facts.InputFact) -> int:
    return failure.last_us if isinstance(failure, facts.WriteRejected) else failure.time_us


def _after(error: facts.CallRaised | facts.ErrorReturned | None) -> str:
    return f" after {error.clause}" if error else ""
