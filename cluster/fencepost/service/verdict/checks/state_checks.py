"""The checkers for `latest` and `totals`, which compare each key's final output with the inputs.

An input is *certain* if the service has consumed it, and did not dead-letter it. Any other input may or may not have
taken effect.

- A total that is right only if dead-lettered inputs counted does not pass. If only some of them did, and no dependency
  was failing, it is inconclusive. So is `latest` if every delete is dead-lettered.
- A wrong total does not show whether input was lost or repeated if its key has amounts of both signs, or if an
  uncertain input outweighs the difference.
- Under at-most-once, values that lack input are inconclusive if none of them changed after the faults.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import NamedTuple

from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.contract import RESULTS, Latest, Total
from fencepost.service.recording.activity import NEVER_US
from fencepost.service.recording.fields import field_text, field_texts, has_any_value, is_same
from fencepost.service.recording.output_numbers import as_number
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import Cause, ServiceFinding, Severity, counted
from fencepost.service.verdict.checks.windows import closes_at_ms, input_window, output_window
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.expectation import is_ignored
from fencepost.service.verdict.comparison.findings import wrong_values
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.diagnosis.loss_causes import explain_lost_update
from fencepost.service.verdict.evidence.facts import Fetched
from fencepost.service.verdict.evidence.run_facts import RunFacts
from fencepost.service.verdict.evidence.timeline import TIMELINES_MAX, FactTimeline

_Key = tuple[str | None, ...]
_SUMS_MAX = 10_000
_ROUNDING, _RELATIVE_ROUNDING = Decimal("1e-6"), Decimal("1e-13")  # a service may add floating-point numbers
_QUOTED_MAX = 200
_HIDDEN_BY_DEAD_LETTERS = Cause(
    "unknown", "unknown. Either dead-lettered inputs counted, which a replay would repeat, or others counted twice."
)


class StateVerdict(NamedTuple):
    """`inconclusive` says why a part of the contract could not be checked, or an empty string."""

    findings: list[ServiceFinding]
    inconclusive: str


def check_state(assessment: Assessment, applied: Collection[TrackedInput] = ()) -> StateVerdict:
    """Check every `latest` and `totals` of the contract. The `applied` inputs count as consumed.

    `latest` says that each key ends with the fields of its last input, and `totals` that it ends with their sum. The
    result has the findings, and the first reason why a clause could not be decided.
    """
    contract = assessment.verify.contract
    findings: list[ServiceFinding] = []
    reasons: list[str] = []
    checkers: list[_LatestChecker | _TotalChecker] = [
        *(_LatestChecker(assessment, clause, applied) for clause in contract.latest),
        *(_TotalChecker(assessment, clause, applied) for clause in contract.totals),
    ]
    for checker in checkers:
        if reason := checker.why_unchecked():
            reasons.append(reason)
        else:
            findings += checker.findings()
            reasons += checker.undecided
    return StateVerdict(findings, next(iter(reasons), ""))


class _Checker:
    """The inputs and the outputs of one destination, by key. `findings` adds what it cannot decide to `undecided`."""

    def __init__(
        self,
        assessment: Assessment,
        clause: Latest | Total,
        output_fields: Sequence[str],
        applied: Collection[TrackedInput],
    ) -> None:
        """Group the inputs and one destination's outputs by the key of a `latest` or `totals` clause.

        `output_fields` are those that hold the values to check. The `applied` inputs count as consumed even without a
        commit. If the clause has time windows, the window is the last part of each key.
        """
        verify = assessment.verify
        self.undecided: list[str] = []
        """The reasons why some values could be judged neither right nor wrong."""
        self._assessment = assessment
        self._assumed_consumed = applied
        self._topic = verify.topic_of(clause.in_) if clause.in_ else verify.main_output
        self._key = clause.key
        """Maps the input's key fields to those of the output."""
        self._window = clause.window if isinstance(clause, Total) else None
        self._output_fields = output_fields
        self._comparison = assessment.comparison
        self._checked = set(self._comparison.checked())
        """The inputs that the service was given, and that the run waited for."""
        self.inputs: dict[_Key, list[TrackedInput]] = defaultdict(list)
        skipped = set(self._comparison.excused())
        for entry in assessment.tracker.inputs:
            if entry in skipped and not assessment.is_consumed(entry, needs_commit=False):
                continue  # it cannot have counted, so it must not explain a surplus
            if None not in (key := field_texts(entry.record, clause.key)):  # another input topic may lack the key
                window = (input_window(self._window, entry.record),) if self._window else ()
                self.inputs[key + window].append(entry)
        self.outputs = self._by_key(assessment.tracker.outputs)
        # The rows that the data store already had before the service started.
        self.earlier = self._by_key(assessment.earlier_results)

    def _by_key(self, outputs: Iterable[ServiceRecord]) -> Mapping[_Key, list[ServiceRecord]]:
        """Group the destination's outputs by the clause's key and window, each group oldest first.

        Within a partition, offsets give the order, because a client can set any timestamp. If a key has outputs in
        several partitions, the partition whose last output is the newest comes last.
        """
        partitions: dict[_Key, dict[int, list[ServiceRecord]]] = defaultdict(lambda: defaultdict(list))
        by_record_key: dict[bytes | None, _Key] = {}
        for output in sorted(outputs, key=lambda output: output.offset):
            if output.topic == self._topic:
                key = field_texts(output, self._key.values())
                # A tombstone has no fields, so it belongs to the previous output with the same Kafka record key.
                if output.value is None and output.key is not None and None in key:
                    key = by_record_key.get(output.key, key)
                by_record_key[output.key] = key
                window = (output_window(self._window, output),) if self._window else ()
                partitions[key + window][output.partition].append(output)
        return {
            key: [
                output
                for records in sorted(by_partition.values(), key=lambda records: records[-1].order)
                for output in records
            ]
            for key, by_partition in partitions.items()
        }

    def why_unchecked(self) -> str:
        """Return why the clause cannot be checked at all, or an empty string if it can.

        Either there is no output or consumed input, or the output lacks the keys or fields that the clause names. That
        may be a mistake in the contract, so it is no evidence against the service.
        """
        name = self._topic or RESULTS
        if not self.outputs:
            return f"nothing reached {name}"
        keyed_outputs = [output for key in self.inputs for output in self.outputs.get(key, ())]
        if not keyed_outputs:
            example = self.quoted(next(iter(self.outputs.values()))[-1])
            parts = [f"key in {', '.join(self._key.values())}"] if self._key else []
            parts += [f"window in {self._window.field}"] if self._window else []
            return f"no output in {name} has an input's {' and '.join(parts)}; one is {example}"
        for field in self._output_fields:
            if all(field_text(output, field) is None for output in keyed_outputs):
                return f"no output in {name} has the field {field}; one is {self.quoted(keyed_outputs[-1])}"
        if not any(map(self.is_certain, self._checked)):
            return "the service consumed no input"
        return ""

    def can_count(self, entry: TrackedInput) -> bool:
        """Whether a correct service may apply an input."""
        return entry.injection != "aborted" and not is_ignored(self._assessment.verify.contract, entry)

    def is_certain(self, entry: TrackedInput) -> bool:
        """Whether a correct service must have applied an input: it is checked, consumed, and not dead-lettered.

        An input for which this is false is called uncertain. It may or may not have taken effect.
        """
        is_consumed = self._assessment.is_consumed(entry) or entry in self._assumed_consumed
        return entry in self._checked and is_consumed and not self._assessment.tracker.dead_letters(entry)

    def quoted(self, output: ServiceRecord) -> str:
        """Return an output's value for a message."""
        return shown(self._assessment.records.value_text(output), _QUOTED_MAX)

    def subject(self, key: _Key) -> str:
        """Return how a message refers to a key. With windows, the last part of a key is the start of its window."""
        name = self._topic or RESULTS
        key, window = (key[:-1], f"the window from {key[-1]} of ") if self._window else (key, "")
        return window + (f"key {shown(', '.join(map(str, key)))} in {name}" if key else name)


