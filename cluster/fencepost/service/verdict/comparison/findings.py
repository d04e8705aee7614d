"""Compare a service's output with its guarantee. These functions only read what a finished run recorded."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import groupby
from typing import NamedTuple

from fencepost.base.trace.clients import RecordsFetched
from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.fields import field_texts
from fencepost.service.recording.records import ServiceRecord, readable, readable_value
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput
from fencepost.service.result import (
    Cause,
    Cell,
    DestinationOutcomes,
    InputOutcome,
    Kind,
    ServiceFinding,
    Severity,
    counted,
)
from fencepost.service.verdict.comparison.expectation import is_ignored
from fencepost.service.verdict.comparison.first_start import skipped_at_first_start
from fencepost.service.verdict.comparison.required_fields import explain_wrong_field, wrong_fields
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.diagnosis.duplicate_causes import (
    explain_duplicate,
    explain_reordering,
    explain_second_outcome,
)
from fencepost.service.verdict.diagnosis.loss_causes import destination_to_explain, explain_loss
from fencepost.service.verdict.evidence.facts import WriteDropped, describe_status
from fencepost.service.verdict.evidence.timeline import TIMELINES_MAX, FactTimeline, Timelines

_CELLS, _CELLS_BEFORE = 24, 4


class _Explained(NamedTuple):
    timeline: FactTimeline
    cause: Cause


class Comparison:
    """The checker for the parts of a contract that count the outputs of each input."""

    def __init__(self, verify: Verify, tracker: InputTracker, activity: Activity) -> None:
        self._verify = verify
        self._tracker = tracker
        self._activity = activity

    @cached_property
    def timelines(self) -> Timelines:
        """The timelines of the inputs, which only a finding needs."""
        return Timelines(self._verify, self._tracker, self._activity)

    def excused(self) -> list[TrackedInput]:
        """Return the inputs that precede a first start at the latest offset, unless the scenario requires them."""
        return [] if self._verify.requires_backlog else skipped_at_first_start(self._tracker, self._activity)

    def checked(self) -> list[TrackedInput]:
        """Return the inputs to account for: those that the service was given, and that the run waited for.

        An input that a new group skipped by starting at the latest offset may be `excused`. It is left out, with those
        that it may be joined to (its round). Unless the run writes input before the start on purpose (`backlog`), so is
        any input that was sent before its topic's first fetch and is below its partition's first fetched offset.
        """
        tracker = self._tracker
        skipped = {peer for entry in self.excused() for peer in tracker.round_of(entry)}
        given = [entry for entry in tracker.inputs[: tracker.required] if entry.copies and entry not in skipped]
        if self._verify.backlog:
            return given
        fetches = self._activity.select(RecordsFetched)[::-1]  # reversed, so that the earliest one stays in a dict
        first_offsets = {(fetch.event.topic, fetch.event.partition): fetch.event.first_offset for fetch in fetches}
        first_fetches_us = {fetch.event.topic: fetch.time_us for fetch in fetches}
        before_start = {
            other
            for entry in given
            if entry.offsets and entry.offsets[0] < first_offsets.get(entry.source, 0)
            if entry.sent_us <= first_fetches_us[entry.record.topic]
            for other in self._tracker.round_of(entry)
        }
        return [entry for entry in given if entry not in before_start]

    def why_order_is_unchecked(self) -> str:
        """Return why the output cannot show that order was kept, or an empty string."""
        # For each input key and destination, the partitions that got output, listed once for each input. So [0, 0] is
        # two inputs whose order can be compared, [0] is a single input, and [0, 1] has no order.
        streams: dict[Hashable, list[int]] = defaultdict(list)
        for entry in self._tracker.inputs:
            for topic, partition in sorted({(output.topic, output.partition) for output in entry.outputs}):
                streams[entry.record.topic, entry.record.key, topic].append(partition)
        if any(len(set(partitions)) > 1 for partitions in streams.values()):
            return "the output for one input key is spread over partitions, which have no common order"
        if all(len(partitions) == 1 for partitions in streams.values()):
            return "no two processed records share a key, so there is no order to check"
        return ""

    def why_main_output_is_untested(self) -> str:
        """Return why the main output was not tested, as when every input was dead-lettered, or an empty string."""
        main, tracker = self._verify.main_output, self._tracker
        # `main` is empty if the main output is the rows of a data store. That may hold other runs' rows, so a row
        # without an ID counts only if no output has one.
        matched = [output for entry in tracker.inputs for output in entry.outputs]
        outputs_of_this_run = tracker.outputs if main else matched or tracker.outputs
        if any(output.topic == main for output in outputs_of_this_run):
            return ""
        problem = f"nothing reached {main}, the first output topic" if main else "the results have no input's ID"
        return f"{problem}. If the service rejects the input, describe it with --template or --sample"

    def findings(self, lost: Sequence[TrackedInput], *, expects_aggregates: bool = False) -> list[ServiceFinding]:
        """Return all findings about records. `lost` are the inputs whose missing output is known not to be merely late.

        With `expects_aggregates`, output without any input's ID is normal, as a count or a sum is, and is not reported.
        """
        unknown = () if expects_aggregates else self._unknown_outputs()
        return [
            *self._lost(lost),
            *self._duplicated(),
            *self.uncounted_findings(),
            *self._unexpected(),
            *unknown,
        ]

    def uncounted_findings(self) -> list[ServiceFinding]:
        """Return the findings that do not depend on how many outputs an input should have."""
        return [*self._reordered(), *self._phantoms(), *self._wrong_fields()]

    def with_timelines(
        self, finding: ServiceFinding, entries: Sequence[TrackedInput], topic: str = ANYWHERE
    ) -> ServiceFinding:
        """Add the timelines of the first inputs that a finding concerns."""
        timelines = (self.timelines.of(entry, topic) for entry in entries[:TIMELINES_MAX])
        return replace(
            finding, histories=tuple(self.timelines.shown(timeline, finding.cause) for timeline in timelines)
        )

    def outcomes(self) -> tuple[DestinationOutcomes, ...]:
        """Return what became of the checked inputs in each destination. Alternatives count as one.

        The outcomes are in the order of the inputs, and run-length encoded as pairs of an outcome and a count.
        """
        tracker, checked = self._tracker, self.checked()
        topics = dict.fromkeys(topic for entry in checked for topic in tracker.due(entry))
        groups = dict.fromkeys(tuple(tracker.routes) if topic in tracker.routes else (topic,) for topic in topics)

        def outcome(entry: TrackedInput, group: Sequence[str]) -> InputOutcome:
            if any(topic in group for topic in tracker.incomplete(entry)):
                return "dead-lettered" if tracker.dead_letters(entry) else "missing"
            return "repeated" if any(topic in group for topic in self._surplus(entry)) else "complete"

        return tuple(
            DestinationOutcomes(
                " or ".join("output" if topic == ANYWHERE else topic or RESULTS for topic in group),
                tuple((name, len(list(run))) for name, run in groupby(outcome(entry, group) for entry in checked)),
            )
            for group in groups
        )

    def _by_cause(
        self, places: Iterable[tuple[TrackedInput, str]], explain: Callable[[Timelines, FactTimeline], Cause]
    ) -> list[list[_Explained]]:
        """Explain each input in its destination, and group them by the code of their cause."""
        groups: dict[str, list[_Explained]] = defaultdict(list)
        for entry, topic in places:
            timeline = self.timelines.of(entry, topic)
            cause = explain(self.timelines, timeline)
            groups[cause.code].append(_Explained(timeline, cause))
        return list(groups.values())

    def _lost(self, lost: Sequence[TrackedInput]) -> Iterator[ServiceFinding]:
        """Yield one finding for each cause of lost inputs. Its evidence shows that the service moved past the first."""
        places = ((entry, destination_to_explain(self.timelines, entry)) for entry in lost)
        for group in self._by_cause(places, explain_loss):
            timeline, cause = group[0]
            first = timeline.entry
            # The last stage is the last topic from which the service was to read the input, such as a retry topic.
            commit = timeline.stages[-1].commit if timeline.stages else None
            proof = f"the service committed offset {commit.offset}" if commit else "later records were processed"
            if not commit and timeline.stages and (reset := timeline.stages[-1].reset):
                proof = f"the service started at offset {reset.offset}"
            if commit and commit.partition != first.source:
                proof += f" of {commit.partition}, to which it had forwarded the record"
            # In these two cases the service may hold the record in an outbox, and send it after the run stops waiting.
            has_row_only = bool(timeline.topic and first.outputs_to(""))  # a row of the data store has an empty topic
            was_submitted_directly = not timeline.stages
            if was_submitted_directly or has_row_only:
                proof += (
                    f". If the service retries after a long delay, raise {self._verify.setting_name('stall-timeout')}"
                )
            summary, severity = f"{counted(len(group), 'record')} lost", loss_severity(self._verify, cause)
            if severity == "allowed" and cause.code == "unknown" and self._has_acks_loss_without_ids():
                severity = "warn"  # at-most-once permits the loss, but acks=all might have avoided it
            yield self._finding(
                "lost", severity, summary, group, evidence=f"{self._describe_missing_output(timeline)}, but {proof}"
            )

    def _has_acks_loss_without_ids(self) -> bool:
        """Whether a write with unknown IDs was lost because of a weak `acks` setting. It may be any input's output."""
        return any(
            write.lost.is_due_to_acks if isinstance(write, WriteDropped) else write.event.acks == 0
            for write in self.timelines.writes.failed_without_ids
            if write.partition.topic in (*self._verify.output, *self._verify.via)
        )

    def _describe_missing_output(self, timeline: FactTimeline) -> str:
        """Say what an input lacks in the destination of its timeline, as the predicate of a sentence.

        `tracker.routes` are destinations of which an input needs only one. If it has reached none, all are named. The
        empty topic stands for the rows of the data store.
        """
        tracker, entry, topic = self._tracker, timeline.entry, timeline.topic
        if not entry.outputs or topic == ANYWHERE:
            return "lacks output"
        if len(self.timelines.alternatives(topic)) > 1 and not any(map(entry.outputs_to, tracker.routes)):
            return f"has no output in {' or '.join(name or RESULTS for name in tracker.routes)}"
        return f"has {tracker.count(entry, topic)} of {tracker.due(entry)[topic]} outputs in {topic or RESULTS}"

    def _surplus(self, entry: TrackedInput) -> dict[str, int]:
        """Return the number of duplicates in each destination that has any.

        An input may have its due outputs once for each time that it was stored or submitted. For example, if it was
        stored twice and 3 outputs are due, a seventh is a duplicate. For a join, the input with the most copies among
        those joined decides.

        A dead-letter topic, and a destination in which none is due, are treated as if one were due. A first output
        where none is due is reported by `_unexpected`.
        """
        # Any output for an aborted input is reported as a phantom record.
        if entry.injection == "aborted" or len(entry.outputs) <= 1:
            return {}
        tracker = self._tracker
        # Each copy of an input may have its own outputs, unless the test sent it twice to check deduplication.
        copies = 1 if entry.injection == "duplicate" else max(peer.copies for peer in tracker.round_of(entry))
        due = {**tracker.due(entry), **dict.fromkeys(tracker.dead_letter_topics, 1)}
        surplus = {
            topic: len(tracker.outputs_of(entry, topic)) - max(copies, entry.submissions) * max(count, 1)
            for topic, count in due.items()
        }
        return {topic: count for topic, count in surplus.items() if count > 0}

    def _duplicated(self) -> Iterator[ServiceFinding]:
        """Yield one finding for each cause of surplus outputs.

        Its evidence describes the first input with that cause.
        """
        tracker = self._tracker
        surplus = {(entry, topic): count for entry in tracker.inputs for topic, count in self._surplus(entry).items()}
        for group in self._by_cause(surplus, explain_duplicate):
            timeline, cause = group[0]
            first, topic = timeline.entry, timeline.topic
            count = sum(surplus[affected.entry, affected.topic] for affected, _ in group)
            evidence = f"has {len(tracker.outputs_of(first, topic))} outputs"
            evidence += f" in {topic or RESULTS}" if topic != ANYWHERE and len(self._verify.destinations) > 1 else ""
            severity = duplicate_severity(self._verify, cause)
            yield self._finding(
                "duplicated", severity, counted(count, "duplicate"), group, evidence=evidence, count=count
            )

    def _reordered(self) -> Iterator[ServiceFinding]:
        """Report the inputs whose output follows that of a later input with the same partition and key.

        The inputs are visited from last to first, keeping the lowest output offset so far in each output partition.
        Only an input's first output counts: a replay after a restart is duplication, not reordering.
        """
        if not self._verify.ordered:
            return
        lowest_later_offsets: dict[Hashable, int] = {}
        late: dict[int, TrackedInput] = {}
        given_once = [entry for entry in self._tracker.inputs if entry.copies == 1]
        for entry in sorted(given_once, key=lambda entry: (entry.offsets, entry.number), reverse=True):
            key = entry.source, entry.record.key
            first_offsets = {(key, output.topic, output.partition): output.offset for output in reversed(entry.outputs)}
            for stream, offset in first_offsets.items():
                lowest_later_offsets[stream] = min(lowest_later_offsets.get(stream, offset), offset)
                if offset > lowest_later_offsets[stream]:
                    late[entry.number] = entry
        for group in self._by_cause(((late[number], ANYWHERE) for number in sorted(late)), explain_reordering):
            summary = f"{counted(len(group), 'record')} out of order"
            yield self._finding(
                "reordered", "fail", summary, group, evidence="was output after a later record with its key"
            )

    def _phantoms(self) -> Iterator[ServiceFinding]:
        """Report output for inputs that the test wrote in a transaction and then aborted."""
        tracker = self._tracker
        if aborted := [entry for entry in tracker.inputs if entry.injection == "aborted" and entry.outputs]:
            ids = tuple(tracker.first_id + entry.number for entry in aborted)
            name, topic = tracker.id_text(aborted[0]), aborted[0].record.topic
            evidence = f"ID {name} was part of an aborted transaction in {topic}, but has output."
            cause = causes.explain_phantom(self._activity, self._verify.input_topics)
            summary = counted(len(ids), "phantom record")
            finding = ServiceFinding("phantom", "fail", len(ids), summary, cause, evidence, ids)
            yield self.with_timelines(finding, aborted)

    def _wrong_fields(self) -> Iterator[ServiceFinding]:
        """Yield one finding for each cause of outputs that break a `require` clause."""
        problems = wrong_fields(self._verify, self._tracker)
        for group in self._by_cause(problems, explain_wrong_field):
            first, summary = group[0].timeline, f"{counted(len(group), 'output')} with a wrong field"
            evidence = problems[first.entry, first.topic]
            yield self._finding("value", "fail", summary, group, evidence=evidence, count=len(group))

    def _unexpected(self) -> Iterator[ServiceFinding]:
        """Report output in a destination in which the contract allows none for its input.

        That is a failure if the user stated the contract. If the contract was inferred from the baseline (the run
        without faults), it is undecided, because that run may not have shown all that the service does.

        There is one exception. If such an input should have output in another destination, the extra output is a second
        outcome for it. That fails under any guarantee other than at-least-once, even with an inferred contract.
        """
        verify, tracker = self._verify, self._tracker
        unexpected_topics = {
            entry: topic
            for entry in tracker.inputs[: tracker.required]
            if entry.copies and entry.outputs
            for topic, count in tracker.due(entry).items()
            if not count and tracker.outputs_of(entry, topic) and not self._stands_in_for_first_with_key(entry)
        }
        if not unexpected_topics:
            return
        is_stated, topic = verify.contract.is_complete, next(iter(unexpected_topics.values()))
        is_forbidden_second_outcome = verify.guarantee != "at-least-once" and any(
            tracker.expected(entry.number) for entry in unexpected_topics
        )
        place = "" if topic == ANYWHERE else f" in {topic or RESULTS}"
        evidence = f"has output{place}, but {'the contract allows' if is_stated else 'the baseline had'} none for it"
        first = next(iter(unexpected_topics))
        group = [_Explained(self.timelines.of(*place), causes.UNKNOWN) for place in unexpected_topics.items()]
        alternatives = {
            verify.topic_of(name) for alternative in verify.effective_contract.one_of for name in alternative
        }
        alternatives_taken = [
            name for name in sorted(alternatives) if tracker.due(first).get(name) and first.outputs_to(name)
        ]
        # The contract lets an input go to one of several destinations, and the first input went to two of them.
        if alternatives_taken and topic in alternatives:
            evidence = (
                f"has output in both {alternatives_taken[0] or RESULTS} and {topic or RESULTS}, which are alternatives"
            )
            group = [_Explained(timeline, explain_second_outcome(timeline)) for timeline, _ in group]
        summary = counted(len(unexpected_topics), "unexpected output")
        finding = self._finding("phantom", "fail", summary, group, evidence=evidence)
        if is_stated or is_forbidden_second_outcome:
            yield finding
        else:
            evidence = f"{finding.evidence} State which outputs are correct, with `expect`, `one-of` or `check`."
            yield replace(finding, severity="warn", evidence=evidence, doubt="may have wrong output")

    def _stands_in_for_first_with_key(self, entry: TrackedInput) -> bool:
        """Whether an input's output stands in for that of the first input with its `first-per` key.

        That clause describes a service that deduplicates, so a later input with the same key normally has no output. It
        may if it is the only one of its key with output, as when the first was dead-lettered or lost.
        """
        tracker, contract = self._tracker, self._verify.contract
        if not contract.first_per or tracker.expected(entry.number) or is_ignored(contract, entry):
            return False
        key = field_texts(entry.record, contract.first_per)
        peers = (peer for peer in tracker.inputs if field_texts(peer.record, contract.first_per) == key)
        with_output = [peer for peer in peers if tracker.outputs_of(peer, ANYWHERE) and not tracker.dead_letters(peer)]
        return with_output == [entry]

    def _unknown_outputs(self) -> Iterator[ServiceFinding]:
        """Report the output records that carry no input's ID.

        Under a complete contract, only the topics whose outputs it counts are checked, or else the main one. An output
        for a tombstone that the test sent is left out. If the test sends malformed inputs, nothing is reported, because
        any output without an ID may be for one of them.
        """
        unknown = [output for output in self._tracker.unmatched if output.topic]  # a store may hold other runs' rows
        if (contract := self._verify.contract).is_complete:
            unknown = [output for output in unknown if output.topic in (contract.counted or [self._verify.main_output])]
        if self._verify.has_tombstones:
            unknown = [output for output in unknown if not self._is_for_tombstone(output)]
        if unknown and not self._verify.injects_malformed:
            first, count = unknown[0], len(unknown)
            evidence = f"{first.topic}-{first.partition} offset {first.offset} carries the ID of no input."
            # Unless the user specified where the ID is, such an output may be a heartbeat or a summary.
            severity: Severity = "warn" if (self._verify.output_id or self._verify.id) == "auto" else "fail"
            yield ServiceFinding("phantom", severity, count, counted(count, "phantom record"), causes.UNKNOWN, evidence)

    def _is_for_tombstone(self, output: ServiceRecord) -> bool:
        """Whether an output is a tombstone, or has the key of one that had no ID for it."""
        keys = {entry.record.key for entry in self._tracker.inputs if entry.record.is_bare_tombstone}
        return (
            output.value is None or output.key in keys or any(readable(key) in readable_value(output) for key in keys)
        )

    def _finding(
        self,
        kind: Kind,
        severity: Severity,
        summary: str,
        group: Sequence[_Explained],
        *,
        evidence: str,
        count: int = 0,
    ) -> ServiceFinding:
        """Build the finding for inputs that share a cause. `evidence` continues a sentence about the first of them.

        If that input is in a partition, the finding also has a `Cell` for it and for each of its neighbors there, from
        which a report draws their expected and actual outputs. `count` defaults to the number of inputs.
        """
        entries, cause = list(dict.fromkeys(explained.timeline.entry for explained in group)), group[0].cause
        timeline_count = 1 if severity == "allowed" else TIMELINES_MAX
        timelines = tuple(self.timelines.shown(*explained) for explained in group[:timeline_count])
        tracker, first, affected = self._tracker, entries[0], set(entries)
        ids, count = tuple(tracker.first_id + entry.number for entry in entries), count or len(entries)
        name = tracker.id_text(first)
        if not first.offsets:
            subject = f"ID {name}, which the service acknowledged," if first.is_acknowledged else f"ID {name}"
            return ServiceFinding(
                kind, severity, count, summary, cause, f"{subject} {evidence}.", ids, histories=timelines
            )
        in_partition = [entry for entry in tracker.inputs if entry.offsets and entry.source == first.source]
        cells = tuple(
            Cell(
                id=tracker.first_id + entry.number,
                offset=entry.offsets[0],
                expected=tracker.expected(entry.number),
                outputs=len(entry.outputs),
                affected=entry in affected,
            )
            for entry in in_partition[max(0, in_partition.index(first) - _CELLS_BEFORE) :][:_CELLS]
        )
        evidence = f"{first.source} offset {first.offsets[0]} (ID {name}) {evidence}."
        partition = str(first.source)
        return ServiceFinding(
            kind, severity, count, summary, cause, evidence, ids, partition=partition, cells=cells, histories=timelines
        )


