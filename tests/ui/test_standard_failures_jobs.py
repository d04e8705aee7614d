"""The standard failures in the jobs of the column, and their table while it fills."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from tests.scenario.study.sweep_runs import Results, planned, results_with
from tests.ui.small_failures import SMALL_FAILURES

from fencepost.analysis.report.check_findings import CheckFindings, checks_sentence
from fencepost.scenario import read_document, run_in_simulation
from fencepost.scenario.study.outcome import Outcome
from fencepost.ui.experiment.jobs import describe
from fencepost.ui.runs.sources import Source

pytestmark = pytest.mark.thorough

HOLDS = CheckFindings((), all_hold=True, has_limit=True)
FAILS = CheckFindings(("reads",), all_hold=False, has_limit=True)


def after(source: Source, *edits: dict[str, Any]) -> dict[str, Any]:
    form = {"query": source.query}
    for edit in edits or [None]:
        form = describe({"query": form["query"], "edit": edit}, print)
    assert form["problems"] == []
    return form


def test_failures_are_added_to_any_scenario_and_removed_again() -> None:
    starter, add = Source(scenario="starter"), {"failures": True}
    assert after(starter, add)["command"] == "fencepost run starter --set failures=all"
    assert after(starter, add, {"seeds": "1"})["command"] == "fencepost run starter --set failures=all --seeds 1"
    assert after(starter, add, {"failures": False})["command"] == "fencepost run starter"


def test_case_of_added_failures_opens_as_an_experiment_with_that_step() -> None:
    form = after(Source(scenario="starter", changes=("failures=all",), variant="controller-crash"))
    assert not form["failures"] and "steps/failure" in [group["path"] for group in form["groups"]]


def test_found_settings_and_varied_values_keep_the_failures() -> None:
    tuned = after(Source(text=SMALL_FAILURES), {"tuned": ["session.timeout.ms=5000"]})
    assert (tuned["failures"], tuned["seeds"]) == ("Standard failures: broker-pause, consumer-crash", 3)
    varied = after(Source(text=SMALL_FAILURES, vary=("session.timeout.ms=5000,6000",)))
    assert varied["combinations"] == 2 * tuned["combinations"]


@pytest.mark.parametrize(
    ("path", "wrong", "right"), [("expect/reads/finally", "abc", "8s"), ("clients/shop/rate", "fast", "2/s")]
)
def test_mistake_beside_the_failures_keeps_and_marks_its_field(path: str, wrong: str, right: str) -> None:
    edit = {"path": path, "index": 0, "typed": wrong}
    form = describe({"query": Source(text=SMALL_FAILURES).query, "edit": edit}, print)
    assert form["mistaken"] == [path] and form["failures"]
    corrected = describe({"query": form["query"], "edit": edit | {"typed": right}}, print)
    assert (corrected["problems"], corrected["combinations"]) == ([], 2)


def test_kind_has_its_row_from_the_start_and_passes_only_with_all_its_runs() -> None:
    study = planned(document=read_document(SMALL_FAILURES), seeds=2)
    case, results = study.combinations[0], Results(study)
    result = run_in_simulation(study.plans[0], 1, "").result

    def verdicts() -> list[str]:
        return [row["verdict"] for row in results.page()["rows"]]

    results.add(Outcome.of(case, result))
    assert verdicts() == ["1 of 2 runs done", "not run"]
    results.add(Outcome.of(case, replace(result, seed=2)))
    assert verdicts() == ["PASS", "not run"]
    assert results.page()["sentences"] == ["Only 2 of 4 runs finished."]

    limit, *others = result.checks
    ((term, _),) = limit.term_values
    quick = replace(limit, margin=replace(limit.margin, figure=0.005), term_values=((term, 5),))
    observation = replace(quick, id="slow", outcome="violated", expected="any")
    summary = Results(study, [Outcome.of(case, replace(result, checks=(quick, observation, *others)))]).page()
    assert [column["limit"] for column in summary["columns"] if "limit" in column] == ["reads: limit 9 s"]
    assert summary["rows"][0]["cells"][0]["text"] == "0.005 s", "its column has one unit"


@pytest.mark.parametrize(
    ("verdicts", "is_claimed"),
    [(["as-expected"] * 2, True), (["as-expected"], False), (["as-expected", "inconclusive"], False)],
    ids=["passed", "cancelled", "value-not-tried"],
)
def test_sweep_says_that_checks_hold_only_if_it_passed(verdicts: list[str], is_claimed: bool) -> None:
    sweep = planned("acks=1,all")
    results = results_with(sweep, [])
    for (combination, seed), verdict in zip(sweep.runs(), verdicts, strict=False):
        results.add(Outcome(combination, seed, verdict, findings=HOLDS))
    assert ("Every check holds" in " ".join(results.page()["sentences"])) == is_claimed


@pytest.mark.parametrize(
    ("runs", "sentence"),
    [
        ([HOLDS, HOLDS], "Every check holds in all 2 runs."),
        ([HOLDS, FAILS], "Check reads failed in 1 of 2 runs (b)."),
        ([FAILS, FAILS], "Check reads failed in 2 of 2 runs."),
        ([HOLDS, CheckFindings()], ""),  # one crashed
        ([HOLDS._replace(has_limit=False)] * 2, ""),
    ],
)
def test_headline_says_that_checks_hold_only_if_all_did(runs: list[CheckFindings], sentence: str) -> None:
    assert checks_sentence([(label, [run]) for label, run in zip("ab", runs, strict=True)]) == sentence
