"""Check a running total in output that carries an input's ID, such as an account's balance after each payment.

The baseline sends the input cycle twice. A number is a total if the outputs can be grouped so that it starts at zero in
each group, and each input adds the same amount in both cycles. In other runs, every group must end with the sum of its
inputs, in whichever order they were processed.

A single count of all outputs is not checked: it looks like a row number, which may skip or restart after a fault.
"""

from __future__ import annotations

import itertools
import math
import operator
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace

from fencepost.base.plain_text import shown
from fencepost.scenario.language.program import Verify
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.aggregates import IDS_HINT, NUMBER, wrong_values
from fencepost.scenario.service.records import RecordFormat, ServiceRecord, readable
from fencepost.scenario.service.result import RunningTotal, ServiceFinding
from fencepost.scenario.service.tracker import InputTracker, TrackedInput

_WORD = re.compile(r"[\w.@-]+")
_WORDS_MAX = 200
_GROWTH_MIN = 1.5
_TOLERANCE = 1e-6


class Totals:
    """The numbers in the outputs of one run. A `field` is a word's position in the value, from either end."""

    def __init__(self, verify: Verify, tracker: InputTracker, records: RecordFormat) -> None:
        self._verify = verify
        self._tracker = tracker
        self._records = records
        self._outputs = {entry: found for entry in tracker.inputs if (found := entry.outputs_in(verify.main_output))}

    def has_growing_number(self) -> bool:
        """Whether the second cycle of a fault-free run about doubles some number, unlike a timestamp."""
        return bool(self._fields_where(lambda first, second: 0 < _GROWTH_MIN * first <= second))

    def learn(self) -> RunningTotal | None:
        """Return the first total of a fault-free run."""
        # An input without an output of its own may add to the total of whichever input is processed next.
        if set(self._tracker.yields) != {1}:
            return None
        oldest_first = sorted(self._outputs.items(), key=lambda each: each[1][-1].order)
        numbers = {entry: self._numbers(outputs[-1]) for entry, outputs in oldest_first}
        for field in self._fields_where(operator.ne):
            found = ((entry, each[field]) for entry, each in numbers.items() if field in each)
            values = dict(sorted(found, key=operator.itemgetter(1)))
            for groups in self._groupings():
                if inputs := self._amounts(values, groups):
                    return RunningTotal(field, inputs)
        return None

    def findings(self, activity: Activity) -> list[ServiceFinding]:
        """Compare each group's highest value with the sum of its inputs."""
        if self._verify.compare != "auto" or not (wrong := list(self._wrong_totals())):
            return []
        group, actual, expected = wrong[0]
        name = f"the total for {shown(group)}" if group else "the total"
        evidence = f"{name} reaches {actual:.12g}, but its inputs add up to {expected:.12g}. {IDS_HINT}"
        surplus = sum(actual - expected for _, actual, expected in wrong)
        finding = wrong_values(self._verify, activity, len(wrong), surplus, evidence)
        # A total over a time window drops by itself.
        return [replace(finding, severity="warn") if surplus < 0 and finding.cause.code == "unknown" else finding]

    def _wrong_totals(self) -> Iterator[tuple[str, float, float]]:
        if (total := self._verify.learned.total) is None:
            return
        highest: dict[str, float] = defaultdict(float)
        starts: dict[str, float] = {}
        least: dict[str, float] = defaultdict(float)
        most: dict[str, float] = defaultdict(float)
        for entry, (group, amount) in zip(self._tracker.inputs, itertools.cycle(total.inputs)):
            most[group] += amount * self._most_counts(entry)
            numbers = map(self._numbers, self._outputs.get(entry, ()))
            if values := [each[total.field] for each in numbers if total.field in each]:
                least[group] += amount
                highest[group] = max(highest[group], *values)
                starts[group] = min(starts.get(group, math.inf), min(values) - amount)
        # A data store that outlives a schedule continues every total from its earlier value.
        is_new = any(least[group] and _is_close(start, 0) for group, start in starts.items())
        for group, actual in highest.items():
            start = 0 if is_new else starts[group]
            if not _is_close(actual, expected := min(max(actual, start + least[group]), start + most[group])):
                yield group, actual, expected

    def _most_counts(self, entry: TrackedInput) -> int:
        """Return how often a correct service may have counted an input. One that it passed over may have counted."""
        is_handled = entry.outputs or self._tracker.overtaken_us(entry) is not None
        return max(entry.copies, entry.submissions) if is_handled else 0

    def _fields_where(self, compare: Callable[[float, float], bool]) -> list[int]:
        """Return the numbers whose values in the first and the second cycle mostly satisfy a comparison."""
        numbers = {entry.number: self._numbers(outputs[-1]) for entry, outputs in self._outputs.items()}
        cycle = self._records.cycle
        pairs = [(numbers[at], numbers[at + cycle]) for at in range(cycle) if at in numbers and at + cycle in numbers]
        counts = Counter(
            field for one, other in pairs for field in one if field in other and compare(one[field], other[field])
        )
        return [field for field, count in counts.items() if 2 * count > len(pairs)]

    def _groupings(self) -> Iterator[Mapping[TrackedInput, str]]:
        """Yield what a total may belong to: all output, the output's key, the input's key, or a word of the value."""
        last = {entry: outputs[-1] for entry, outputs in self._outputs.items()}
        yield dict.fromkeys(last, "")
        yield {entry: f"key {readable(output.key)}" for entry, output in last.items()}
        yield {entry: f"key {readable(entry.record.key)}" for entry in last}
        words = {entry: self._words(output) for entry, output in last.items()}
        for field in next(iter(words.values())):
            yield {entry: found.get(field, "") for entry, found in words.items()}

    def _amounts(
        self, values: Mapping[TrackedInput, float], groups: Mapping[TrackedInput, str]
    ) -> tuple[tuple[str, float], ...]:
        """Return each input's group and amount, or nothing if they do not repeat. `values` must be ascending."""
        latest: dict[str, float] = defaultdict(float)
        seen: dict[int, tuple[str, float]] = {}
        for entry, value in values.items():
            group = groups[entry]
            amount, latest[group] = value - latest[group], value
            first_group, first_amount = seen.setdefault(entry.number % self._records.cycle, (group, amount))
            if group != first_group or not _is_close(amount, first_amount):
                return ()
        is_row_number = len(latest) == 1 and {amount for _, amount in seen.values()} == {1}
        return () if is_row_number or len(seen) < self._records.cycle else tuple(seen[at] for at in sorted(seen))

    def _words(self, output: ServiceRecord) -> dict[int, str]:
        words = _WORD.findall(self._records.value_text(output))
        count = min(len(words), _WORDS_MAX)
        return {field: words[field].rstrip(".") for field in (*range(count), *range(-count, 0))}

    def _numbers(self, output: ServiceRecord) -> dict[int, float]:
        return {field: abs(float(word)) for field, word in self._words(output).items() if NUMBER.fullmatch(word)}


def _is_close(first: float, second: float) -> bool:
    return math.isclose(first, second, abs_tol=_TOLERANCE)
