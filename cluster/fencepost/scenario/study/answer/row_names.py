"""Names the rows of a table by their settings, for a sentence that concerns only some of them."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

from fencepost.analysis.report.figures.table import Row, Table
from fencepost.base.plain_text import shown
from fencepost.scenario.study.outcome import Outcome

VARIANT, FAILURE = "variant", "failure"
"""The headings that are no settings."""

_ROWS_NAMED_MAX = 4


def with_rows(
    table: Table, runs_by_row: Sequence[Sequence[Outcome]], texts_of: Callable[[Outcome], Iterable[str]]
) -> Iterator[str]:
    """Yield each distinct text of the runs, followed by its rows, as in `(acks=1: 2 of 6 runs)`."""
    run_counts: defaultdict[str, Counter[int]] = defaultdict(Counter)
    for index, runs in enumerate(runs_by_row):
        for run in runs:
            for text in dict.fromkeys(texts_of(run)):
                run_counts[text][index] += 1
    for text, by_row in run_counts.items():
        total = sum(len(runs_by_row[index]) for index in by_row)
        rows = _rows_text(table, by_row) if len(table.rows) > 1 else ""
        share = f"{by_row.total()} of {total} runs" if by_row.total() < total else ""
        yield f"{text} ({': '.join(filter(None, (rows, share))) or 'all runs'})"


def settings_of(table: Table, row: Row) -> list[str]:
    """Return a row's labels with their headings, such as `acks=1`."""
    return [shown(f"{heading}={label}") for heading, label in zip(table.headings, row.labels, strict=True)]


def names_of(table: Table, row: Row) -> list[str]:
    """Like `settings_of`, but a variant or a kind of failure needs no heading."""
    named = zip(table.headings, row.labels, settings_of(table, row), strict=True)
    return [shown(label) if heading in (VARIANT, FAILURE) else setting for heading, label, setting in named]


def _rows_text(table: Table, indexes: Collection[int]) -> str:
    """Name some rows by their settings, without the settings that are not needed to exclude the other rows."""
    settings = [names_of(table, row) for row in table.rows]
    others = [set(own) for index, own in enumerate(settings) if index not in indexes]
    names: list[list[str]] = []
    for index in indexes:
        needed = settings[index]
        if any(set(name) <= set(needed) for name in names):
            continue
        for setting in settings[index]:
            fewer = [kept for kept in needed if kept != setting]
            if not any(other.issuperset(fewer) for other in others):
                needed = fewer
        names.append(needed)
    texts = list(map(", ".join, names))
    if len(texts) > _ROWS_NAMED_MAX:
        return f"{len(indexes)} of {len(table.rows)} rows, the first with {texts[0]} and the last with {texts[-1]}"
    return "; ".join(texts) or "all rows"
