"""Make a recording of a test, as `fencepost test` does of a service.

The test chose the IDs, so they may be absent or repeated.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.base.plain_text import shown
from fencepost.base.trace.histories import SendFailed
from fencepost.base.trace.programs import BatchReceived
from fencepost.service.recording.fields import field_texts
from fencepost.service.recording.given_ids import GivenIdFormat, GivenIds
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import ServiceRecord, readable_value
from fencepost.service.recording.sightings import failed_sends, sent_batches
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.verdict.comparison.assessment import Assessment, assess
from fencepost.testing.goals.goal import Goal
from fencepost.testing.goals.observation import Observation, TopicContents, Written

_ID_HINT = "Set id to what identifies an input: key, value, header:NAME or a JSON field"


class Unmatchable(Exception):
    """The IDs do not show which output belongs to which input. The message has the cause and the remedy."""


class RepeatedInput(Unmatchable):
    """Two inputs have the same ID."""


def place(record: ServiceRecord) -> str:
    """Return a record's position and its value, for a message."""
    value = readable_value(record)
    return f"{record.source}@{record.offset}" + (f" ({shown(value)})" if value else "")


def record_test(
    goal: Goal, observation: Observation, inputs: TopicContents, outputs: TopicContents
) -> tuple[Recording, Assessment]:
    """Return the recording of a test so far, and its outputs matched to its inputs. Raises Unmatchable."""
    verify, activity, now_us = goal.verify, observation.activity, observation.now_us
    id_format = GivenIdFormat(goal.id, goal.output_id or goal.id, goal.dead_letter_id, goal.id_pattern)
    table = _InputTable(goal, id_format, list(observation.leftovers()))
    for written in inputs.visible:
        table.add(written)
    for written in inputs.aborted:
        table.add_aborted(written)
    current = [written for written in outputs.visible if not table.is_for_earlier_test(written.record)]
    recording = Recording(
        first_id=0,
        cycle=0,
        inputs=table.entries,
        required=len(table.entries),
        outputs=[written.record for written in current],
        ending=Ending(healed_us=now_us, ended_us=now_us, progress_us=now_us, has_awaited_state=True),
        began_us=activity.began_us,
        stopped_us=now_us,
        faults=observation.faults(),
        given_ids=id_format,
    ).with_activity(activity, verify)
    assessment = assess(recording, verify)
    _require_matches(goal, assessment)
    for written in current:
        for number in assessment.numbers(written.record):
            for entry in (recording.inputs[number], assessment.tracker.inputs[number]):
                entry.arrivals_us.setdefault(written.record.topic, written.time_us)
                entry.output_us = min(entry.arrivals_us.values())
    return recording, assessment


def with_sent_batches(recording: Recording, observation: Observation, assessment: Assessment) -> Recording:
    """Add the IDs in each batch and in each failed send. Only causes need them, and decoding takes time."""
    batches = sent_batches(observation.activity.select(BatchReceived), assessment.numbers)
    failed = failed_sends(observation.activity.select(SendFailed), assessment.numbers)
    sightings = replace(recording.activity.sightings, batches=batches, failed_sends=failed)
    return replace(recording, activity=replace(recording.activity, sightings=sightings))


def _require_matches(goal: Goal, assessment: Assessment) -> None:
    """Reject a topic in which no record has an input's ID, because the goal may name the wrong field."""
    matched = {output.topic for entry in assessment.tracker.inputs for output in entry.outputs}
    for output in assessment.tracker.unmatched:
        if output.topic in goal.verify.contract.counted and output.topic not in matched:
            raise Unmatchable(
                f"no record of {output.topic} has an input's ID in {shown(goal.output_id or goal.id)}; one is "
                f"{place(output)}. Set output_id to the field that has it, or id_pattern to the part of the field"
            )


class _InputTable:
    """The inputs, each with its ID as its label. `leftovers` are those of earlier tests."""

    def __init__(self, goal: Goal, id_format: GivenIdFormat, leftovers: Sequence[ServiceRecord]) -> None:
        self.entries: list[TrackedInput] = []
        self._goal = goal
        self._needs_ids = goal.verify.contract.counts_outputs or goal.ordered or bool(goal.dead_letter or goal.require)
        self._numbers: dict[str, int] = {}
        self._ids = GivenIds(id_format, self._numbers)
        self._leftovers = {text: record for record in leftovers if (text := self._id_of(record)) is not None}
        self._leftover_ids = GivenIds(id_format, dict.fromkeys(self._leftovers, 0))

    def _id_of(self, record: ServiceRecord) -> str | None:
        return self._ids.input_id(record) if self._needs_ids else None

    def add(self, written: Written) -> None:
        """Add a committed input. Raises Unmatchable."""
        record, goal = written.record, self._goal
        text = self._id_of(record)
        if text is None and self._needs_ids:
            raise Unmatchable(f"{place(record)} has no ID in {shown(goal.id)}. {_ID_HINT}")
        if text in self._leftovers:
            raise Unmatchable(
                f"{place(record)} has the ID of {place(self._leftovers[text])}, which is from before this test and may "
                "have been processed during it. Give each test its own IDs or topics"
            )
        if text not in self._numbers:
            self._track(written, text).offsets.append(record.offset)
            return
        first = self.entries[self._numbers[text]]
        if not goal.first_per or field_texts(record, goal.first_per) != field_texts(first.record, goal.first_per):
            raise RepeatedInput(
                f"{place(first.record)} and {place(record)} have the same ID in {shown(goal.id)}. {_ID_HINT}. "
                "If the application must drop such a repeat, set first_per to that field, and require exactly-once"
            )
        first.injection = "duplicate"

    def add_aborted(self, written: Written) -> None:
        """Add an input of an aborted transaction, unless another transaction has repeated it."""
        text = self._id_of(written.record)
        if text not in self._numbers and text not in self._leftovers:
            self._track(written, text).injection = "aborted"

    def _track(self, written: Written, text: str | None) -> TrackedInput:
        record, number = written.record, len(self.entries)
        label = f"{record.source}@{record.offset}" if text is None else text
        self.entries.append(TrackedInput(number, record, written.time_us, partition=record.partition, label=label))
        if text is not None:
            self._numbers[text] = number
        return self.entries[-1]

    def is_for_earlier_test(self, output: ServiceRecord) -> bool:
        """Whether an output has the ID of a leftover, and none of this test's."""

        def found(ids: GivenIds) -> Iterator[object]:
            for _, text in ids.id_parts(output, anywhere=output.topic in self._goal.dead_letter):
                yield from ids.find_ids(text, len(self.entries))

        return bool(self._leftovers) and any(found(self._leftover_ids)) and not any(found(self._ids))
