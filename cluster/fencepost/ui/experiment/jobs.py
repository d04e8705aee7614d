"""The jobs of the column. `frontend/experiment/types.d.ts` describes what they return."""

from __future__ import annotations

import io
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.base.release import __version__
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text
from fencepost.scenario import ScenarioError, line_of
from fencepost.scenario.study.answer.against import against
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.changed_settings import Design, changed_settings
from fencepost.scenario.study.formats.page import simulating_page_data
from fencepost.scenario.study.formats.rows import data_rows
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.running import Workers, run_study, simulate
from fencepost.scenario.study.study import Study
from fencepost.ui.experiment.checks import offered_checks
from fencepost.ui.experiment.commands import command_of, replay_of, scenario_file
from fencepost.ui.experiment.draft import ExperimentDraft, open_draft
from fencepost.ui.experiment.edits import edited
from fencepost.ui.experiment.faults import fault_targets
from fencepost.ui.experiment.form import failures_title, setting_groups, valid_plan
from fencepost.ui.experiment.mistakes import RANGE_WITHOUT_CHECK, mistaken_paths, validate
from fencepost.ui.experiment.services import offered_services
from fencepost.ui.runs.plans import as_what_if
from fencepost.ui.runs.saved_results import sweep_scenario
from fencepost.ui.runs.sources import pack_text, parse_source
from fencepost.ui.workers.job_table import Emit

UNASKED_RUNS_MAX = 20
UNASKED_DURATION_US_MAX = 600 * US_PER_SECOND
"""A link starts a sweep by itself only within both limits. The duration is that of all runs together."""

_REPORTING_SHARE = 0.03
"""The table and the CSV grow with the sweep, so they are sent less often when they take more of the time than this."""


def describe(arguments: Mapping[str, Any], _emit: Emit) -> dict[str, Any]:
    """Return the column for the source in `query`, after applying the `edit` if there is one."""
    opened = parse_source(arguments.get("query"))
    draft = open_draft(opened)
    if arguments.get("edit") is not None:
        draft = edited(draft, arguments["edit"])
    draft = draft.with_default_seeds()
    source, saved = draft.source, draft.as_file
    form = _form(draft)
    paths = [setting["path"] for group in form["groups"] for setting in group["settings"]]
    is_saved_sweep = opened.run and sweep_scenario(Path(opened.run))  # a later run may have replaced the sweep
    return {
        "query": source.query,
        "link": _portable_query(draft),
        "identity": _identity(draft),
        "seeds": source.seeds or 1,
        "variants": [name or "" for name in draft.variants],
        "failures": failures_title(draft),
        "text": saved.text,
        "options": _options(saved),
        "file": draft.file_name,
        "needs_file": bool(source.text),
        "csv": read_text(Path(opened.run) / "sweep.csv") if is_saved_sweep else "",
        **form,
        **_validated(draft, paths),
    }


