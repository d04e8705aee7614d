"""Match a service's outputs to its inputs, and learn how many outputs each input should yield."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from fencepost.scenario.language.program import Injection
from fencepost.scenario.service.records import Record

_REPETITIONS_MIN = 4
"""How often a pattern other than the input cycle must repeat before it counts as a filter and not as loss."""


@dataclass(slots=True)
class Entry:
    """One input. `offsets` are its committed copies in the input topic; `output_us` is when its output was seen."""

    number: int
    record: Record
    sent_us: int
    injection: Injection | None = None
    partition: int = -1
    offsets: list[int] = field(default_factory=list)
    outputs: list[Record] = field(default_factory=list)
    output_us: int | None = None

    @property
    def distinct_outputs(self) -> int:
        """The number of outputs without exact copies, so that a duplicate cannot make up for a missing sibling."""
        return len({(output.topic, output.key, output.value, output.headers) for output in self.outputs})


@dataclass(slots=True)
class Ledger:
    """All inputs and outputs of a run. Only the first `required` inputs must have been processed when it ends."""

    first_id: int
    yields: Sequence[int] = (1,)
    entries: list[Entry] = field(default_factory=list)
    outputs: list[Record] = field(default_factory=list)
    unmatched: list[Record] = field(default_factory=list)
    required: int = 0

    def expected(self, number: int) -> int:
        """Return how many outputs an input should yield."""
        return self.yields[number % len(self.yields)]

    def add_output(self, record: Record, numbers: Sequence[int], now_us: int) -> bool:
        """Record an output. Return whether it is the first for some input."""
        self.outputs.append(record)
        if not numbers:
            self.unmatched.append(record)
        is_new = False
        for number in numbers:
            entry = self.entries[number]
            entry.outputs.append(record)
            if entry.output_us is None:
                entry.output_us, is_new = now_us, True
        return is_new

    def clear_outputs(self) -> None:
        """Clear the outputs before they are read again."""
        self.outputs.clear()
        self.unmatched.clear()
        for entry in self.entries:
            entry.outputs.clear()

    def lacks_output(self, entry: Entry) -> bool:
        """Whether an input has fewer outputs than it should yield."""
        return entry.distinct_outputs < self.expected(entry.number)

    def is_overtaken(self, entry: Entry) -> bool:
        """Whether a later input of the same partition has output."""
        return any(later.outputs and later.partition == entry.partition for later in self.entries[entry.number + 1 :])


def learn_yields(counts: Sequence[int], cycle: int) -> tuple[int, ...]:
    """Return the repeating pattern in the output counts of a fault-free run.

    Without an exact pattern, an input is expected to yield output if any input with the same content did.
    """
    for period in range(1, len(counts) // _REPETITIONS_MIN + 1):
        if counts[period:] == counts[:-period]:
            return tuple(counts[:period])
    return tuple(min(filter(None, counts[start::cycle]), default=0) for start in range(cycle))
