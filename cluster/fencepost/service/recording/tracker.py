"""Match a service's outputs to its inputs by ID, and count them per destination.

The record ledger knows what the service fetched, committed and wrote. It cannot know which output belongs to which
input, because that depends on their contents.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field

from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.program import Injection
from fencepost.service.recording.records import ServiceRecord

ANYWHERE = "*"
"""In place of a destination: all of them together, apart from dead-letter topics."""


@dataclass(slots=True, eq=False)
class TrackedInput:
    """One input. `output_us` is when its first output was seen.

    An input in a topic has the `offsets` of its committed copies. One that was submitted to the service directly has
    no position, and the service owes output for it only if it `is_acknowledged`.
    """

    number: int
    record: ServiceRecord
    sent_us: int
    injection: Injection | None = None
    partition: int = -1
    offsets: list[int] = field(default_factory=list)
    outputs: list[ServiceRecord] = field(default_factory=list)
    output_us: int | None = None
    is_acknowledged: bool = False
    acknowledged_us: int = 0
    relayed: list[ServiceRecord] = field(default_factory=list)
    """The records with its ID in topics between the parts of the service."""

    first_output: ServiceRecord | None = None
    submissions: int = 1
    """How many times a feed tried to submit the input. The service may have received every attempt."""

    label: str = ""
    """The ID of an input that the user wrote. Generated inputs have numbers."""

    stored_us: int = 0
    arrivals_us: dict[str, int] = field(default_factory=dict)
    """When its first output was seen in each destination."""

    def arrival_us(self, topic: str) -> int | None:
        """Return when it got the output that it has in a destination. Older recordings have one time for all."""
        has_output = self.outputs if topic == ANYWHERE else self.outputs_to(topic)
        return self.arrivals_us.get(topic, self.output_us) if has_output else None

    @property
    def source(self) -> TopicPartition:
        """The input's partition. All directly submitted inputs have the same one."""
        return TopicPartition(self.record.topic, self.partition)

    @property
    def copies(self) -> int:
        """How many times the service was given this input."""
        return len(self.offsets) or int(self.is_acknowledged)

    def outputs_to(self, topic: str) -> list[ServiceRecord]:
        """Return the input's outputs in one destination."""
        return [output for output in self.outputs if output.topic == topic]

    def outputs_in(self, topic: str) -> list[ServiceRecord]:
        """Return the input's rows and its outputs in one topic, oldest first. This leaves out dead letters."""
        return sorted(
            (output for output in self.outputs if output.topic in ("", topic)), key=lambda output: output.order
        )


