"""A seeded sample of `make oracle`, and tests that the comparison can fail. tests/pinned checks forty more seeds."""

import ast
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import pytest
from tests.oracle import experiment
from tests.oracle.comparison import disagreements, false_causes, record_causes
from tests.oracle.designs import ConsumerDesign, Design, ProducerDesign, ShareDesign, draw, draw_basic, draw_full
from tests.oracle.trials import run_and_explain, try_design, try_with_and_without_histories
from tests.oracle.truth import truth_of

REGRESSION_SEEDS = 128, 156, 231, 298, 420, 543, 1103, 1387, 1591, 2003, 3243
HISTORY_SEEDS = (
    626890, 635105, 700093, 700206, 700783, 741241, 742244, 770171, 811520, 820899, 821433, 821649, 822180, 1001957,
    1010825, 1014571, 1016248, 1019241, 1043459, 1049073, 1052152, 1066675,
)  # fmt: skip
THOROUGH_SEEDS = (
    200148, 200411, 400596, 400964, 600004, 601842, 603331, 605487, 605824, 607013, 608212, 611497, 612294, 618031,
    621657,
)  # fmt: skip

# Most of these exposed a wrong cause or an error of the oracle itself, or were fixed together with a seed above.
FURTHER_REGRESSION_SEEDS = 160, 176, 232, 490, 539, 657, 681, 742, 1042, 1107, 1443, 1814, 2096, 2107, 2121, 3692, 3746
FURTHER_HISTORY_SEEDS = (
    700079, 742287, 750224, 800155, 800303, 800606, 800647, 800908, 803316, 803734, 803893, 804277, 811236, 812149,
    812962, 812968, 814236, 820424, 823313, 824454, 1004134, 1006159, 1017380, 1017519, 1034660, 1040906, 1048048,
    1068675, 1100100, 1103366, 1104768, 1105661, 1110386, 2001674, 2010519, 2011375,
)  # fmt: skip
FURTHER_SEEDS = (
    3, 4, 8, 9, 10, 300114, 400006, 400014, 400134, 500183, 500260, 501063, 501404, 501826, 501934, 501993, 600648,
    601339, 604723, 607379, 608644, 611566, 612408, 612526, 612556, 612942, 613807, 617864, 618870, 619236, 620731,
    622494, 627190, 627698, 627782, 628882,
)  # fmt: skip


def marked(mark, seeds):
    return [pytest.param(seed, marks=mark) for seed in seeds]


def avoidable(trial):
    """Brokers cannot tell a prefetched record from a polled one, so they blame its skip on the commit that followed."""
    return [one for one in trial.disagreements if one[:2] != ("false-cause", "group-skip by committed-offset")]


@pytest.mark.parametrize(
    "seed",
    [
        1,
        *marked(pytest.mark.thorough, THOROUGH_SEEDS),
        *marked(pytest.mark.extended, FURTHER_SEEDS),
        *marked(pytest.mark.soak, (2, 5, 6, 7, *range(11, 41))),
    ],
)
def test_result_agrees_with_oracle(seed):
    trial = try_design(draw(seed))
    assert avoidable(trial) == [], trial.text


@pytest.mark.thorough_except("821649")
@pytest.mark.parametrize("seed", [*HISTORY_SEEDS, *marked(pytest.mark.extended, FURTHER_HISTORY_SEEDS)])
def test_result_from_histories_agrees_with_oracle(seed):
    trial = try_design(draw_full(seed))
    assert trial.disagreements == [], trial.text


@pytest.mark.thorough
def test_trace_without_its_histories_gives_the_result_of_an_unwatched_run():
    recorded, stripped = try_with_and_without_histories(draw_full(710004))
    unwatched = try_design(draw_full(710004, has_histories=False))
    assert stripped._replace(result=None) == unwatched._replace(result=None)
    assert (stripped.result.records, stripped.result.groups) == (unwatched.result.records, unwatched.result.groups)
    assert recorded.disagreements == stripped.disagreements == []


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [*REGRESSION_SEEDS, *marked(pytest.mark.extended, FURTHER_REGRESSION_SEEDS)])
def test_result_of_a_basic_design_agrees_with_oracle(seed):
    trial = try_design(draw_basic(seed))
    assert avoidable(trial) == [], trial.text


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("seed", "events"),
    [
        pytest.param(900033, ("retention", "unclean-election"), id="committed offset beyond the log end"),
        pytest.param(900049, ("advance-group", "power-loss"), id="abort without a marker"),
        pytest.param(900077, ("delete-records", "power-loss"), id="deleted records return"),
        pytest.param(900117, ("lose-unreplicated", "power-loss"), id="retry overtakes a lost request"),
    ],
)
def test_result_agrees_with_oracle_if_the_group_is_killed_after_a_data_loss(seed, events):
    design = replace(draw(seed), events=events, brokers=2, has_reader=False, drains=False, share=None)
    trial = try_design(replace(design, consumer=replace(design.consumer, reset="earliest")))
    assert trial.disagreements == [], trial.text


@pytest.mark.thorough
def test_comparison_detects_false_passes_of_processing():
    producer = ProducerDesign(transactional=True, keyed=True)
    consumer = ConsumerDesign(isolation="read_uncommitted", parallel="any")
    share = ShareDesign(releases=0.7, isolation="read_uncommitted")
    design = Design(1, producer, consumer, backlog=18, share=share)
    run, facts = experiment.run(design)
    truth, result = truth_of(design, facts), run.result.to_json()
    assert list(disagreements(design, facts, truth, result)) == []

    broken = {"per-key-order", "aborted-never-read", "shared-aborted-never-read", "shared-worked-at-least-once"}
    assert {check["id"] for check in result["checks"] if check["outcome"] == "violated"} == broken

    for check in result["checks"]:
        check["outcome"] = "holds"
    assert {one.subject for one in disagreements(design, facts, truth, result)} == broken


@pytest.mark.thorough
def test_comparison_detects_wrong_results():
    design = Design(1, ProducerDesign(), ConsumerDesign(), events=("advance-group",))
    run, facts, explained = run_and_explain(design)
    truth, result = truth_of(design, facts), run.result.to_json()
    assert truth.records("skipped")
    assert list(disagreements(design, facts, truth, result)) == []

    wrong = deepcopy(result)
    checks = {check["id"]: check for check in wrong["checks"]}
    checks["worked-at-least-once"]["outcome"] = "holds"
    checks["no-lost-acks"]["outcome"] = "violated"
    wrong["groups"][0]["skipped"] += 1
    wrong["anomalies"][0]["proof"] = []
    kinds = {one.kind for one in disagreements(design, facts, truth, wrong)}
    assert kinds == {"false-pass", "false-alarm", "wrong-count", "false-cause"}

    assert not list(false_causes(record_causes(facts, explained)))
    blamed = [(finding, replace(cause, code="committed-offset")) for finding, cause in explained]
    assert len(list(false_causes(record_causes(facts, blamed)))) == len(truth.records("skipped"))


@pytest.mark.parametrize("name", ["truth.py", "facts.py", "record_causes.py", "segment_files.py"])
def test_oracle_imports_nothing_from_fencepost(name):
    tree = ast.parse(Path(__file__).with_name(name).read_text())
    imports = [ast.unparse(node) for node in ast.walk(tree) if isinstance(node, ast.Import | ast.ImportFrom)]
    assert [line for line in imports if "fencepost" in line or "tests." in line] == []
