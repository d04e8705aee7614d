"""Updates the table in docs/parity.md, one row per run."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from fencepost.analysis.report import Difference, RunResult

PAGE = Path(__file__).resolve().parents[2] / "docs" / "parity.md"
_HEAD = "| --- |"


def row(results: Sequence[RunResult], told: Sequence[Difference]) -> str:
    """Return the row for two runs: checks observed on both, record counts, leaderless time, and differences."""
    sim, kafka = results
    unseen = [check.id for check in kafka.checks if check.unseen]
    seen = [check for check in sim.checks if check.id not in unseen]
    different = {one.what for one in told}
    alike = sum(check.id not in different for check in seen)
    figures = (f"{sim.lost} / {kafka.lost}", f"{sim.duplicates} / {kafka.duplicates}")
    times = f"{sim.leaderless_s:.1f} / {kafka.leaderless_s:.1f} s"
    reasons = "; ".join(f"{one.what}: {one.reason}" for one in told if one.what in {check.id for check in seen})
    name = sim.scenario if sim.variant is None else f"{sim.scenario} [{sim.variant}]"
    return f"| `{name}` | {alike} of {len(seen)} | {' | '.join(figures)} | {times} | {reasons} |"


def with_row(page: str, new: str) -> str:
    """Return the page with the row inserted in name order, replacing any row of the same name."""
    head, rest = re.split(rf"(?<=\n)(?={re.escape(_HEAD)})", page, maxsplit=1)
    rule, *lines = rest.split("\n")
    end = next((at for at, line in enumerate(lines) if not line.startswith("|")), len(lines))
    rows = {line.split("|")[1]: line for line in (*lines[:end], new)}
    return head + "\n".join([rule, *(rows[name] for name in sorted(rows)), *lines[end:]])