@dataclass(slots=True)
class InputTracker:
    """All inputs and outputs of a run. Only the first `required` inputs must have been processed when it ends.

    Inputs come in rounds of `round_size`, with one record for each input topic. `rule` returns the outputs that
    are due for an input, by topic. Without one, `yields` has their number in all destinations together.
    """

    first_id: int
    yields: Sequence[int] = (1,)
    inputs: list[TrackedInput] = field(default_factory=list)
    outputs: list[ServiceRecord] = field(default_factory=list)
    unmatched: list[ServiceRecord] = field(default_factory=list)
    required: int = 0
    round_size: int = 1
    rule: Callable[[TrackedInput], Mapping[str, int]] | None = None
    dead_letter_topics: frozenset[str] = frozenset()
    sinks: frozenset[str] = frozenset()
    routes: Sequence[str] = ()
    """The destinations of `one-of`."""

    equal_outputs: frozenset[str] = frozenset()
    """The destinations in which equal outputs of one input are normal, and not copies of each other."""

    shared_outputs: set[ServiceRecord] = field(default_factory=set)
    """The outputs that have the IDs of several inputs."""

    def id_text(self, entry: TrackedInput) -> str:
        """Return an input's ID for a message."""
        return shown(entry.label) or str(self.first_id + entry.number)

    def due(self, entry: TrackedInput) -> Mapping[str, int]:
        """Return how many outputs an input should have in each destination."""
        if entry.record.is_bare_tombstone:
            return {}
        return self.rule(entry) if self.rule else {ANYWHERE: self.yields[entry.number % len(self.yields)]}

    def expected(self, number: int) -> int:
        """Return how many outputs an input should yield in all."""
        return sum(self.due(self.inputs[number]).values())

    def outputs_of(self, entry: TrackedInput, topic: str) -> list[ServiceRecord]:
        """Return an input's outputs in one destination, or ANYWHERE."""
        if topic != ANYWHERE:
            return entry.outputs_to(topic)
        return [output for output in entry.outputs if output.topic not in self.dead_letter_topics]

    def count(self, entry: TrackedInput, topic: str) -> int:
        """Count outputs without their copies, so that a duplicate cannot make up for a missing sibling."""
        outputs = self.outputs_of(entry, topic)
        distinct = [self.content(output) for output in outputs if output.topic not in self.equal_outputs]
        return len(outputs) - len(distinct) + len(set(distinct))

    def content(self, output: ServiceRecord) -> Hashable:
        """Return what copies of an output have in common. HTTP clients put new trace headers on each attempt."""
        return output.topic, output.key, output.value, () if output.topic in self.sinks else output.headers

    def dead_letters(self, entry: TrackedInput) -> list[ServiceRecord]:
        """Return an input's records in dead-letter topics."""
        return [output for output in entry.outputs if output.topic in self.dead_letter_topics]

    def add_output(self, record: ServiceRecord, numbers: Sequence[int], now_us: int) -> bool:
        """Record an output. Return whether it is the first for some input."""
        self.outputs.append(record)
        self._assign(record, numbers)
        first_for = [self.inputs[number] for number in numbers if self.inputs[number].output_us is None]
        for entry in first_for:
            entry.output_us, entry.first_output = now_us, record
        return bool(first_for)

    def match_again(self, numbers_of: Callable[[ServiceRecord], Sequence[int]]) -> None:
        """Assign every output to other inputs. The times at which outputs were seen stay as they are."""
        self.shared_outputs.clear()
        for outputs in (self.unmatched, *(entry.outputs for entry in self.inputs)):
            outputs.clear()
        for record in self.outputs:
            self._assign(record, numbers_of(record))

    def _assign(self, record: ServiceRecord, numbers: Sequence[int]) -> None:
        if not numbers:
            self.unmatched.append(record)
        elif len(numbers) > 1:
            self.shared_outputs.add(record)
        for number in numbers:
            self.inputs[number].outputs.append(record)

    def clear_outputs(self, *, rows_only: bool = False) -> None:
        """Clear the outputs, or only those of the results command, before they are read again."""
        for outputs in (self.outputs, self.unmatched, *(entry.outputs for entry in self.inputs)):
            outputs[:] = [output for output in outputs if rows_only and output.topic]

    @property
    def has_matches(self) -> bool:
        """Whether any output has carried an input's ID."""
        return any(entry.output_us is not None for entry in self.inputs)

    def incomplete(self, entry: TrackedInput) -> list[str]:
        """Return the destinations in which an input has fewer outputs than are due."""
        return [topic for topic, count in self.due(entry).items() if self.count(entry, topic) < count]

    def lacks_output(self, entry: TrackedInput) -> bool:
        """Whether an input has neither all its outputs nor a dead letter."""
        return bool(self.incomplete(entry)) and not self.dead_letters(entry)

    def round_of(self, entry: TrackedInput) -> list[TrackedInput]:
        """Return an input and those that a service may join it with."""
        first = entry.number - entry.number % self.round_size
        return self.inputs[first : first + self.round_size]

    def overtaken_us(self, entry: TrackedInput) -> int | None:
        """Return when the next input of the same partition that has all its output got the first."""
        later = (self.inputs[number] for number in range(entry.number + 1, len(self.inputs)))
        complete = (other for other in later if other.outputs and not self.lacks_output(other))
        return next((other.output_us for other in complete if other.source == entry.source), None)

    def passed_us(self, entry: TrackedInput, topic: str) -> int | None:
        """Return when a destination moved past an input: a later one of its partition has all its output there.

        Any alternative counts for an input that has taken none. If no input ever has all its output, a part suffices.
        """
        topics = self.routes if topic in self.routes and not any(map(entry.outputs_to, self.routes)) else [topic]
        partial_us = None
        for later in self.inputs[entry.number + 1 :]:
            for name in topics if later.outputs and later.source == entry.source else ():
                if self._is_complete_in(later, name):
                    return later.arrival_us(name)
                partial_us = partial_us or later.arrival_us(name)
        is_settled = partial_us and not any(self._is_complete_in(other, topic) for other in self.inputs)
        return partial_us if is_settled else None

    def has_moved_past(self, entry: TrackedInput, topic: str) -> bool:
        """Whether an input can no longer be waiting for a destination.

        Its way is unknown until it has output, so each alternative that its partition uses must have a later input.
        """
        if not self.passed_us(entry, topic):
            return False
        if topic != ANYWHERE and (topic not in self.routes or any(map(entry.outputs_to, self.routes))):
            return True
        peers = (peer for peer in self.inputs if peer.source == entry.source)
        latest = {output.topic: peer.number for peer in peers for output in self.outputs_of(peer, ANYWHERE)}
        return all(number > entry.number for name, number in latest.items() if topic == ANYWHERE or name in self.routes)

    def _is_complete_in(self, entry: TrackedInput, topic: str) -> bool:
        return self.count(entry, topic) >= max(1, self.due(entry).get(topic, 0))
