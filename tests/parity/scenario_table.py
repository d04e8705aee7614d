"""Writes the table of `make parity` to build/parity.md, one row per run."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from fencepost.analysis.report import Difference, RunResult

PAGE = Path(__file__).resolve().parents[2] / "build" / "parity.md"
_HEAD = (
    "| Scenario | Matching verdicts | Lost (simulator / Kafka) | Duplicated | Time without a leader | Differences |",
    "| --- | --- | --- | --- | --- | --- |",
)


def row(results: Sequence[RunResult], reported: Sequence[Difference]) -> str:
    """Return the row for two runs: checks observed on both, record counts, leaderless time, and differences."""
    sim, kafka = results
    unseen = [check.id for check in kafka.checks if check.unseen]
    seen = [check for check in sim.checks if check.id not in unseen]
    different = {one.what for one in reported}
    alike = sum(check.id not in different for check in seen)
    figures = (f"{sim.lost} / {kafka.lost}", f"{sim.duplicates} / {kafka.duplicates}")
    times = f"{sim.leaderless_s:.1f} / {kafka.leaderless_s:.1f} s"
    reasons = "; ".join(f"{one.what}: {one.reason}" for one in reported if one.what in {check.id for check in seen})
    name = sim.scenario if sim.variant is None else f"{sim.scenario} [{sim.variant}]"
    return f"| `{name}` | {alike} of {len(seen)} | {' | '.join(figures)} | {times} | {reasons} |"


def save_row(new: str) -> None:
    """Insert a row in name order, replacing any row of the same name."""
    old = PAGE.read_text().splitlines()[len(_HEAD) :] if PAGE.exists() else []
    rows = {line.split("|")[1]: line for line in (*old, new)}
    PAGE.parent.mkdir(exist_ok=True)
    PAGE.write_text("\n".join([*_HEAD, *(rows[name] for name in sorted(rows)), ""]))
