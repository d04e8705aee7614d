"""Every output marks a wait that the end of the run cut short, and no comparison takes it for a short one."""

import json

import pytest
from tests.analysis.report.unfinished_runs import PAUSED_LEADER
from tests.pinned.agreement import assert_outputs_agree

import fencepost
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, harm_amounts
from fencepost.analysis.report.figures.table import Row
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.answer.stored_runs import answer_of_stored
from fencepost.scenario.why.comparison import Baseline
from fencepost.ui.experiment.faults import new_step

WAIT = Figure("wait")


def exact(wait_s):
    return Figures({WAIT: wait_s}, frozenset([WAIT]))


def at_least(wait_s):
    return Figures({WAIT: wait_s}, frozenset([WAIT]), lower_bounds=frozenset([WAIT]))


def result_of(document, *overrides, **options):
    return run_in_simulation(make_plan(document, None, overrides), 1, "", is_hashing=False, **options).result


@pytest.mark.parametrize(
    ("runs", "cell", "median"),
    [
        ([at_least(15)], "≥15 s", "≥15 s"),
        ([exact(10), exact(11), at_least(15)], "10 to ≥15 s", "11 s"),
        ([at_least(15), exact(30), exact(31)], "≥15 to ≥31 s", "≥30 s"),
    ],
)
def test_range_and_median_are_marked_where_a_longer_wait_could_change_them(runs, cell, median):
    assert (Row((), runs).cell(WAIT), Row((), runs).median_text(WAIT)) == (cell, median)


def test_run_that_had_not_recovered_is_the_worst():
    assert harm_amounts(at_least(15)) > harm_amounts(at_least(14)) > harm_amounts(exact(30))


@pytest.mark.parametrize(
    ("as_written", "changed", "is_reduced", "is_increased"),
    [
        (at_least(15), exact(9), True, False),
        (at_least(20), at_least(15), False, False),
        (at_least(15), at_least(20), False, False),
        (exact(30), at_least(15), False, True),
    ],
)
def test_why_never_takes_a_lower_bound_for_the_shorter_wait(as_written, changed, is_reduced, is_increased):
    baseline = Baseline([as_written], required=1)
    assert (baseline.is_reduced(WAIT, [changed]), baseline.is_increased(WAIT, [changed])) == (is_reduced, is_increased)


@pytest.mark.thorough
def test_only_the_short_run_is_marked_and_only_the_long_one_recovered():
    short, long = (
        result_of(read_document(PAUSED_LEADER), f"duration={seconds}s", measures_waits=False) for seconds in (3, 30)
    )
    assert_outputs_agree(short)
    marked = [{line.split()[0] for line in lane_lines(result) if "≥" in line} for result in (short, long)]
    assert marked[0] - marked[1] >= {"orders-0", "p1"}
    summaries = json.loads(json.dumps([run_summary(short), run_summary(long)]))
    assert ["recovered by itself" in summary["recovery"] for summary in summaries] == [False, True]
    assert "still not serving" in summaries[1]["recovery"]
    (headline,) = answer_of_stored([summary["compared"] for summary in summaries]).findings.heading
    assert headline.index("at least") < headline.index("up to")


@pytest.mark.thorough
def test_sweep_names_and_marks_the_setting_that_stops_writes(tmp_path):
    vary = {"min.insync.replicas": [2, 3]}
    sweep = fencepost.sweep(read_document(PAUSED_LEADER), vary, settings={"duration": "30s"}, jobs=1)
    assert ["wait_s(p1)" in row["lower_bounds"].split("; ") for row in sweep] == [False, True]
    assert "did not recover in overtime, with min.insync.replicas=3." in repr(sweep)
    assert "to outlast" not in repr(sweep)
    sweep.save(tmp_path)
    assert (tmp_path / "wait_s-p1.svg").read_text().count(">≥</text>") == 1


def starter_with(verb, *overrides):
    document = read_document(known_scenario("starter").path.read_text())
    step = new_step(make_plan(document), verb, "leader(orders-0)", set())
    return result_of({**document, "steps": [step]}, *overrides)


@pytest.mark.thorough
def test_new_experiment_outlasts_the_request_timeout():
    delays = starter_with("pause").delays
    assert [(delay.longest_s > 29, delay.is_lower_bound) for delay in delays] == [(True, False)] * 2


@pytest.mark.extended
def test_new_experiment_shows_what_acks_1_loses():
    assert starter_with("kill", "clients/shop/acks=1").lost > 0
