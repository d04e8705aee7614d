"""The table of `fencepost run --seeds`: a line for each variant, with medians and ranges over its seeds."""

from __future__ import annotations

import csv
import io
import json
from collections import Counter
from collections.abc import Sequence
from statistics import median

from fencepost.analysis.report.layout import aligned
from fencepost.base.json_objects import JsonFields
from fencepost.base.plain_text import spreadsheet_text
from fencepost.scenario.explore.seed_statistics import SeedFigures

_HEADINGS = {
    "acked": "ACKNOWLEDGED",
    "lost": "LOST",
    "duplicates": "DUPLICATES",
    "unknown": "UNKNOWN",
    "leaderless_s": "NO LEADER",
    "p50_ms": "P50",
    "p99_ms": "P99",
}
_UNITS = {"leaderless_s": " s", "p50_ms": " ms", "p99_ms": " ms"}

_FIELDS = JsonFields(
    {SeedFigures: "variant seed verdict acked failed unknown lost duplicates leaderless_s p50_ms p99_ms"}
)


def table(figures: Sequence[SeedFigures], variants: Sequence[str]) -> list[str]:
    """Return the table's lines, in the order of `variants`."""
    rows = [["VARIANT", "VERDICTS", *_HEADINGS.values()]]
    for variant in variants:
        runs = [one for one in figures if one.variant == variant]
        verdicts = Counter(one.verdict for one in runs)
        summary = ", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common())
        rows.append(
            [
                variant or "as written",
                summary,
                *(_range([getattr(one, name) for one in runs], name) for name in _HEADINGS),
            ]
        )
    return aligned(rows)


def as_csv(figures: Sequence[SeedFigures]) -> str:
    """Return a header and one CSV row per run."""
    text = io.StringIO()
    rows = [_FIELDS.object_of(run) | {"variant": spreadsheet_text(run.variant)} for run in figures]
    writer = csv.DictWriter(text, _FIELDS.names(SeedFigures), lineterminator="\n")
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue()


def as_json(figures: Sequence[SeedFigures]) -> str:
    """Return one JSON object per line."""
    return "".join(f"{json.dumps(_FIELDS.object_of(run))}\n" for run in figures)


def _range(values: Sequence[float], name: str) -> str:
    middle, low, high = (round(one, 2) for one in (median(values), min(values), max(values)))
    unit = _UNITS.get(name, "")
    return f"{middle:g}{unit}" if low == high else f"{middle:g}{unit} ({low:g}–{high:g})"
