"""Lists the significant differences between the results of two variants, most important first.

The web UI ranks the same figures in `app/figures.js`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.result import RunResult


class _Figure(NamedTuple):
    """A figure to compare. A difference counts only if it reaches both `least` and `share` of the larger value."""

    name: str
    value: Callable[[RunResult], Amount | int | None]
    least: float = 1
    share: float = 0.2
    format_value: Callable[[float], str] = "{:,.0f}".format

    def amount(self, run: RunResult) -> Amount | None:
        value = self.value(run)
        return Amount(value) if isinstance(value, int) else value

    def text(self, run: RunResult) -> str:
        amount = self.amount(run)
        return "unknown" if amount is None else amount.phrase(self.format_value)


def _longest_write_wait(run: RunResult) -> Amount:
    return Amount.greatest([delay.longest for delay in run.delays if delay.kind == "producer"])


def _time_without_writes(run: RunResult) -> Amount:
    return Amount.greatest([topic.unwritable for topic in run.topics])


_FIGURES = (
    _Figure("Acknowledged records lost", lambda run: run.lost if run.is_read_back else None),
    _Figure("Records skipped", lambda run: sum(group.skipped for group in run.groups)),
    _Figure("Duplicate records", lambda run: run.duplicates if run.is_read_back else None),
    _Figure("Records processed twice", lambda run: sum(group.repeated for group in run.groups)),
    _Figure("Records behind an open transaction", lambda run: sum(topic.blocked for topic in run.records)),
    _Figure("Sends that were not acknowledged", lambda run: run.failed + run.unknown),
    _Figure("Longest wait for a write", _longest_write_wait, share=0.25, format_value=wait_text),
    _Figure("Total time without writes", _time_without_writes, format_value=wait_text),
    _Figure("Records acknowledged", lambda run: run.acked, 3, 0.05),
    _Figure("Records consumed", lambda run: run.consumed, 3, 0.05),
)


def changed_figures(before: RunResult, after: RunResult) -> list[str]:
    """Return lines such as `Records skipped: 0 → 10`."""
    lines = []
    for figure in _FIGURES:
        old, new = figure.amount(before), figure.amount(after)
        if old is None or new is None:
            is_significant = old != new
        else:
            is_significant = abs(new.value - old.value) >= max(figure.least, figure.share * max(old.value, new.value))
        if is_significant:
            lines.append(f"{figure.name}: {figure.text(before)} → {figure.text(after)}")
    return lines
