"""Tables that compare the variants of a scenario: their verdicts, and each topic's availability and losses."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from fencepost.analysis.outages.outage import ClientService, Outage, duration_text
from fencepost.analysis.outages.thresholds import DEGRADED_FACTOR
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import WIDTH, aligned, title, wrapped
from fencepost.base.plain_text import shown

_LEGEND = "WRITABLE is for acks=all. A topic is down while any of its partitions is."

_NAME_LENGTH_MAX = 40
_COUNTS: dict[str, Callable[[RunResult], int | None]] = {
    "Lost": lambda run: run.lost if run.is_read_back else None,
    "Skipped": lambda run: sum(one.skipped for one in run.groups),
    "Not acked": lambda run: run.failed + run.unknown,
    "Duplicates": lambda run: run.duplicates if run.is_read_back else None,
    "Repeated": lambda run: sum(one.repeated for one in run.groups),
    "Acked": lambda run: run.acked,
}
_LINGERING_SHARE, _LINGERING_S = 0.5, 1.0
"""An outage that continues for longer than both after its fault has ended was not ended by healing."""


class Column(NamedTuple):
    """One figure of each variant. `is_harm` says for each whether it is a harm."""

    heading: str
    cells: Sequence[str]
    is_harm: Sequence[bool]


def columns(results: Sequence[RunResult]) -> list[Column]:
    """Return the longest outage and the losses, and the other figures in which the variants differ."""
    longest = [next(iter(result.outages), None) for result in results]
    cells = ["none" if one is None else f"{_length(one)}, {shown(one.name, _NAME_LENGTH_MAX)}" for one in longest]
    found = [Column("Longest outage", cells, [one is not None for one in longest])]
    for heading, read in _COUNTS.items():
        values = [read(result) for result in results]
        if heading == "Lost" or len(set(values)) > 1:
            cells = ["?" if one is None else f"{one:,}" for one in values]
            found.append(Column(heading, cells, [bool(one) and heading != "Acked" for one in values]))
    for measure in ("latency", "lag"):
        peaks = [_peak(result, measure) for result in results]
        sizes = [one.peak for one in peaks if one is not None]
        if any(one and one.is_degraded for one in peaks) and max(sizes) >= DEGRADED_FACTOR * min(sizes):
            cells = ["-" if one is None else one.amount(one.peak) for one in peaks]
            found.append(Column(f"Peak {measure}", cells, [bool(one and one.is_degraded) for one in peaks]))
    return found


def _length(outage: Outage) -> str:
    return f"{'≥ ' if outage.ended == 'never' else ''}{duration_text(outage.duration_s)}"


def _peak(result: RunResult, measure: str) -> ClientService | None:
    return max((one for one in result.clients if one.measure == measure), key=lambda one: one.peak, default=None)


def _variant_lines(results: Sequence[RunResult]) -> list[str]:
    """Return the table of variants. Columns that do not fit continue in a second table."""
    names = ["VARIANT", *(result.variant or "as written" for result in results)]
    tables = [[names, ["VERDICT", *(title(result).lower() for result in results)]]]
    for column in columns(results):
        cells = [column.heading.upper(), *column.cells]
        if sum(max(map(len, one)) + 2 for one in (*tables[-1], cells)) - 2 > WIDTH:
            tables.append([names])
        tables[-1].append(cells)
    return [line for table in tables for line in ("", *aligned(list(zip(*table, strict=True))))][1:]


def variants_text(results: Sequence[RunResult]) -> str:
    """Return a table with a row per variant, followed by one for each topic that any variant affected."""
    affected = {one.topic for result in results for one in result.topics if one.lost or not one.writable}
    topics: dict[str, list[list[str]]] = {}
    for result in results:
        name = result.variant or "as written"
        for topic in (one for one in result.topics if one.topic in affected):
            loss = "?" if topic.lost is None else f"{topic.lost:,}"
            row = [
                f"  {name}",
                _available(topic.unwritable_s, topic.unwritable_until_healed, topic.unwritable_after_healing_s),
                _available(topic.unreadable_s, topic.unreadable_until_healed, topic.unreadable_after_healing_s),
                loss,
            ]
            topics.setdefault(topic.topic, []).append(row)
    lines = _variant_lines(results)
    if topics:
        # Topic names get their own lines, because a long one would push the columns beyond the screen.
        table = iter(
            aligned([["TOPIC", "WRITABLE", "READABLE", "LOST"], *(row for own in topics.values() for row in own)])
        )
        lines += ["", next(table)]
        for name, own in topics.items():
            lines += [name, *(next(table) for _ in own)]
        lines += ["", *wrapped(_LEGEND, 0, 0)]
    return "\n".join(lines)


def _available(outage_s: float, until_healed: bool, after_healing_s: float) -> str:
    if not outage_s:
        return "always"
    if after_healing_s > max(outage_s * _LINGERING_SHARE, _LINGERING_S):
        return f"down {outage_s:.1f}s, past healing"
    return f"down {max(outage_s, 0.1):.1f}s, {'until healed' if until_healed else 'recovered'}"
