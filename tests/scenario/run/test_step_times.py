"""`step-times: varied` delays all steps by one time, except with the file's own seed."""

import pytest

from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.planning.step_jitter import jittered

DOCUMENT = read_document("""
lab: v2
name: race
duration: 10s
step-times: varied
cluster: {topics: {orders: {}}}
clients: {shop: {produce: orders}}
steps: [{at: 3s, pause: b2}, {at: 3100ms, kill: b1}]
expect: [{id: quick, finally: delay(shop) < 1s, verdict: violated}]
""")


def times_us(plan, seed):
    return tuple(step.at_us for step in jittered(plan, seed).steps)


def test_other_seeds_keep_the_race_at_other_moments_and_phases():
    plan = make_plan(DOCUMENT)
    assert times_us(plan, 1) == (3_000_000, 3_100_000) and not plan.varies_phases(1)
    moved = {times_us(plan, seed) for seed in range(2, 12)}
    assert len(moved) == 10 and plan.varies_phases(2)
    assert all(3_000_000 <= first <= 4_000_000 and second - first == 100_000 for first, second in moved)


@pytest.mark.parametrize("override", ["timer-phases=fixed", "clients/shop/count=5"])
def test_steps_stay_with_another_fixed_time(override):
    assert times_us(make_plan(DOCUMENT, None, (override,)), 2) == (3_000_000, 3_100_000)


@pytest.mark.parametrize("seed", [1, 2])
def test_saved_scenario_has_the_times_and_phases_of_its_run(seed):
    plan = make_plan(DOCUMENT)
    saved = make_plan(resolved_document(plan, seed))
    assert times_us(saved, seed) == times_us(plan, seed) and saved.varies_phases(seed) == plan.varies_phases(seed)
    assert saved.scenario.duration == jittered(plan, seed).scenario.duration
