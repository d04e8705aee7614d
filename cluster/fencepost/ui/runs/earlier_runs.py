"""Restores the result of a run that was saved without a summary.

Its verdict, checks and counts are those of result.json. That file lacks the lanes, and does not say which waits were
unusual, so waits, outages and an incident's chart are measured from the saved trace.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import msgspec

from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import figure_named
from fencepost.analysis.report.figures.steady_state import SteadyState
from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.analysis.views.frames import read_trace
from fencepost.base.trace.events import NodeStarted, Traced
from fencepost.lab.text_files import file_lines, plain_or_gzipped
from fencepost.scenario import Plan, ScenarioError, make_plan
from fencepost.scenario.language.saved_scenarios import saved_document
from fencepost.scenario.run.checks.checked_figures import with_subjects
from fencepost.scenario.run.checks.evaluation import SAMPLE_US, Evaluation
from fencepost.scenario.run.checks.guarantees import setting_of
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.phases.incident_chart import ChartRecorder
from fencepost.scenario.run.phases.incidents import with_incident

_MEASURED = (
    "outages",
    "downtimes",
    "elections",
    "clients",
    "delays",
    "timeline",
    "healing_s",
    "moments",
    "near_miss",
    "accounts",
)


def restored_result(folder: Path) -> RunResult:
    """Return the result. Raises OSError, ValueError and LookupError for missing or damaged files."""
    stored = _stored_result(json.loads((folder / "result.json").read_text(encoding="utf-8")))
    try:
        plan = make_plan(saved_document(folder))
    except ScenarioError as error:
        warning = (
            f"waits, failed sends and outages are not shown: the scenario is no longer valid ({error.problems[0]})"
        )
        return replace(stored, run_remarks=(*stored.run_remarks, Remark("unobserved", warning)))
    measured, chart = _measured(plan, folder)
    stated = {check.id: check for check in plan.checks}
    checks = tuple(with_subjects(check, stated[check.id]) if check.id in stated else check for check in stored.checks)
    result = replace(stored, checks=checks, **{name: getattr(measured, name) for name in _MEASURED})
    return with_incident(result, plan, chart)


def _stored_result(stored: dict[str, Any]) -> RunResult:
    steady = {figure_named(name): value for name, value in stored.pop("steady_state", {}).items()}
    step_times = tuple(stored.pop("step_times", {}).items())
    groups = tuple(
        msgspec.convert(group, ShareGroupRecords if "archived" in group else GroupRecords)
        for group in stored.pop("groups", ())
    )
    for check in stored["checks"]:
        check.setdefault("may_limit_outage", True)  # or the closing line would claim that none does
    fields = {name: value for name, value in stored.items() if name not in _MEASURED}
    fields |= {name: stored[name] or 0 for name in ("lost", "duplicates")}  # the checks say whether they are known
    return replace(
        msgspec.convert(fields, RunResult),
        run_remarks=_stored_remarks(stored),
        groups=groups,
        step_times=step_times,
        steady_state=SteadyState({figure: value for figure, value in steady.items() if figure}),
    )


def _stored_remarks(stored: dict[str, Any]) -> tuple[Remark, ...]:
    """A file with `unfired` is older than 0.12.0 and may lack kinds, so its warnings get one that no output omits."""
    if "remarks" in stored and "unfired" not in stored:
        return msgspec.convert(stored["remarks"], tuple[Remark, ...])
    return *remarks_of("unfired", stored.get("unfired", ())), *remarks_of("unobserved", stored.get("warnings", ()))


def _measured(plan: Plan, folder: Path) -> tuple[RunResult, ChartRecorder | None]:
    trace = list(read_trace(file_lines(plain_or_gzipped(folder / "events.jsonl"))))
    evaluation = Evaluation(
        plan.cluster,
        setting_of(plan),
        (),
        clients=plan.expansion.names,
        steps=plan.steps,
        sees_inside=any(isinstance(traced.event, NodeStarted) for traced in trace),
        sees_disks=False,
    )
    if plan.scenario.measure is not None:
        evaluation.warm_up_us = plan.scenario.measure.from_ or 0
    incident, chart = plan.scenario.incident, None
    if incident and incident.chart:
        chart = ChartRecorder(incident.chart, plan, sees_inside=evaluation.sees_inside)
        evaluation.observer.on_sample = chart.sample
    _replay(trace, evaluation.observer)
    return evaluation.result(evaluation.found(Evidence(trace[-1].time_us))), chart


def _replay(trace: Sequence[Traced], observer: Observer) -> None:
    """Pass on the events, with the periodic samples that a run takes during its faults."""
    due_us = SAMPLE_US
    for traced in trace:
        while observer.phase == "faults" and observer.scope.began_us + due_us < traced.time_us:
            observer.sample(observer.scope.began_us + due_us)
            due_us += SAMPLE_US
        observer.on_event(traced)
