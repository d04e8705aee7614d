"""With Kafka's start-up time stated in the scenario, the simulator agrees with the recorded restarts and upgrades."""

import pytest
from tests.parity.schedules import fixtures
from tests.parity.schedules.replay import ATTEMPTS, _with_other_phases, differences

from fencepost.parity.outcome import outcome_of
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in_simulation


def with_startup_time(fixture):
    """Return the recorded scenario with the mean time from starting a JVM until it registered."""
    scenario, steps = fixture["scenario"], make_plan(fixture["scenario"]).scenario.steps
    times_s = [fixture["returns"][one.id] - (one.at + one.for_) / 1e6 for one in steps if one.id in fixture["returns"]]
    restarts = {"startup-time": f"{1000 * sum(times_s) / len(times_s):.0f}ms"}
    return {**scenario, "cluster": {**scenario["cluster"], "restarts": restarts}}


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name in fixtures.recorded_names() if name.startswith("restart-")])
def test_leaders_kills_and_rejected_steps_agree_with_kafka(name):
    fixture = fixtures.load(name)
    scenario = with_startup_time(fixture) | {"timer-phases": "fixed"}  # Kafka's brokers had just started together
    for seed in range(1, ATTEMPTS + 1):  # as for every recording, the phase of the heartbeats decides close races
        plan = make_plan(scenario if seed == 1 else _with_other_phases(scenario, seed))
        run = run_in_simulation(plan, seed, "", is_hashing=False, measures_waits=False)
        assert fixtures.reactions(run.trace) == fixture.get("reactions", {})
        assert run.result.verdict == "as-expected"
        if not (found := differences(plan, fixture["outcome"], outcome_of(plan, run.trace))):
            break
    assert found == []
