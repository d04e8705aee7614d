"""What `--quick` catches and leaves out, and the order and estimated duration of a suite."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
from tests.library_bugs.releases import BUGS
from tests.service.suite.recorded_runs import RUNS

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.result import Profile, ServiceResult
from fencepost.service.suite.catalogue import STANDARD_SUITE
from fencepost.service.suite.dependency_schedules import dependency_schedules
from fencepost.service.suite.estimate import suite_duration_s
from fencepost.service.suite.output_schedules import output_schedules
from fencepost.service.suite.quick import quick_names
from fencepost.service.suite.report import REAL_WAIT, ScheduleOutcome, SuiteReport
from fencepost.service.suite.runner import SuiteRunner
from fencepost.service.suite.schedules import ServiceUnderTest, excluded_names, load_suite, select

pytestmark = pytest.mark.thorough

COPIER = ServiceUnderTest("app", {"run": ["app"], "verify": {"input": "orders", "output": ["invoices"]}})
CAUGHT_BY = {
    # reset-latest needs no fault, and sum-without-ids is the same program as sum.
    **{
        name: run.schedule
        for name, run in RUNS.items()
        if run.finding and name not in ("reset-latest", "sum-without-ids")
    },
    **{name: bug["found-by"] for name, bug in BUGS.items() if "found-by" in bug},
    # Live tests run these.
    "no-failover": "broker-gone",
    "two_topics.py": "write-errors-receipts",
    "auto_committer.py": "sigkill-after-commit",
    "outbox-skip-on-error": "db-down",
    "parker.py unchecked": "db-and-writes",
    "parker.py in-memory": "sigkill-db-failing",
    # These were each run once with --only.
    "ignore-delivery-errors": "write-errors-invoices",
    "one-bootstrap": "broker-gone",
    "charger.py": "sigkill-committing",
}
"""The broken programs that the suite catches, each with a schedule in which it fails."""

WITH_STORE = ("external-offsets", "auto_committer.py")


@pytest.fixture(scope="module")
def suite():
    schedules = load_suite()
    schedules += output_schedules(schedules, ["invoices", "receipts"])
    schedules += dependency_schedules(
        STANDARD_SUITE, ["db"], has_registry=False, sinks=["api"], error_topics=["dead", "retry"]
    )
    return {schedule.name: schedule for schedule in schedules}


def test_quick_schedules_cover_three_quarters_of_the_broken_programs(suite):
    missed = [
        program
        for program, schedule in CAUGHT_BY.items()
        if not quick_names([suite[schedule]], {"results": ["rows"]} if program in WITH_STORE else {})
    ]
    assert missed == [
        "no-flush",
        "read-uncommitted",
        "same-epoch",
        "no-restart",
        "busy-loop",
        "illegal-generation",
        "stranded-batch",
        "parker.py in-memory",
    ]
    assert len(missed) <= len(CAUGHT_BY) / 4


@pytest.mark.parametrize(
    ("verify", "is_quick"),
    [({"guarantee": "at-least-once"}, False), ({"guarantee": "exactly-once"}, True), ({"strict": True}, True)],
)
def test_aborted_input_is_quick_only_if_it_can_fail(suite, verify, is_quick):
    assert bool(quick_names([suite["aborted-input"]], verify)) == is_quick


@pytest.mark.parametrize(
    ("only", "include", "is_excused"), [([], [], True), (["aborted-input"], [], False), ([], ["aborted-input"], False)]
)
def test_aborted_input_is_required_once_it_is_named(suite, only, include, is_excused):
    (schedule,) = select([suite["aborted-input"]], only, include, [])
    assert schedule.bind(COPIER)["clients"]["service"]["verify"]["may-read-aborted"] == is_excused


def test_each_dependency_and_sink_has_one_quick_schedule_with_a_second_fault():
    schedules = dependency_schedules(STANDARD_SUITE, ["db"], has_registry=False, sinks=["api"])
    paired = [schedule for schedule in schedules if schedule.name.endswith("-and-writes")]
    steps = [step for schedule in paired for step in schedule.document["steps"]]
    assert quick_names(paired, {}) == ["db-and-writes", "api-and-writes"]
    assert [step["kill"] for step in steps if "kill" in step] == ["db", "api-errors"]


def test_summary_names_every_schedule_that_quick_left_out(suite):
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult())]
    report = SuiteReport("app", Verify(output=["out"]), [], [], outcomes, 1.0, list(suite)[1:], is_quick=True)
    assert f"Not tried: {', '.join(list(suite)[1:])} (left out with --quick)." in report.footer(None)


def test_summary_does_not_blame_quick_for_what_skip_left_out(suite):
    names = ["write-errors-invoices", "long-pause"]
    excluded = excluded_names([suite[name] for name in names], ["write-errors"])
    report = SuiteReport("app", Verify(output=["out"]), [], [], [], 1.0, names, is_quick=True, excluded=excluded)
    expected = "Not tried: write-errors-invoices (left out with --skip); long-pause (left out with --quick)."
    assert report.omissions == expected


@pytest.mark.parametrize("jobs", [1, 2])
def test_suite_prints_an_estimate_and_starts_with_the_quick_schedules(suite, tmp_path, monkeypatch, jobs):
    result, progress = ServiceResult(profile=Profile(capabilities=("output",))), Mock()

    def pass_all(_runner, schedules, _profile, _jobs):
        return (ScheduleOutcome(schedule.name, "", result) for schedule in schedules)

    monkeypatch.setattr(SuiteRunner, "_run_all", pass_all)
    schedules = [suite[name] for name in ("baseline", "rolling-restart", "long-pause", "lost-responses")]
    outcomes = SuiteRunner(COPIER, tmp_path, progress).run(schedules, jobs)
    ran = [outcome.name for outcome in outcomes if not outcome.result.skipped]
    assert ran == ["baseline", "lost-responses", "rolling-restart"]
    progress.note.assert_called_once_with("Estimated time for the other 2 schedules: about 1 minute.")


def test_only_one_schedule_waits_for_the_session_of_a_killed_member(suite):
    def ends_service(schedule):
        steps = schedule.document["steps"]
        return any(step.get(verb) == "service" for step in steps for verb in ("kill", "stop", "restart"))

    bound = {name: schedule.bind(COPIER) for name, schedule in suite.items() if ends_service(schedule)}
    keys = {name: scenario["clients"]["service"]["verify"] for name, scenario in bound.items()}
    assert [name for name in keys if not keys[name].get("remove-killed-members")] == [REAL_WAIT]


@pytest.mark.parametrize(("removed", "sentences"), [(0, 0), (2, 1)])
def test_summary_says_once_that_session_waits_were_skipped(removed, sentences):
    outcomes = [ScheduleOutcome(name, "", ServiceResult(removed_members=removed)) for name in ("first", "second")]
    report = SuiteReport("app", Verify(output=["out"]), [], [], outcomes, 1.0)
    lines = [*outcomes[0].lines(), *outcomes[1].lines(), *report.footer(None)]
    assert sum("session timeout was skipped" in line for line in lines) == sentences
    assert report.to_json().get("without_session_wait") == (["first", "second"] if removed else None)


def test_estimate_includes_the_outage_and_the_session_timeout(suite):
    def estimate_s(outage="8s", session_timeout_s=6, jobs=1):
        names = "full-outage", "sigkill-writing", REAL_WAIT  # the session counts only in the last
        scenarios = [suite[name].bind(replace(COPIER, outage=outage)) for name in names]
        return suite_duration_s(scenarios, ServiceResult(profile=Profile(session_timeout_s=session_timeout_s)), jobs)

    assert estimate_s(outage="68s") == estimate_s() + 60
    assert estimate_s(session_timeout_s=45) == estimate_s() + 39
    assert 360 < estimate_s(outage="6m", jobs=8) < estimate_s(outage="6m")
