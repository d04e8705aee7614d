"""The job behind "Find settings": the search of `fencepost tune`, with the words of its terminal output."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any

from fencepost.scenario.tune import text
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.running import Progress, run_search
from fencepost.ui.experiment.commands import tune_command_of
from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.experiment.edits import without_chosen_variant
from fencepost.ui.runs.plans import require_contained
from fencepost.ui.runs.sources import parse_source
from fencepost.ui.workers.job_table import Emit

_REPORT_INTERVAL_S = 0.5


def find_settings(arguments: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
    """Return the answer for all variants of the source in `query`. Its varied settings restrict the search.

    It emits the best answer so far, which the page keeps if the user stops the job.
    """
    opened = open_draft(parse_source(arguments.get("query")))
    draft = without_chosen_variant(opened)
    draft.changed(variants=("", *draft.plan.scenario.variants), seeds=1).study()  # checks each varied value
    draft = draft.to_run()
    problem = Problem(draft.written, draft.variations, draft.source.changes, draft.source.seed)
    for plan in problem.plans:
        require_contained(plan)
    has_file = draft.text == opened.text  # no download has the new text until the answer is applied
    command, next_report_s = tune_command_of(draft) if has_file else "", 0.0

    def report(progress: Progress) -> None:
        nonlocal next_report_s
        if progress.trials and time.monotonic() >= next_report_s:
            emit({"answer": _answer(progress.result()), "stage": progress.step.stage, "command": command})
            next_report_s = time.monotonic() + _REPORT_INTERVAL_S

    return {"answer": _answer(run_search(problem, report).result()), "command": command}


def _answer(result: TuneResult) -> dict[str, Any]:
    return {
        "headline": text.headline(result),
        "tables": [
            {"headings": table.headings, "rows": [row.cells for row in table.rows]} for table in text.tables(result)
        ],
        "account": result.account,
        "notes": list(text.notes(result)),
        "closing": result.verdict.closing_line(text.reason(result)),
        "is_confirmed": result.answer == "confirmed",
        "settings": result.settings,
        "runs": result.runs,
    }
