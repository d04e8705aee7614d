"""A result begins with its harm, also if only a check measures it."""

from dataclasses import replace

import pytest

from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.analysis.report.terminal import headline
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import Query
from fencepost.scenario import make_all_plans, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario
from fencepost.scenario.run.output.capture import capture_run

pytestmark = pytest.mark.thorough


def plan_of(name, variant=None):
    plans = make_all_plans(read_document(known_scenario(name).path.read_text(encoding="utf-8")))
    return next(plan for plan in plans if plan.variant == variant)


def result_of(name, variant=None):
    return run_in_simulation(plan_of(name, variant), 1, "").result


@pytest.mark.parametrize(
    ("name", "variant", "words"),
    [
        ("reordered-retries", None, "1 record out of order"),
        ("late-end-txn", None, "6 of its 8 records can be read"),
        ("topic-recreated", None, "needs consumed(r1) == 50, but consumed(r1) was 0 to 30"),
        ("rebalance-loop", None, "worker-1 did not recover"),
        ("poison-record", None, "Reads had not resumed"),
        ("election-timeouts", None, "no election"),
        ("election-timeouts", "crash", "no active controller for"),
    ],
)
def test_first_sentence_names_the_harm(name, variant, words):
    assert words in headline(result_of(name, variant))[0]


def test_symptom_that_a_fix_removes_leads_only_if_it_was_required():
    result = result_of("late-end-txn", "fix")
    assert "ErrorsPerSec" not in " ".join(headline(result))
    required = tuple(replace(check, expected="holds") for check in result.checks)
    assert "ErrorsPerSec" in headline(replace(result, verdict="different", checks=required, delays=()))[0]


def test_headline_picture_and_trace_show_the_rebalance_that_failed_a_check():
    summary = run_summary(result_of("deployment-rebalances"))
    sentence = "Check group-undisturbed failed at 10.0s: group-state(g1) was PreparingRebalance."
    assert (summary["sentences"][0], summary["harm"]["group"]) == (sentence, "g1")
    diagram = draw(capture_run(plan_of("deployment-rebalances"), 1, finds_harm=True), Query())
    assert diagram.title.startswith(f"{sentence} The group g1 rebalances to 2 members")


@pytest.mark.parametrize(
    ("checks", "lines"),
    [
        ("{id: a, sometimes: acked > 99}, {id: b, sometimes: acked > 98}", ["✖ b: sometimes acked > 98"]),
        ("{id: a, always: acked < 1}", ["✖ a: always acked < 1"]),
        ("{id: a, finally: acked > 0, verdict: violated}", ["✔ a: finally acked > 0 → holds, expected violated"]),
    ],
)
def test_unexpected_check_adds_only_what_the_headline_and_verdict_lack(checks, lines):
    scenario = f"""
lab: v2
name: short
duration: 1s
cluster: {{brokers: 1, controllers: 1, profile: fast, topics: {{orders: {{partitions: 1}}}}}}
clients: {{p1: {{produce: orders, rate: 5/s}}}}
expect: [{checks}]
"""
    (plan,) = make_all_plans(read_document(scenario))
    assert run_summary(run_in_simulation(plan, 1, "").result)["short_checks"] == lines