class _WrongValue(NamedTuple):
    """At-most-once permits a lost update. It does not permit a value that must never be stored."""

    evidence: str
    cause: Cause = causes.UNKNOWN
    is_lost_update: bool = False
    timeline: FactTimeline | None = None


class _LatestChecker(_Checker):
    """Checks that each key ends with the fields of its last input, or is gone if that input is a delete."""

    def __init__(self, assessment: Assessment, clause: Latest, applied: Collection[TrackedInput]) -> None:
        super().__init__(assessment, clause, list(clause.fields.values()), applied)
        self._clause = clause
        self._fields = clause.fields

    def findings(self) -> Iterator[ServiceFinding]:
        """Yield a finding for each cause of wrong final values, and one for keys with several rows in a data store."""
        wrong: dict[tuple[str, bool], list[_WrongValue]] = defaultdict(list)
        repeated = []
        deletes = [entry for entry in self._checked if is_delete(self._clause, entry.record) and self.can_count(entry)]
        if deletes and all(map(self._assessment.tracker.dead_letters, deletes)):
            self.undecided.append("every delete was dead-lettered, so none was checked")
        for key, entries in self.inputs.items():
            outputs = self.outputs.get(key, [])
            is_data_store = not self._topic  # a topic keeps a key's older values too, but a table should not
            if is_data_store and len(outputs) > 1:
                repeated.append(key)
            elif problem := self._problem(key, entries, outputs[-1] if outputs else None):
                wrong[problem.cause.code, problem.is_lost_update].append(problem)
        for mismatches in wrong.values():
            evidence, cause, is_lost_update, _ = mismatches[0]
            is_tolerated = is_lost_update and self._assessment.verify.guarantee == "at-most-once"
            severity: Severity = "warn" if is_tolerated else "fail"
            summary, show = counted(len(mismatches), "wrong final value"), self._comparison.timelines.shown
            timelines = tuple(
                show(value.timeline, value.cause) for value in mismatches[:TIMELINES_MAX] if value.timeline
            )
            yield ServiceFinding("value", severity, len(mismatches), summary, cause, evidence, histories=timelines)
        if repeated:
            evidence = f"{self.subject(repeated[0])} has {len(self.outputs[repeated[0]])} rows."
            summary = f"{counted(len(repeated), 'key')} with several rows"
            yield ServiceFinding("value", "fail", len(repeated), summary, causes.UNKNOWN, evidence)

    def _problem(self, key: _Key, entries: Sequence[TrackedInput], output: ServiceRecord | None) -> _WrongValue | None:
        """Return what is wrong with a key's final output, or None if a correct service may have left it.

        An input is certain if the service must have applied it. The output may come from the last certain input of any
        partition, or from an uncertain one after it. For example, if A and B were consumed and C may have been, then B
        and C are right, and A is a lost update.
        """
        assessment, applicable = self._assessment, list(filter(self.can_count, entries))
        # An input for a topic that has no offset was never written. One without a topic was submitted directly.
        applicable = [entry for entry in applicable if entry.offsets or not entry.record.topic]
        applicable.sort(key=lambda entry: entry.offsets[-1:])  # an input that is stored twice sorts by its last copy
        # Partitions have no common order, so the last input of any of them may have been applied last.
        last_certain = {entry.source: entry for entry in applicable if self.is_certain(entry)}
        candidates = [
            entry
            for position, entry in enumerate(applicable)
            if entry.source not in last_certain or position >= applicable.index(last_certain[entry.source])
        ]
        if any(self._matches(entry, output) for entry in candidates):
            return None
        # The key has no output, or still has the row that it had before the service started.
        is_untouched = output is None or any(output.value == row.value for row in self.earlier.get(key, ()))
        if not last_certain and is_untouched:
            return None
        actual = "no value" if output is None or output.value is None else self.quoted(output)
        evidence = f"{self.subject(key)} ends with {actual}"
        aborted_inputs = (entry for entry in entries if entry.injection == "aborted")
        if output is not None and any(self._matches(entry, output) for entry in aborted_inputs):
            cause = causes.explain_phantom(assessment.activity, assessment.verify.input_topics)
            return _WrongValue(f"{evidence}, which is from an aborted transaction.", cause)
        if not last_certain:
            return _WrongValue(f"{evidence}, but none of its inputs should lead to that.")
        entry = max(last_certain.values(), key=lambda entry: entry.number)
        fields = ", ".join(f"{name} {shown(str(field_text(entry.record, name)))}" for name in self._fields)
        effect = "deletes it" if is_delete(self._clause, entry.record) else f"has {fields}"
        evidence += f", but its last input (ID {assessment.tracker.id_text(entry)}) {effect}."
        # A value that no input has is not a lost update, so no failure that happened meanwhile explains it.
        is_from_an_input = any(self._matches(candidate, output) for candidate in applicable)
        if output is not None and not is_untouched and not is_from_an_input:
            return _WrongValue(evidence, is_lost_update=self._is_partly_updated(applicable, output))
        timeline, cause = explain_lost_update(self._comparison.timelines, entry, self._topic)
        return _WrongValue(evidence, cause, is_lost_update=True, timeline=timeline)

    def _is_partly_updated(self, entries: Sequence[TrackedInput], output: ServiceRecord) -> bool:
        """Whether each field of an output is from some input, as when a service stops between two statements."""
        return all(
            any(is_same(field_text(entry.record, source), field_text(output, name)) for entry in entries)
            for source, name in self._fields.items()
        )

    def _matches(self, entry: TrackedInput, output: ServiceRecord | None) -> bool:
        """Whether an output, or the lack of one, is what applying an input leaves behind."""
        if is_delete(self._clause, entry.record):
            return output is None or output.value is None
        if output is None:
            return False
        pairs = self._fields.items()
        return all(is_same(field_text(entry.record, source), field_text(output, name)) for source, name in pairs)