def crash_findings(verify: Verify, activity: Activity) -> Iterator[ServiceFinding]:
    """Report exits that the run did not request. A producer that exits with status 0 has simply finished."""
    crashes = [(time_us, event) for time_us, event in activity.exits() if event.status or verify.has_input]
    # `may_exit` says that the run injects an error that a client cannot retry. Exiting is a valid response to that, so
    # only an exit before the first fault is a crash.
    if verify.may_exit and activity.faults:
        crashes = [(time_us, event) for time_us, event in crashes if time_us < activity.faults[0].start_us]
    if crashes:
        time_us, first = crashes[0]
        evidence = f"{first.instance} exited with {describe_status(first.status)}"
        evidence += f": {first.last_line}" if first.last_line else "."
        summary = counted(len(crashes), "crash", "crashes")
        yield ServiceFinding("crash", "warn", len(crashes), summary, causes.explain_crash(activity, time_us), evidence)


def wrong_values(
    verify: Verify, activity: Activity, count: int, surplus: float, evidence: str, *, topics: Sequence[str] = ()
) -> ServiceFinding:
    """Return the finding for wrong values. `surplus` is positive for too much input, and negative for too little.

    `topics` are the destinations that hold the values. By default, any output topic may.
    """
    cause = causes.explain_wrong_value(verify, activity, surplus, topics or verify.output)
    # At-most-once permits a value that lacks records, but only numbers show which way a value is wrong.
    severity: Severity = "warn" if verify.guarantee == "at-most-once" and surplus < 0 else "fail"
    return ServiceFinding("value", severity, count, counted(count, "wrong final value"), cause, evidence)


def loss_severity(verify: Verify, cause: Cause) -> Severity:
    """Return what a loss means under the guarantee. At-most-once allows it, but warns if a setting would avoid it."""
    if verify.guarantee != "at-most-once":
        return "fail"
    return "warn" if cause.code in ("acks", "offset-reset") else "allowed"


def duplicate_severity(verify: Verify, cause: Cause) -> Severity:
    """Return what a duplicate means under the guarantee. At-least-once allows it, but warns if it was avoidable."""
    if verify.guarantee != "at-least-once":
        return "fail"
    return "allowed" if cause.code in ("reprocessed", "unknown") else "warn"
