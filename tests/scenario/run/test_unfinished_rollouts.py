"""A rolling restart that outlasts the duration makes a run inconclusive, and the result says to raise `duration`."""

import pytest
from tests.scenario.run.instance_runs import run_of

pytestmark = pytest.mark.thorough

WORKERS = "id: roll, at: 8s, rolling-restart: worker"
BROKERS = "id: roll, at: 8s, rolling-restart: brokers"
TWO_BROKERS = ("cluster/brokers=2",)


def unknown_checks(steps, overrides=()):
    result = run_of(steps, overrides=overrides).result
    unknown = {check.id: check.detail for check in result.checks if check.outcome == "unknown"}
    assert result.verdict == ("inconclusive" if unknown else "as-expected")
    return unknown


@pytest.mark.parametrize(
    ("step", "progress"),
    [
        (f"{WORKERS}, surge: 1, up: 3s, optional: true", "replaced 1 of 2"),
        (f"{WORKERS}, surge: 100%, up: 9s", "replaced 0 of 2"),
        (f"{BROKERS}, down: 1s, up: 9s", "restarted 1 of 2"),
        pytest.param(f"{WORKERS}, unavailable: 1, up: 9s", "replaced 1 of 2", marks=pytest.mark.extended),
        pytest.param(f"{WORKERS}, down: 2500ms, up: 100ms", "restarted 1 of 2", marks=pytest.mark.extended),
        pytest.param(f"{WORKERS}, surge: 1, up: 3s, for: 30s", "replaced 1 of 2", marks=pytest.mark.extended),
        pytest.param(f"{BROKERS}, down: 1s, up: 9s, optional: true", "restarted 1 of 2", marks=pytest.mark.extended),
    ],
)
def test_rollout_that_outlasts_the_duration_is_inconclusive(step, progress):
    unknown = unknown_checks(f"{{{step}}}", TWO_BROKERS)
    assert unknown == {"faults": f"the duration is too short: at its end, roll had {progress}. Raise `duration`"}


@pytest.mark.parametrize(
    "step",
    [
        f"{WORKERS}, down: 100ms, up: 3s",
        f"{WORKERS}, surge: 1, up: 3s, for: 1s, optional: true",
        pytest.param(f"{WORKERS}, unavailable: 1, up: 3s", marks=pytest.mark.extended),
        pytest.param(f"{WORKERS}, down: 100ms, up: 1s, every: 3500ms", marks=pytest.mark.extended),
    ],
)
def test_rollout_may_end_in_its_last_wait_or_as_stated(step):
    assert unknown_checks(f"{{{step}}}") == {}


@pytest.mark.extended
def test_each_counted_firing_must_finish():
    unknown = unknown_checks(f"{{{WORKERS}, down: 100ms, up: 1s, every: {{period: 3500ms, count: 2}}}}")
    assert "roll/2 had restarted" in unknown["faults"]


@pytest.mark.extended
def test_step_after_an_unfinished_rollout_is_not_told_to_be_optional():
    unknown = unknown_checks(f"{{{WORKERS}, up: 9s}}, {{id: next, after: roll.end, kill: shop}}")
    assert unknown["steps"] == "without next. Raise `duration`"


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("at: 11s", {"faults": "the duration is too short: at its end, all had restarted 0 of 2. Raise `duration`"}),
        ("at: 11s, optional: true", {}),
        pytest.param("at: 1s", {}, marks=pytest.mark.extended),
    ],
)
def test_restart_of_several_nodes_that_the_duration_cuts_short_is_told_to_raise_it(keys, expected):
    overrides = (*TWO_BROKERS, "cluster/config/fencepost.shutdown.time.ms=3000", "overtime=false")
    assert unknown_checks(f"{{id: all, restart: brokers, {keys}}}", overrides) == expected
