"""`explore` interrupts restarts and upgrades brokers only in a scenario that states restart times or versions."""

from pathlib import Path

import pytest

from fencepost.base.trace.events import FeatureApplied
from fencepost.base.trace.restarts import BrokerPhaseBegan, GracePeriodExpired
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.explore.budget import explored

SOAK = Path(__file__).parents[2] / "soak" / "scenarios"


def schedules(name, seeds=20):
    document = read_document((SOAK / f"{name}.yaml").read_text())
    return [explored(document, seed) for seed in range(1, seeds + 1)]


def keys_of(*documents):
    return {key for document in documents for step in document["steps"] for key in step}


@pytest.mark.parametrize(("name", "is_used"), [("rolling-upgrade", True), ("dynamic-quorum", False)])
def test_new_steps_appear_only_where_the_scenario_calls_for_them(name, is_used):
    keys = keys_of(*schedules(name, 5))
    assert [key in keys for key in ("grace", "version", "feature")] == [is_used] * 3


@pytest.mark.thorough
def test_run_that_loses_data_has_no_other_unclean_shutdown_and_keeps_elr():
    losing = [one for one in schedules("rolling-upgrade") if "wipe" in keys_of(one)]
    assert losing
    for document in losing:
        assert "grace" not in {*keys_of(document), *document["cluster"]["restarts"]}
        assert not any("downgrade" in step.get("feature", ()) for step in document["steps"])


@pytest.mark.thorough
@pytest.mark.extended
def test_explored_runs_pass_and_reach_recoveries_kills_and_feature_changes():
    seen = set()
    for document in schedules("rolling-upgrade", 10):
        run = run_in_simulation(make_plan(document), document["seed"], "", is_hashing=False)
        assert run.result.verdict == "as-expected"
        events = [one.event for one in run.trace]
        seen |= {one.phase if isinstance(one, BrokerPhaseBegan) else type(one) for one in events}
    assert seen >= {"starting", "recovering", "closing", GracePeriodExpired, FeatureApplied}
