"""The job behind "Find settings": the search of `fencepost tune`, with the words of its terminal output."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from fencepost.analysis.verdicts import INCONCLUSIVE
from fencepost.scenario.study.ranges.search import CONFIRMING_SEEDS_MIN
from fencepost.scenario.tune import text
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.running import Progress, run_search
from fencepost.ui.experiment.commands import tune_command_of
from fencepost.ui.experiment.draft import ExperimentDraft, open_draft
from fencepost.ui.experiment.edits import edited, without_chosen_variant
from fencepost.ui.runs.plans import require_contained
from fencepost.ui.runs.sources import parse_source
from fencepost.ui.workers.job_table import Emit

_REPORT_INTERVAL_S = 0.5
_NOT_REPEATED = "The failure on this page did not recur in the search, which varies the moments of the faults."


def find_settings(arguments: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
    """Return the answer for all variants of the source in `query`. Its varied settings restrict the search.

    The search starts from the values in `failed`, which are the overrides of the page's worst run.
    It emits the best answer so far, which the page keeps if the user stops the job.
    """
    opened = open_draft(parse_source(arguments.get("query")))
    draft = without_chosen_variant(opened)
    draft.changed(variants=("", *draft.plan.scenario.variants), seeds=1).study()  # checks each varied value
    start = _start(opened, arguments.get("failed") or ())
    draft = draft.to_run()
    seeds = draft.source.seeds if (draft.source.seeds or 1) > CONFIRMING_SEEDS_MIN else None
    draft = draft.changed(seeds=seeds)
    problem = Problem(draft.written, draft.variations, (*draft.source.changes, *start), draft.source.seed, seeds)
    for plan in problem.plans:
        require_contained(plan)
    has_file = draft.text == opened.text  # no download has the new text until the answer is applied
    context = {
        "command": tune_command_of(draft, start) if has_file else "",
        "start": start,
        "base": edited(opened, {"tuned": start}).with_default_seeds().source.query,
    }
    next_report_s = 0.0

    def report(progress: Progress) -> None:
        nonlocal next_report_s
        if progress.trials and time.monotonic() >= next_report_s:
            answer = _answer(progress.result(), draft, start)
            dropped = list(map(text.why_dropped, progress.step.finding.dropped))
            emit({"answer": answer, "stage": progress.step.stage, "dropped": dropped, **context})
            next_report_s = time.monotonic() + _REPORT_INTERVAL_S

    return {"answer": _answer(run_search(problem, report).result(), draft, start), **context}


def _start(draft: ExperimentDraft, failed: Sequence[object]) -> list[str]:
    """Return a value for each varied setting. The scenario's own may be one that the form does not show."""
    of_run = {path: value for path, _, value in (str(override).partition("=") for override in failed)}
    firsts = {path: each.stated_values[0] for each in draft.variations for path in draft.paths_of(each.name)}
    return [f"{path}={of_run.get(path, first)}" for path, first in firsts.items()]


def _answer(result: TuneResult, draft: ExperimentDraft, start: Sequence[str]) -> dict[str, Any]:
    result = replace(result, cures_stated_failure=False)  # the page sets `what-if` itself
    found = {path for setting in result.settings for path in draft.paths_of(setting.partition("=")[0])}
    is_unrepeated = result.answer == "confirmed" and not result.settings
    closing = result.verdict.closing_line(text.reason(result))
    return {
        "headline": _NOT_REPEATED if is_unrepeated else text.headline(result),
        "tables": [
            {"headings": table.headings, "rows": [row.cells for row in table.rows]} for table in text.tables(result)
        ],
        "account": result.account,
        "notes": list(text.notes(result)),
        "running_notes": list(text.notes(result, is_running=True)),
        "closing": INCONCLUSIVE.closing_line("no setting was tried.") if is_unrepeated else closing,
        "is_confirmed": result.answer == "confirmed",
        "settings": result.settings,
        "kept": [setting for setting in start if setting.partition("=")[0] not in found],
        "runs": result.runs,
    }
