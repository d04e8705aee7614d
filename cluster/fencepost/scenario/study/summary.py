"""A sweep as the Result page of the web UI draws it. `ui/frontend/result/types.d.ts` lists the fields."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import replace
from typing import Any

from fencepost.analysis.report.check_findings import checks_sentence, failed_checks, led_by_checks
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import harm_amounts, in_order
from fencepost.analysis.report.figures.one_table import repeated_times
from fencepost.analysis.report.html.overview import TONES
from fencepost.analysis.report.summary.of_table import table_summary
from fencepost.analysis.verdicts import PASS
from fencepost.base.json_objects import with_all_fields
from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.study import plots
from fencepost.scenario.study.combinations import Combination, SweepPlan
from fencepost.scenario.study.ranges.search import common_windows
from fencepost.scenario.study.remarks import settings_of, with_rows
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.runs import MeasuredRun

_PROBLEMS_MAX = 4
_BEFORE_EVIDENCE = re.compile(r"(?<=\.) (?=With )")


def sweep_summary(results: SweepResults, titles: Collection[str] = ()) -> dict[str, Any]:
    """Return the summary of the runs that have finished. `titles` chooses other columns than the usual ones."""
    plan, table = results.plan, results.table()
    if chosen := [figure for figure in in_order([*table.columns, *table.others]) if figure.title in titles]:
        table = replace(table, columns=chosen)
    repeated = set() if chosen else repeated_times(table, table.columns, plan.figures)
    table = replace(table, columns=[figure for figure in table.columns if figure not in repeated])
    runs_by_row = [
        [_run(run, results.replay(run)) for run in sorted(runs, key=_severity, reverse=True)]
        for runs in results.by_combination()
    ]
    nearest_failures = [run for result in results.ranges() if (run := result.nearest_failure)]
    worst = max(nearest_failures or results.runs(), key=_severity, default=None)
    recommended = _recommended(results)
    # The failures of a successful search are its evidence, which the headline has.
    problems = () if recommended and results.verdict is PASS else with_rows(table, results.by_combination(), _problems)
    shown = {(figure.kind, table.cells(figure)) for figure in table.columns}
    further = [] if chosen else [figure for figure in results.wide_table().columns if figure not in repeated]
    minor = [figure for figure in further if (figure.kind, table.cells(figure)) not in shown]
    minor = [figure for figure in minor if figure.kind != "wait" or not repeated_times(table, [*table.columns, figure])]
    wide_table = replace(table, columns=[*table.columns, *minor])
    summary = table_summary(wide_table, runs_by_row, main=() if chosen else table.columns)
    return summary | {
        "legend": " ".join([summary["legend"], *(f"Note: {note}." for note in results.further_notes(minor))]),
        "name": plan.document.get("name", ""),
        "detail": results.detail,
        "sentences": [*_headlines(results), *results.footnotes()],
        "closing": results.closing_line(),
        "tone": TONES.get(results.verdict, ""),
        "warnings": list(filter(None, [*results.warnings(), results.moments_hint()])),
        "failed_checks": failed_checks(run.checks for run in results.runs()),
        "problems": list(problems)[:_PROBLEMS_MAX],
        "notes": results.notes(),
        "worst_row": results.combinations.index(worst.combination) if worst else 0,
        "recommended_row": recommended and results.combinations.index(recommended),
        "suggests_jitter": bool(results.moments_hint()),
        "plots": list(map(_plot, plots.plots_of(results, table))),
        "backend": results.backend,
        "rerun_note": "" if results.backend == "sim" else rerun_note(f"on {results.backend}"),
        "experiment": options_of(plan),
    }


def rerun_note(circumstance: str) -> str:
    """Return the warning for a row whose run cannot be repeated exactly."""
    return f"The sweep ran {circumstance}. This is a new simulation of the row, so its figures may differ."


def _headlines(results: SweepResults) -> list[str]:
    """Return the checks' finding, and the terminal's lines. If each variant has one, the most harmed is first."""
    if not results.run_count:
        return ["No run has finished."]
    lines = results.headline().splitlines()
    if results.plan.span is not None:  # the answer is the heading, and its evidence follows
        return [*_BEFORE_EVIDENCE.split(lines[0], maxsplit=1), *lines[1:]]
    if len(lines) > 1 and (worst := results.worst_run()):
        finished = [runs[0].combination for runs in results.by_combination() if runs]
        lines.insert(0, lines.pop(finished.index(worst.combination)))
    table = results.table()
    rows = [
        (
            ", ".join(settings_of(table, row)) if results.plan.variations else shown(row.labels[0]),
            [run.checks for run in runs],
        )
        for row, runs in zip(table.rows, results.by_combination(), strict=True)
    ]
    # Runs that are missing, or that never tried their varied value, may yet break a check.
    is_decided = results.verdict is PASS or bool(failed_checks(run.checks for run in results.runs()))
    finding, has_loss = checks_sentence(rows) if is_decided else "", any(table.values(LOST))
    # The other variants' lines would each repeat that nothing was lost.
    is_table_enough = bool(finding) and not has_loss
    lines = led_by_checks(finding, lines[:1] if is_table_enough else lines, has_loss=has_loss)
    if not results.is_complete:
        lines[0] = f"After {results.run_count:,} of {results.plan.run_count:,} runs: {lines[0]}"
    return lines


def _recommended(results: SweepResults) -> Combination | None:
    """Return the threshold of a range's first search, or the middle of its best window. It must suit all variants."""
    ranges = results.ranges()
    if not ranges or not results.is_complete:
        return None
    search, span = ranges[0].search, ranges[0].span
    of_variants = (each.search for each in ranges if each.search.start.values == search.start.values)
    windows = common_windows([each.answer for each in of_variants if each.answer is not None])
    tried = [[value for value in sorted(search.outcomes) if each.low <= value <= each.high] for each in windows]
    values = max(tried, key=len, default=[])
    match span.low in values, span.high in values:
        case True, False:
            return search.combinations[values[-1]]
        case False, True:
            return search.combinations[values[0]]
        case False, False if values:
            return search.combinations[values[len(values) // 2]]
    return None


def _problems(run: MeasuredRun) -> list[str]:
    return [f"{run.label}: {run.problem}"] if run.problem else []


def _severity(run: MeasuredRun) -> tuple[list[float], bool, float]:
    """The wait comes last, for the sweeps of earlier releases, which do not say whether it was harm."""
    return harm_amounts(run.figures), bool(run.problem), run.figures.amount(Figure("wait"))


def _run(run: MeasuredRun, replay: str) -> dict[str, Any]:
    overrides = tuple(map(saved_override, run.combination.overrides))
    source = {"variant": run.combination.variant or "", "seed": str(run.seed), "set": overrides}
    return {"source": source, "verdict": run.label, "problem": run.problem, "replay": replay}


def _plot(plot: plots.Plot) -> dict[str, Any]:
    series = [with_all_fields(series) | {"path": series.path} for series in plot.series]
    area = {"left": plots.LEFT, "right": plots.RIGHT, "top": plots.TOP, "bottom": plots.BOTTOM}
    axes = {"x_title": plot.x_title, "x_ticks": plot.x_ticks, "y_ticks": plot.y_ticks}
    return {"title": plot.title, "series": series, "thresholds": plot.thresholds, "area": area, **axes}


def options_of(plan: SweepPlan) -> dict[str, Any]:
    """Return the options that repeat the sweep on its scenario."""
    first = plan.combinations[0]
    variants = list(dict.fromkeys(combination.variant or "" for combination in plan.combinations))
    return {
        "vary": [f"{variation.name}={','.join(variation.values)}" for variation in plan.variations],
        "seed": str(plan.seeds.start),
        "seeds": str(len(plan.seeds)),
        "set": tuple(map(saved_override, first.overrides[: len(first.overrides) - len(first.paths)])),
        "variants": variants if any(variants) else [],
    }
