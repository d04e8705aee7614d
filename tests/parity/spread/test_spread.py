"""The comparison of ranges can fail, and the seeds cover stored runs of Apache Kafka."""

import pytest
from tests.parity.spread import sampling
from tests.parity.spread.ranges import TOLERANCES, compare

from fencepost.scenario import make_all_plans, read_document
from fencepost.scenario.language.planning.target_support import unsupported_features


def runs_with(figure, values):
    return [dict.fromkeys(TOLERANCES, 0) | {figure: value} for value in values]


@pytest.mark.parametrize(
    ("figure", "simulated", "kafka", "inside"),
    [
        ("lost", [2, 4], [1, 2, 3, 4, 5], {"lost": 3}),
        ("lost", [0, 0], [0, 1], {"lost": 1}),
        ("lost", [0, 0], [0, 0], {}),
        ("wait_s", [7, 9], [6.4, 6.6, 9.4, 9.6], {"wait_s": 2}),
        ("wait_s", [0.01, 0.02], [0.3], {}),
    ],
)
def test_only_figures_that_could_disagree_are_counted(figure, simulated, kafka, inside):
    comparisons = compare(runs_with(figure, simulated), runs_with(figure, kafka))
    assert {comparison.figure: comparison.inside for comparison in comparisons} == inside


@pytest.mark.parametrize("name", sampling.NAMES)
def test_scenario_can_run_on_kafka_and_has_stored_runs(name):
    (plan,) = make_all_plans(read_document((sampling.SCENARIOS / f"{name}.yaml").read_text()))
    assert unsupported_features(plan, "kafka") == []
    assert len(sampling.load(name)) == sampling.KAFKA_RUNS


@pytest.mark.extended
def test_seeds_cover_kafkas_runs_with_a_stalled_follower():
    comparisons = compare(sampling.simulate("stalled-follower"), sampling.load("stalled-follower"))
    assert {comparison.inside for comparison in comparisons} == {sampling.KAFKA_RUNS}