class _TotalChecker(_Checker):
    """Checks that each key's final number is the sum of its certain inputs, plus any of its uncertain ones."""

    def __init__(self, assessment: Assessment, clause: Total, applied: Collection[TrackedInput]) -> None:
        super().__init__(assessment, clause, [clause.output], applied)
        self._clause = clause

    def why_unchecked(self) -> str:
        outputs = [output for key in self.inputs for output in self.outputs.get(key, ())]
        if (reason := super().why_unchecked()) or any(self._value([output]) is not None for output in outputs):
            return reason
        return f"the field {self._clause.output} is not a number in {self.quoted(outputs[-1])}"

    def findings(self) -> Iterator[ServiceFinding]:
        """Yield a finding for each direction in which totals are wrong: too much input, too little, or either.

        The `direction` is 1, -1 or 0 for these. A total whose field is not a number goes to `undecided`, but a missing
        or empty field is wrong. Under at-most-once, which permits lost input but not repeated input, a number that is
        wrong in an unknown direction goes to `undecided` too. The right totals are also checked for whether they depend
        on dead-lettered inputs.
        """
        # Repeated and missing input have different causes, and must not cancel each other out.
        wrong: dict[int, list[tuple[str, _Key]]] = defaultdict(list)
        right: dict[_Key, Sequence[TrackedInput]] = {}
        for key, entries in self._totals_to_check().items():
            outputs = self.outputs.get(key, [])
            actual = self._value(outputs)
            expected, uncertain_amounts = self._sum(key, entries)
            if actual is not None and _is_reachable(actual - expected, uncertain_amounts, abs(expected)):
                right[key] = entries
                continue
            ends = "no number" if actual is None else f"{actual:f}"
            evidence = f"{self.subject(key)} ends with {ends}, but its inputs add up to {expected:f}"
            direction = 0 if actual is None else self._direction_of_error(actual - expected, entries, uncertain_amounts)
            if actual is None and field_text(outputs[-1], self._clause.output):
                self.undecided.append(f"the field {self._clause.output} is not a number in {self.quoted(outputs[-1])}")
            elif actual is not None and not direction and self._assessment.verify.guarantee == "at-most-once":
                self.undecided.append(f"{evidence}, which could be from lost or from repeated input")
            else:
                wrong[direction].append((f"{evidence}.", key))
        if reason := self._why_dead_letters_are_unclear(right):
            self.undecided.append(reason)
        else:
            yield from self._dead_letter_warning(right)
        for direction, mismatches in wrong.items():
            verify, (evidence, key) = self._assessment.verify, mismatches[0]
            finding = wrong_values(
                verify, self._assessment.activity, len(mismatches), direction, evidence, topics=[self._topic]
            )
            # The cause `state-lost` says that a restart lost the service's state. But if no total was written after its
            # last input was fetched again, the state may be intact, and only its last write lost.
            if finding.cause.code == "state-lost" and all(
                self._was_not_written_again(wrong_key) for _, wrong_key in mismatches
            ):
                timeline, cause = explain_lost_update(self._comparison.timelines, self.inputs[key][-1], self._topic)
                finding = replace(finding, cause=cause, histories=(self._comparison.timelines.shown(timeline, cause),))
            yield self._with_checked_cause(finding, self.inputs.get(key, ()), direction)

    def _why_dead_letters_are_unclear(self, totals: Mapping[_Key, Sequence[TrackedInput]]) -> str:
        """Describe a total that is right only if some dead-lettered inputs counted and others not, or return "".

        A total with repeated or lost input would look the same, so the check is inconclusive. An input is left out of
        this test if a dependency had an outage between its sending and its first output. Such an input may or may not
        have been applied before it was dead-lettered, so it leads only to a warning.
        """
        tracker, outages = self._assessment.tracker, RunFacts(self._assessment.activity).outages
        dead_lettered = {
            entry
            for entry in filter(tracker.dead_letters, tracker.inputs)
            if not any(
                entry.sent_us <= outage.end_us and outage.time_us <= (entry.output_us or 0) for outage in outages
            )
        }
        wrong_without_them = [
            key for key in totals if dead_lettered and not self._fits(key, totals[key], without=dead_lettered)
        ]
        if not wrong_without_them or all(self._fits(key, totals[key], applied=dead_lettered) for key in totals):
            return ""
        return (
            f"the total of {self.subject(wrong_without_them[0])} is right only if some dead-lettered inputs counted, "
            "and others did not; list the invalid inputs in `ignore`"
        )

    def _dead_letter_warning(self, totals: Mapping[_Key, Sequence[TrackedInput]]) -> Iterator[ServiceFinding]:
        """Warn about totals that are right only if dead-lettered inputs counted.

        There are two explanations. If those inputs did count, replaying the dead letters would count them twice. If
        they did not, the total is right only by coincidence, because other inputs counted twice.
        """
        tracker = self._assessment.tracker
        dead = set(filter(tracker.dead_letters, tracker.inputs))
        if keys := [key for key in totals if dead and not self._fits(key, totals[key], without=dead)]:
            key = keys[0]
            expected, _ = self._sum(key, [entry for entry in totals[key] if entry not in dead])
            evidence = f"{self.subject(key)} ends with {self._value(self.outputs.get(key, ())):f}, but without the"
            evidence += f" dead-lettered ones, its inputs add up to {expected:f}."
            summary = f"{counted(len(keys), 'total')} that dead letters may hide"
            yield ServiceFinding("match", "warn", len(keys), summary, _HIDDEN_BY_DEAD_LETTERS, evidence)

    def _fits(
        self,
        key: _Key,
        entries: Sequence[TrackedInput],
        *,
        without: Collection[TrackedInput] = (),
        applied: Collection[TrackedInput] = (),
    ) -> bool:
        """Whether a key's final total is right, supposing that the inputs `applied` counted and `without` did not."""
        expected, uncertain_amounts = self._sum(key, [entry for entry in entries if entry not in without], applied)
        return _is_reachable((self._value(self.outputs.get(key, ())) or 0) - expected, uncertain_amounts, abs(expected))

    def _was_not_written_again(self, key: _Key) -> bool:
        """Whether a key's last input was fetched again after the key's last output had been written.

        The service may then have the right total in its state, and only have failed to write it. The result is False if
        the time of a write is unknown: the destination is not an output topic, or an output's batch was not recorded.
        """
        if self._topic not in self._assessment.verify.output or key not in self.inputs:
            return False
        fetches = self._comparison.timelines.of(self.inputs[key][-1], self._topic).select(Fetched)
        batches = (
            self._assessment.activity.batch_at(output.source, output.offset) for output in self.outputs.get(key, ())
        )
        written_us = max((batch.appended_us if batch else NEVER_US for batch in batches), default=0)
        return any(fetch.is_again and fetch.time_us > written_us for fetch in fetches)

    def _with_checked_cause(
        self, finding: ServiceFinding, entries: Sequence[TrackedInput], direction: int
    ) -> ServiceFinding:
        """Return a finding about wrong totals, with its cause corrected if the evidence does not support it.

        If the run without faults had unexplained wrong values too, the faults are not the cause. Otherwise, a cause of
        reprocessing, or an unknown one, is checked against `entries`, the inputs of the first wrong total. That is
        skipped if the totals lack input, which a negative `direction` means.

        If one of these inputs was fetched again, its timeline is added. If none was, the cause becomes unknown, unless
        the service also reads other topics.
        """
        if "value" in self._assessment.verify.learned.unexplained:
            return replace(finding, cause=causes.ALSO_WITHOUT_FAULTS)
        if direction < 0 or finding.cause.code not in ("reprocessed", "unknown"):
            return finding
        timelines = self._comparison.timelines
        input_timelines = [
            timelines.of(entry, self._topic) for entry in entries if amount_of(self._clause, entry.record)
        ]
        for timeline in input_timelines:
            if refetches := [fetch.line for fetch in timeline.select(Fetched) if fetch.is_again]:
                cause = replace(finding.cause, proof=(refetches[0],)) if finding.cause.proof else finding.cause
                return replace(finding, cause=cause, histories=(timelines.shown(timeline, cause),))
        # A topic between the input and the total, as for a repartition, may have repeated records without an ID.
        reads_only_input = timelines.fetched_topics <= set(self._assessment.verify.input_topics)
        return replace(finding, cause=causes.UNKNOWN) if reads_only_input else finding

    def _totals_to_check(self) -> Mapping[_Key, Sequence[TrackedInput]]:
        """Return the inputs of each total that must be final by now, by its key.

        With time windows, the window is the last part of a key. One that event time has not closed yet is left out. If
        a known key has output for a window without any input, that is included with no inputs, so that it must be zero.
        If no window closed after the faults, this also adds a reason to `undecided`.
        """
        if (window := self._window) is None:
            return self.inputs
        latest_ms: dict[TopicPartition, int] = {}
        for entry in (entry for entries in self.inputs.values() for entry in entries if self.is_certain(entry)):
            if self.can_count(entry):
                latest_ms[entry.source] = max(entry.record.timestamp, latest_ms.get(entry.source, 0))
        now_ms = min(latest_ms.values(), default=0)  # event time has advanced as far as in the slowest partition
        closed = {
            key: entries for key, entries in self.inputs.items() if closes_at_ms(window, entries[0].record) < now_ms
        }
        if not any(entry.sent_us > self._last_fault_us() for entries in closed.values() for entry in entries):
            self.undecided.append("no window closed after the faults; raise `event-time`, or shorten the window")
        keys_without_window = {key[:-1] for key in self.inputs}
        output_keys = (key for key in self.outputs if key[-1] is not None)  # other output may be a heartbeat
        return closed | {key: [] for key in output_keys if key not in self.inputs and key[:-1] in keys_without_window}

    def _last_fault_us(self) -> int:
        return max((fault.end_us or fault.start_us for fault in self._assessment.activity.faults), default=-1)

    def _direction_of_error(
        self, difference: Decimal, entries: Sequence[TrackedInput], uncertain_amounts: Sequence[Decimal]
    ) -> int:
        """Return 1 if a wrong total includes too much input, -1 if too little, and 0 if either could explain it.

        `difference` is the actual total less the sum of the inputs that must have counted. `uncertain_amounts` are
        those of the inputs that may have counted too.
        """
        lowest, highest = _bounds(uncertain_amounts)
        if lowest < difference < highest:  # an uncertain input that took effect may outweigh a lost one
            return 0
        amounts = filter(None, (amount_of(self._clause, entry.record) for entry in entries))
        # An amount with the sign of the difference may have been repeated, and one with the other sign may be lost.
        directions = {1 if amount * difference > 0 else -1 for amount in amounts}
        # Both directions together give 0. If no input has an amount, none can be missing, so the total has too much.
        return sum(directions) if directions else 1

    def _sum(
        self, key: _Key, entries: Sequence[TrackedInput], applied: Collection[TrackedInput] = ()
    ) -> tuple[Decimal, list[Decimal]]:
        """Return the value that the certain inputs lead to, and the amounts that may have been added to it.

        An input is certain if the service must have applied it, or if it is among the `applied` ones. The sum starts
        from the key's value before the run.

        If the service got a certain input three times, one copy is in the sum and two are uncertain amounts. But an
        input that the test duplicated on purpose has only one copy here, because the service must deduplicate it.
        """
        total, uncertain_amounts = self._value(self.earlier.get(key, ())) or Decimal(0), []
        for entry in filter(self.can_count, entries):
            amount = amount_of(self._clause, entry.record)
            copies = 1 if entry.injection == "duplicate" else max(entry.copies, entry.submissions)
            if entry.record.topic and not entry.offsets:
                continue  # it was never written
            if self.is_certain(entry) or entry in applied:
                total, copies = total + amount, copies - 1
            uncertain_amounts += [amount] * copies
        return total, uncertain_amounts

    def _value(self, outputs: Sequence[ServiceRecord]) -> Decimal | None:
        """Return the last of a key's values. A key without output, or with a tombstone, is at zero."""
        if not outputs or outputs[-1].value is None:
            return Decimal(0)
        return as_number(field_text(outputs[-1], self._clause.output) or "")


