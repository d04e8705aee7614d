"""Assign outputs to inputs by the ID that a goal names. The test chose the IDs, so they may be absent or repeated."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import re2

from fencepost.base.plain_text import shown
from fencepost.service.recording.fields import field_text, field_texts
from fencepost.service.recording.records import ServiceRecord, readable_value
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.testing.goals.goal import Goal
from fencepost.testing.goals.observation import TopicContents, Written

_ID_HINT = "Set id to what identifies an input: key, value, header:NAME or a JSON field"
_DEAD_LETTER_HINT = "Give it the key or a header of its input, and set id to that"


class Unmatchable(Exception):
    """The IDs do not show which output belongs to which input. The message has the cause and the remedy."""


def place(record: ServiceRecord) -> str:
    """Return a record's position and its value, for a message."""
    value = readable_value(record)
    return f"{record.source}@{record.offset}" + (f" ({shown(value)})" if value else "")


def match(
    goal: Goal, inputs: TopicContents, outputs: TopicContents, leftovers: Iterable[ServiceRecord]
) -> InputTracker:
    """Return the inputs with their outputs. Raises Unmatchable."""
    matcher = _Matcher(goal, leftovers)
    for written in inputs.visible:
        matcher.add_input(written)
    for written in inputs.aborted:
        matcher.add_aborted(written)
    for written in outputs.visible:
        matcher.add_output(written)
    matcher.require_matches()
    return matcher.tracker


class _Matcher:
    def __init__(self, goal: Goal, leftovers: Iterable[ServiceRecord]) -> None:
        self.tracker = InputTracker(first_id=0)
        self._goal = goal
        self._contract = goal.as_verify().contract
        self._needs_ids = self._contract.counts_outputs or goal.ordered or bool(goal.dead_letter or goal.require)
        self._pattern = re2.compile(goal.id_pattern) if goal.id_pattern else None
        self._by_id: dict[str | None, TrackedInput] = {}
        self._leftovers = {text: one for one in leftovers if (text := self._id(one, goal.id)) is not None}

    def _id(self, record: ServiceRecord, name: str) -> str | None:
        return next(self._ids(record, name), None)

    def _ids(self, record: ServiceRecord, name: str) -> Iterator[str]:
        text = field_text(record, name) if self._needs_ids else None
        if text is not None and self._pattern is not None:
            yield from (found.group(min(1, self._pattern.groups)) for found in self._pattern.finditer(text))
        elif text is not None:
            yield text

    def _dead_letter_id(self, letter: ServiceRecord, name: str) -> str | None:
        """Return the ID of the input that a dead letter is for. Its error text may quote others."""
        inputs = {text: self._by_id[text].record for text in self._ids(letter, name) if text in self._by_id}
        if len(inputs) <= 1:
            return self._id(letter, name)
        own = [text for text, one in inputs.items() if one.value and one.value in (letter.value or b"")] or [*inputs]
        if len(own) > 1:
            own = [text for text in own if letter.key is not None and inputs[text].key == letter.key]
        if len(own) != 1:
            raise Unmatchable(f"the dead letter {place(letter)} has the IDs of several inputs. {_DEAD_LETTER_HINT}")
        return own[0]

    def add_input(self, written: Written) -> None:
        record, goal = written.record, self._goal
        text = self._id(record, goal.id)
        if text is None and self._needs_ids:
            raise Unmatchable(f"{place(record)} has no ID in {shown(goal.id)}. {_ID_HINT}")
        if text in self._leftovers:
            raise Unmatchable(
                f"{place(record)} has the ID of {place(self._leftovers[text])}, which is from before this test and may "
                "have been processed during it. Give each test its own IDs or topics"
            )
        if (first := self._by_id.get(text)) is None:
            self._track(written, text).offsets.append(record.offset)
        elif goal.first_per and field_texts(record, goal.first_per) == field_texts(first.record, goal.first_per):
            first.injection = "duplicate"
        else:
            raise Unmatchable(
                f"{place(first.record)} and {place(record)} have the same ID in {shown(goal.id)}. {_ID_HINT}. "
                "If the application must drop such a repeat, set first_per to that field, and require exactly-once"
            )

    def add_aborted(self, written: Written) -> None:
        """Track an input of an aborted transaction, unless another transaction has repeated it."""
        text = self._id(written.record, self._goal.id)
        if text not in self._by_id and text not in self._leftovers:
            self._track(written, text).injection = "aborted"

    def _track(self, written: Written, text: str | None) -> TrackedInput:
        record, tracker = written.record, self.tracker
        label = f"{record.source}@{record.offset}" if text is None else text
        entry = TrackedInput(len(tracker.inputs), record, written.time_us, partition=record.partition, label=label)
        tracker.inputs.append(entry)
        tracker.required += 1
        if text is not None:
            self._by_id[text] = entry
        return entry

    def add_output(self, written: Written) -> None:
        record, goal = written.record, self._goal
        texts = [self._id(record, goal.output_id or goal.id)]
        if record.topic in goal.dead_letter:  # it is usually a copy of the input
            copied = self._dead_letter_id(record, goal.id)
            is_known = copied in self._by_id
            texts = [copied] if is_known else [copied, self._dead_letter_id(record, goal.output_id or goal.id)]
        numbers = [self._by_id[text].number for text in texts if text in self._by_id]
        if numbers or self._leftovers.keys().isdisjoint(texts):
            self.tracker.add_output(record, numbers[:1], written.time_us)

    def require_matches(self) -> None:
        """Reject a topic in which no record has an input's ID, because the goal may name the wrong field."""
        goal, tracker = self._goal, self.tracker
        matched = {output.topic for entry in tracker.inputs for output in entry.outputs}
        with_ids = {*self._contract.counted, *goal.dead_letter}
        for output in tracker.unmatched:
            if output.topic in with_ids - matched:
                remedy = "Set output_id to the field that has it, or id_pattern to the part of the field"
                if output.topic in goal.dead_letter:
                    remedy = f"{_DEAD_LETTER_HINT}. Or set id to value, and id_pattern to the form of an ID"
                raise Unmatchable(
                    f"no record of {output.topic} has an input's ID in {shown(goal.output_id or goal.id)}; one is "
                    f"{place(output)}. {remedy}"
                )
