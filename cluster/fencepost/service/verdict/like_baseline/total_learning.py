"""Recognize running totals in a baseline whose output carries an input's ID, such as a balance after each payment.

The baseline sends the input cycle twice. A number is a total if the outputs can be grouped so that it starts at zero in
each group, and each input adds the same amount in both cycles.

A number that every input raises by the same step, across all output, is left out: it looks like a row number, which
may skip or restart after a fault.
"""

from __future__ import annotations

import math
import operator
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.output_numbers import magnitudes, output_text
from fencepost.service.recording.records import RecordFormat
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.result import RunningTotal

_WORD = re.compile(r"[\w.@-]+")
_WORDS_MAX = 200
_GROWTH_MIN = 1.5
_PAIRS_MIN = 8
_GROWN_ROWS_MIN = 3  # most of the baseline's input is sent at once, so only its first rows are seen to change

_Values = Mapping[TrackedInput, float]
_Amounts = tuple[tuple[int, float], ...]
"""For each input of the cycle, the number of its group and the amount that it adds to that group's total."""


class TotalLearner:
    """Finds running totals among the numbers in the last output of each input of a fault-free run."""

    def __init__(self, verify: Verify, tracker: InputTracker, records: RecordFormat) -> None:
        """Collect the numbers in each input's last output that may be running totals, such as a balance.

        The run has no faults, and sends the same cycle of inputs twice, with new IDs.
        """
        self._tracker = tracker
        self._cycle = records.cycle
        last = (
            (entry, main_outputs[-1])
            for entry in tracker.inputs
            if (main_outputs := entry.outputs_in(verify.main_output))
        )
        self._outputs = dict(sorted(last, key=lambda pair: pair[1].order))
        self._texts = {entry: output_text(records, output) for entry, output in self._outputs.items()}
        self._records = records
        fields: dict[str, dict[TrackedInput, float]] = defaultdict(dict)
        for entry, text in self._texts.items():
            for name, number in magnitudes(text).items():
                fields[name][entry] = number
        # Keep the numeric fields that may be totals, each with its value in every input's last output.
        self._fields: dict[str, _Values] = {}
        for name, values in fields.items():
            if not self._holds_between_cycles(values, operator.lt):
                continue  # a total is larger in the second cycle
            repeats_other_field = any(values.items() <= other.items() for other in self._fields.values())
            if not repeats_other_field:
                self._fields[name] = values

    def learn(self) -> tuple[tuple[RunningTotal, ...], bool]:
        """Return the running totals among the output's numbers, and whether there may also be an unrecognized one.

        The run sends the same cycle of inputs twice. A number may be an unrecognized total if it grows by a factor of
        `_GROWTH_MIN` from the first cycle to the second, or while it is in one row of the data store. A timestamp grows
        too little for that.
        """
        totals = {name: total for name, values in self._fields.items() if (total := self._as_total(name, values))}
        others = (values for name, values in self._fields.items() if name not in totals)
        has_other = any(
            self._holds_between_cycles(values, lambda first, second: 0 < _GROWTH_MIN * first <= second)
            for values in others
        )
        return tuple(totals.values()), has_other or self._has_growing_rows()

    def _holds_between_cycles(self, values: _Values, compare: Callable[[float, float], bool]) -> bool:
        """Whether `compare` holds for three in four inputs, between their values in the first and the second cycle.

        The run sends the same `_cycle` inputs twice, so an input and the one `_cycle` later have the same contents. Too
        few inputs with a value in both cycles prove nothing.
        """
        by_number = {entry.number: value for entry, value in values.items()}
        both = [number for number in range(self._cycle) if number in by_number and number + self._cycle in by_number]
        count = sum(compare(by_number[number], by_number[number + self._cycle]) for number in both)
        return len(both) >= min(_PAIRS_MIN, self._cycle) and 4 * count >= 3 * len(both)

    def _has_growing_rows(self) -> bool:
        """Whether several rows of the data store have a number that grew a lot after the row was first seen.

        That suggests a total. For example, the user's query may list each payment with its account's current balance,
        so that a payment's row changes with every later payment. A row is an output without a topic, and `_texts` has
        each input's last output.
        """
        grown = 0
        for entry, text in self._texts.items():
            if entry.first_output and not entry.first_output.topic:
                first, last = magnitudes(output_text(self._records, entry.first_output)), magnitudes(text)
                grown += any(0 < _GROWTH_MIN * value <= last.get(name, 0) for name, value in first.items())
        return grown >= _GROWN_ROWS_MIN

    def _as_total(self, name: str, values: _Values) -> RunningTotal | None:
        """Return the running total that explains the values of a field, or None if no grouping of the outputs does.

        A grouping, such as by key, fits if each input adds the same amount to its group's total in both cycles of the
        input. The result has each input's group and amount. An offset or a row number grows too, but is not a total.
        """
        # An input without an output of its own may add to the total of whichever input is processed next.
        has_one_output = all(self._tracker.expected(entry.number) == 1 for entry in self._tracker.inputs)
        if not has_one_output or _is_offset(values):
            return None
        ascending = dict(sorted(values.items(), key=operator.itemgetter(1)))
        amounts_by_grouping = filter(None, (self._amounts(ascending, groups) for groups in self._groupings()))
        # Equal totals of several groups also fit a single group to which most inputs add nothing.
        best = min(amounts_by_grouping, key=_count_zero_amounts, default=())
        most_inputs_add = 2 * _count_zero_amounts(best) < len(best)
        is_like_row_number = len(set(best)) <= 1  # one group, in which every input adds the same
        return RunningTotal(name, best) if most_inputs_add and not is_like_row_number else None

    def _groupings(self) -> Iterator[Mapping[TrackedInput, Hashable]]:
        """Yield each way to group the inputs that may share a running total, as a map from an input to its group.

        There may be one total for all, one for each output key, one for each input key, or one for each word at some
        position of the output's value, such as an account's name. Positions count from either end.
        """
        yield dict.fromkeys(self._outputs)
        yield {entry: output.key for entry, output in self._outputs.items()}
        yield {entry: entry.record.key for entry in self._outputs}
        words = {entry: _WORD.findall(text) for entry, text in self._texts.items()}
        count = min(_WORDS_MAX, *map(len, words.values()))
        for position in range(-count, count):
            yield {entry: entry_words[position] for entry, entry_words in words.items()}

    def _amounts(self, ascending: _Values, groups: Mapping[TrackedInput, Hashable]) -> _Amounts:
        """Return the group and the amount of each input of the cycle, or nothing if they differ between the two cycles.

        The run sends the same `_cycle` inputs twice. `ascending` has each input's value of one field, smallest first.
        An input's amount is the distance of its value from the next smaller one in its group, or from zero. For
        example, the values 5, 8, 13 and 16 in one group, with a cycle of two inputs, give the amounts 5 and 3 twice.
        """
        group_numbers: dict[Hashable, int] = {}
        total_by_group: dict[int, float] = defaultdict(float)
        by_position: dict[int, tuple[int, float]] = {}
        for entry, value in ascending.items():
            group = group_numbers.setdefault(groups[entry], len(group_numbers))
            amount = round(value - total_by_group[group], 8)
            total_by_group[group] = value
            first_group, first_amount = by_position.setdefault(entry.number % self._cycle, (group, amount))
            if group != first_group or not math.isclose(amount, first_amount, abs_tol=1e-6):
                return ()
        if len(by_position) != self._cycle:
            return ()
        return tuple(by_position[position] for position in range(self._cycle))


def _is_offset(values: _Values) -> bool:
    """Whether a field is always its input's offset, or always the next offset. Either grows without being a total."""
    distances = {value - entry.offsets[0] for entry, value in values.items() if entry.offsets}
    return len(distances) == 1 and distances <= {0, 1}


def _count_zero_amounts(amounts: _Amounts) -> int:
    """Return how many inputs add nothing."""
    return sum(not amount for _, amount in amounts)