def is_delete(clause: Latest, record: ServiceRecord) -> bool:
    """Whether an input removes its key."""
    return record.value is None or has_any_value(record, clause.delete)


def amount_of(clause: Total, record: ServiceRecord) -> Decimal:
    """Return by how much an input changes its total. A tombstone, or a field without a number, changes nothing.

    If `subtract` names a field, the amount is `add` less that field. Otherwise it is `add`, or 1 for a count, and is
    negated for an input with one of the values that `subtract` lists.
    """

    def number(name: str | None) -> Decimal:
        return as_number((name and field_text(record, name)) or "") or Decimal(0)

    if isinstance(clause.subtract, str):
        return number(clause.add) - number(clause.subtract)
    amount = number(clause.add) if clause.add else Decimal(record.value is not None)
    return -amount if has_any_value(record, clause.subtract or {}) else amount


def _bounds(amounts: Sequence[Decimal]) -> tuple[Decimal, Decimal]:
    """Return the lowest and the highest sum of any of some amounts."""
    lowest = sum(amount for amount in amounts if amount < 0)
    highest = sum(amount for amount in amounts if amount > 0)
    return Decimal(lowest), Decimal(highest)


def _is_reachable(difference: Decimal, uncertain_amounts: Sequence[Decimal], scale: Decimal) -> bool:
    """Whether some of the amounts add up to a difference. With too many combinations, only the range is checked.

    The tolerance for rounding grows with `scale`, which is the size of the total.
    """
    tolerance, sums = _ROUNDING + _RELATIVE_ROUNDING * scale, {Decimal(0)}
    for amount in uncertain_amounts:
        sums |= {total + amount for total in sums}
        if len(sums) > _SUMS_MAX:
            lowest, highest = _bounds(uncertain_amounts)
            return bool(lowest - tolerance <= difference <= highest + tolerance)
    return any(abs(difference - total) <= tolerance for total in sums)
