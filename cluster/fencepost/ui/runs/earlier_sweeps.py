"""Restores a sweep that was saved without a summary: its figures from sweep.csv, and its texts from report.html."""

from __future__ import annotations

import csv
import html
import json
import re
import shlex
from collections.abc import Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any

from fencepost.analysis.report.figures.definitions import figure_named
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.scenario import read_document
from fencepost.scenario.run.output.run_folder import REPORT
from fencepost.scenario.study.combinations import Combination, SweepPlan
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.runs import MeasuredRun
from fencepost.scenario.study.summary import sweep_summary
from fencepost.scenario.study.variations import Variation

_OTHER_COLUMNS = ("variant", "seed", "verdict", "problem", "replay", "lower_bounds")
_ALWAYS_HARM = ("lost", "skipped", "aborted", "reordered", "duplicates", "repeated")
"""The CSV file does not say whether any other figure was harm."""
_RENAMED_TITLES = {
    "^downtime of ": "total outage of ",
    "^worst single downtime$": "worst total outage",
    " (not finished|did not finish)$": " missed",
}


def restored_sweep(folder: Path) -> dict[str, Any]:
    """Return what `save_sweep` now saves. Raises OSError, ValueError and LookupError for missing or damaged files."""
    page = (folder / REPORT).read_text(encoding="utf-8")
    if embedded := re.search('id="embedded">([^<]*)', page):  # since 0.12.0
        return dict(json.loads(embedded[1]))
    with (folder / "sweep.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    scenario = _texts("<pre><code>", page)[0]
    top, _, figures = page.partition("<table")
    titles = _texts('<th scope="col"[^>]*>', figures.partition("</table>")[0])
    for former, current in _RENAMED_TITLES.items():
        titles = [re.sub(former, current, title) for title in titles]
    summary = sweep_summary(_results(rows, scenario), titles)
    stated = {
        "sentences": [*_texts("<h1>", top), *summary["sentences"][1:]],
        "closing": _texts('<p class="sum[^>]*>', top)[0],
        "warnings": _texts("<p>", top.partition("</h1>")[2]),
    }
    return {"comparison": summary | stated, "scenario": scenario}


def _texts(opening_tag: str, page: str) -> list[str]:
    return [html.unescape(text) for text in re.findall(f"{opening_tag}([^<]*)", page)]


def _results(rows: Sequence[Mapping[str, str]], scenario: str) -> SweepResults:
    varied = [name for name in rows[0] if name not in _OTHER_COLUMNS and not figure_named(name)]
    variations = [Variation(name, tuple(dict.fromkeys(row[name] for row in rows))) for name in varied]
    common = set.intersection(*(set(_option_values("--set", row)) for row in rows))
    runs = [_run(row, varied, common) for row in rows]
    combinations = list(dict.fromkeys(run.combination for run in runs))
    seeds = range(min(run.seed for run in runs), max(run.seed for run in runs) + 1)
    plan = SweepPlan(read_document(scenario), variations, combinations, seeds)
    results = SweepResults(plan, next(iter(_option_values("--on", rows[0])), "sim"), lambda _combination, _seed: "")
    for run in runs:
        results.add(run)
    return results


def _run(row: Mapping[str, str], varied: Sequence[str], common_overrides: set[str]) -> MeasuredRun:
    overrides = tuple(_option_values("--set", row))
    paths = tuple(override.partition("=")[0] for override in overrides if override not in common_overrides)
    combination = Combination(row["variant"] or None, tuple(row[name] for name in varied), overrides, paths=paths)
    values = {figure: float(text) if text else None for name, text in row.items() if (figure := figure_named(name))}
    harmful = frozenset(figure for figure, value in values.items() if value and figure.kind in _ALWAYS_HARM)
    figures, is_untried = Figures(values, harmful), row["verdict"] == "inconclusive"  # the file does not say why
    return MeasuredRun(combination, int(row["seed"]), row["verdict"], figures, row["problem"], is_untried=is_untried)


def _option_values(option: str, row: Mapping[str, str]) -> list[str]:
    return [value for name, value in pairwise(shlex.split(row["replay"])) if name == option]