def run_sweep(arguments: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
    """Run the sweep in `query`, and emit its results so far.

    A large sweep, or one whose results the page already has, is only counted unless the user has pressed Run.
    The sweep in `against` runs afterwards, and the table then has the figures of both.
    """
    draft = open_draft(parse_source(arguments.get("query")))
    identity = _identity(draft)
    outline, is_asked = draft.outline, arguments.get("asked") is True
    unasked = {"unasked": outline.run_count, "identity": identity}
    if outline.unchecked:
        return unasked | {"obstacle": RANGE_WITHOUT_CHECK}
    unasked["has_kinds"] = outline.has_rows_by_kind
    if not is_asked and (_is_large(outline) or arguments.get("finished") == identity):
        return unasked
    study = _study(draft)
    if not is_asked and _is_large(study):  # the rehearsals have added cases
        return unasked
    outcomes = OutcomeSet(study)
    base = _base(arguments["against"]) if arguments.get("against") else None
    earlier = None if base is None else OutcomeSet(base.study())
    progress = _progress(outcomes, earlier)
    emit({"progress": progress, "scenario": _fixed_scenario(draft), "identity": identity})
    next_report_s = 0.0
    for done in run_study(study, simulate, Workers()):
        outcomes.add(done.outcome)
        if time.monotonic() >= next_report_s or outcomes.is_complete:
            began_s = time.monotonic()
            emit(_report(answer_of(outcomes), outcomes, earlier))
            next_report_s = began_s + (time.monotonic() - began_s) / _REPORTING_SHARE
    if base is not None and earlier is not None:
        for done in run_study(earlier.study, simulate, Workers()):
            earlier.add(done.outcome)
            if not earlier.is_complete:
                emit({"progress": _progress(outcomes, earlier)})
        settings = changed_settings(_design(base), _design(draft))
        emit(_report(against(answer_of(outcomes), answer_of(earlier), settings), outcomes, earlier))
    return {}


def runs_csv(arguments: Mapping[str, Any], _emit: Emit) -> str:
    """Repeat the `runs` for a CSV file. Each has a `query`, and may have a `name` that replaces its variant."""
    rows = []
    for wanted in arguments["runs"]:
        study = _study(open_draft(parse_source(wanted.get("query"))))
        outcomes = OutcomeSet(study, (done.outcome for done in run_study(study, simulate, Workers(1))))
        rows += [row | {"variant": wanted.get("name") or row["variant"]} for row in data_rows(outcomes)]
    columns = dict.fromkeys(name for row in rows for name in row)  # a change may add or remove a client's figures
    return _csv_text(columns | row for row in rows)


def _is_large(study: Study) -> bool:
    duration_us = sum(study.durations_us) * len(study.seeds)
    return study.run_count > UNASKED_RUNS_MAX or duration_us > UNASKED_DURATION_US_MAX


def _study(draft: ExperimentDraft) -> Study:
    return replace(draft.study(), replay=partial(replay_of, draft))


def _identity(draft: ExperimentDraft) -> str:
    """Return a hash that is equal for drafts with the same results."""
    return sha256(ascii((__version__, draft.as_file.source)).encode()).hexdigest()


def _base(query: object) -> ExperimentDraft:
    """A check that the scenario expects to fail counts as failed, as it would after the change."""
    base = open_draft(parse_source(query))
    return ExperimentDraft(as_what_if(base.source), base.text) if base.needs_what_if else base


def _design(draft: ExperimentDraft) -> Design:
    return Design(draft.to_run().plan, Path())


def _report(answer: Answer, outcomes: OutcomeSet, earlier: OutcomeSet | None) -> dict[str, Any]:
    progress = _progress(outcomes, earlier) | {"csv": _csv_text(data_rows(outcomes))}
    return {"comparison": simulating_page_data(answer, outcomes.study), "progress": progress}


def _progress(outcomes: OutcomeSet, earlier: OutcomeSet | None) -> dict[str, Any]:
    sets = [outcomes] if earlier is None else [outcomes, earlier]
    return {"done": sum(each.count for each in sets), "total": sum(each.expected_count for each in sets)}


def _csv_text(rows: Iterable[Mapping[str, Any]]) -> str:
    text = io.StringIO()
    write_csv(rows, text)
    return text.getvalue()


def _fixed_scenario(draft: ExperimentDraft) -> dict[str, str]:
    """Return the scenario for the sources of a sweep's runs. The user's file may change before a row is opened."""
    if not draft.is_bundled:
        with suppress(LabError):  # it is too long for a URL
            return {"run": "", "scenario": "", "text": pack_text(draft.text)}
    return {}


def _options(draft: ExperimentDraft) -> list[str]:
    """Return whatever overrides a value in the text."""
    source = draft.source
    seed = [] if source.seed is None else [f"seed {source.seed}"]
    return [*(f"variant {name}" for name in draft.variants if name), *source.changes, *source.vary, *seed]


def _portable_query(draft: ExperimentDraft) -> str:
    """Return a query that needs none of the user's files, or an empty string if the scenario is too long for one."""
    with suppress(LabError):
        return draft.source.query if draft.is_bundled else draft.with_text(draft.text).source.query
    return ""


def _form(draft: ExperimentDraft) -> dict[str, Any]:
    """Return as much of the form as the draft allows. `_validated` reports what is in the way."""
    form: dict[str, Any] = {"groups": [], "targets": [], "known_variants": [], "stated": [], "combinations": 1}
    with suppress(ScenarioError):
        variants = draft.written.get("variants")
        form["known_variants"] = list(variants) if isinstance(variants, dict) else []
        form["has_range"] = any(variation.has_range for variation in draft.variations)
        form["groups"] = list(map(asdict, setting_groups(draft)))
        if (plan := valid_plan(draft)) is not None:
            form["has_programs"] = bool(plan.programs)
            form["targets"] = fault_targets(plan)
            form["stated"] = [] if draft.source.vary else [variation.name for variation in draft.stated.variations]
            form["services"] = offered_services(plan)
            plans = [plan, *filter(None, map(valid_plan, _of_each_variant(draft)))]
            kinds = {case.kind for case in draft.failures.cases.values()} if draft.failures else set()
            form["checks"] = offered_checks(draft.document, plans, kinds)
    with suppress(ScenarioError):  # it plans the standard failures, and a mistake must not take the fields away
        form["combinations"] = draft.combination_count
    return form


def _of_each_variant(draft: ExperimentDraft) -> list[ExperimentDraft]:
    """A new check applies to every variant, so it must cover the faults of each."""
    return [draft.changed(variant=name, variants=()) for name in draft.written.get("variants", ())]


def _validated(draft: ExperimentDraft, paths: list[str]) -> dict[str, Any]:
    """Return the command and the download, or the mistakes with their fields and their lines in the text."""
    saved = draft.as_file
    try:
        validate(draft)
        running = draft.to_run()
        comment = "".join(f"# {line}\n" for line in command_of(running.as_file).splitlines())
        files = {"download": comment + running.as_file.text, "scenario": scenario_file(draft)}
        return {"problems": [], "mistaken": [], "command": command_of(running), **files}
    except ScenarioError as error:
        problems = [{"text": problem, "line": error.line or line_of(saved.text, problem)} for problem in error.problems]
        mistaken = mistaken_paths(draft, error.causes, paths)
        return {"problems": problems, "mistaken": mistaken, "command": "", "download": saved.text}
