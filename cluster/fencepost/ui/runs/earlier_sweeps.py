"""Restores a sweep that was saved without a summary: its figures from sweep.csv, and its texts from report.html."""

from __future__ import annotations

import csv
import html
import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any, cast

from fencepost.analysis.report.figures.definitions import figure_named
from fencepost.analysis.report.figures.measurement import Figures, in_order
from fencepost.scenario import World, read_document
from fencepost.scenario.run.output.run_folder import REPORT
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.page import simulating_page_data
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.study import Study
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
    outcomes = _outcomes(rows, scenario)
    summary = simulating_page_data(_with_columns(answer_of(outcomes), titles), outcomes.study)
    stated = {
        "sentences": [*_texts("<h1>", top), *summary["sentences"][1:]],
        "closing": _texts('<p class="sum[^>]*>', top)[0],
        "warnings": _texts("<p>", top.partition("</h1>")[2]),
    }
    return {"comparison": summary | stated, "scenario": scenario}


def _texts(opening_tag: str, page: str) -> list[str]:
    return [html.unescape(text) for text in re.findall(f"{opening_tag}([^<]*)", page)]


def _with_columns(answer: Answer, titles: Sequence[str]) -> Answer:
    """Show the columns that the saved page has."""
    table = answer.table
    chosen = [figure for figure in in_order({*table.columns, *table.others}) if figure.title in titles]
    tables = replace(answer.tables, wide=replace(table, columns=chosen), first=chosen)
    return replace(answer, tables=tables, plotted=list(filter(table.differs, chosen))) if chosen else answer


def _outcomes(rows: Sequence[Mapping[str, str]], scenario: str) -> OutcomeSet:
    varied = [name for name in rows[0] if name not in _OTHER_COLUMNS and not figure_named(name)]
    variations = [Variation(name, tuple(dict.fromkeys(row[name] for row in rows))) for name in varied]
    common = set.intersection(*(set(_option_values("--set", row)) for row in rows))
    runs = [_run(row, varied, common) for row in rows]
    combinations = list(dict.fromkeys(run.combination for run in runs))
    seeds = range(min(run.seed for run in runs), max(run.seed for run in runs) + 1)
    return OutcomeSet(Study(read_document(scenario), combinations, seeds, variations, is_sweep=True), runs)


def _run(row: Mapping[str, str], varied: Sequence[str], common_overrides: set[str]) -> Outcome:
    overrides = tuple(_option_values("--set", row))
    paths = tuple(override.partition("=")[0] for override in overrides if override not in common_overrides)
    backend = cast("World", next(iter(_option_values("--on", row)), "sim"))
    values_as_text = tuple(row[name] for name in varied)
    combination = Combination(row["variant"] or None, values_as_text, overrides, backend, paths=paths)
    values = {figure: float(text) if text else None for name, text in row.items() if (figure := figure_named(name))}
    harmful = frozenset(figure for figure, value in values.items() if value and figure.kind in _ALWAYS_HARM)
    figures, is_untried = Figures(values, harmful), row["verdict"] == "inconclusive"  # the file does not say why
    return Outcome(combination, int(row["seed"]), row["verdict"], figures, error=row["problem"], is_untried=is_untried)


def _option_values(option: str, row: Mapping[str, str]) -> list[str]:
    return [value for name, value in pairwise(shlex.split(row["replay"])) if name == option]
