"""Tables that compare the variants of a scenario: their verdicts, and each topic's availability and losses."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import aligned, title, wrapped

_LEGEND = (
    "WRITABLE is for acks=all. A topic is down while any of its partitions is. It recovered if it came back "
    "while the fault was still active. Past healing means that most of the outage came after the fault had ended. "
    "LOST counts acknowledged records; ? means that there is no evidence."
)

_LINGERING_SHARE, _LINGERING_S = 0.5, 1.0
"""An outage that continues for longer than both after its fault has ended was not ended by healing."""


def variants_text(results: Sequence[RunResult]) -> str:
    """Return a table with a row per variant, followed by one per topic."""
    rows = [["VARIANT", "VERDICT", "ACKED", "LOST", "DUPLICATES"]]
    topics: dict[str, list[list[str]]] = {}
    for result in results:
        name = result.variant or "as written"
        lost, duplicates = (f"{one:,}" if result.is_read_back else "?" for one in (result.lost, result.duplicates))
        rows.append([name, title(result).lower(), f"{result.acked:,}", lost, duplicates])
        for topic in result.topics:
            loss = "?" if topic.lost is None else f"{topic.lost:,}"
            row = [
                f"  {name}",
                _available(topic.unwritable_s, topic.unwritable_until_healed, topic.unwritable_after_healing_s),
                _available(topic.unreadable_s, topic.unreadable_until_healed, topic.unreadable_after_healing_s),
                loss,
            ]
            topics.setdefault(topic.topic, []).append(row)
    lines = aligned(rows)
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
