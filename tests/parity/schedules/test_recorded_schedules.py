"""The simulator agrees with each recorded run of Apache Kafka, and the comparison notices planted differences."""

import pytest
from tests.parity.schedules import fixtures
from tests.parity.schedules.races import varies_on_kafka
from tests.parity.schedules.replay import closest_run, differences, loss_differences, simulate, with_jvm_delays

from fencepost.base.trace.events import BrokerStateChanged
from fencepost.base.trace.selection import select
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in_simulation

RACES = [f"generated-{seed:03}" for seed in (17, 18, 20, 27, 29, 33, 37, 45, 62, 63, 68, 73, 74, 101, 107)]
"""Schedules whose recorded leaders and ISRs are one of many possible outcomes."""

CONTROLLER_SEARCH = "generated-009"
"""A race that decides the loss: both brokers found a paused controller's successor too late, and the follower first."""

RESUMED_LEADER = "generated-100"
"""Its ISR is below the minimum until a follower fetches, and Kafka's producer sent nothing in that time.

A follower that fetches before the leader is ready backs off for a second. In the simulator both do. On Kafka, the one
whose JVM had just started came later, and joined after 0.4 s.
"""

EACH_FAULT = "generated-(001|002|003|008|015|016|035|047|053|066|077|095)"
"""Schedules that together have each kind of fault, and each kind of operator step."""

AGREEING_SEEDS = {
    f"generated-{number:03}": seed
    for number, seed in {34: 8, 51: 4, 56: 4, 60: 4, 79: 6, 94: 4, 102: 9, 107: 12}.items()
}
"""The seed to try first, for the schedules that need many attempts. An outdated entry only costs time."""


@pytest.mark.thorough_except("generated-00[12]")
@pytest.mark.extended_except(rf"\[(?!generated|restart)|{EACH_FAULT}")  # test_recorded_restarts.py has the restarts
@pytest.mark.parametrize("name", sorted({*fixtures.recorded_names()} - {*RACES, CONTROLLER_SEARCH, RESUMED_LEADER}))
def test_simulator_agrees_with_kafka(name):
    found, _ = closest_run(fixtures.load(name), first_seed=AGREEING_SEEDS.get(name, 1))
    assert found == []


@pytest.mark.thorough
def test_simulator_reproduces_leaders_and_loss_after_a_leader_resumes():
    def without_producer_errors(plan, kafka, simulated):
        states = differences(plan, kafka, {**simulated, "producers": kafka["producers"]})
        return [*states, *loss_differences(plan, kafka, simulated)]

    found, _ = closest_run(fixtures.load(RESUMED_LEADER), compare=without_producer_errors)
    assert found == []


@pytest.mark.thorough
@pytest.mark.extended_except("027|074")
@pytest.mark.parametrize("name", RACES)
def test_simulator_reproduces_loss_and_duplicates_of_a_race(name):
    fixture = fixtures.load(name)
    assert varies_on_kafka(fixture["scenario"])
    found, _ = closest_run(fixture, compare=loss_differences, first_seed=AGREEING_SEEDS.get(name, 1))
    assert found == []


@pytest.mark.thorough
@pytest.mark.soak_except(r"\[1")
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_every_seed_has_kafkas_loss_if_brokers_reach_the_controller_in_the_same_order(seed):
    fixture = fixtures.load(CONTROLLER_SEARCH)
    scenario = with_jvm_delays(fixture)
    # A dead controller's successor is found at once, so that only the added steps decide when a broker reaches it.
    (pause,) = (step for step in scenario["steps"] if "pause" in step)
    pause["kill"] = pause.pop("pause")
    apis = ["BrokerHeartbeat", "AlterPartition"]
    scenario["steps"] += [
        {"id": f"{broker}-searches", "at": "4s", "drop": f"{broker} -> controllers", "apis": apis, "for": length}
        for broker, length in (("b2", "7s"), ("b1", "10s"))
    ]
    assert loss_differences(make_plan(scenario), fixture["outcome"], simulate(scenario, seed)) == []


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["generated-018", "generated-029", "generated-102"])
def test_two_recordings_of_a_race_differ(name):
    first, second = fixtures.load(name), fixtures.load(name, fixtures.REPEATED)
    assert first["scenario"] == second["scenario"]
    assert differences(make_plan(first["scenario"]), first["outcome"], second["outcome"])


def _fenced_by_each_pause(changes):
    """In `controller-pauses`, a pause ends every 12 s."""
    return [[broker for time_s, broker in changes if time_s // 12 == pause] for pause in range(5)]


@pytest.mark.thorough
def test_long_pause_of_the_only_controller_fences_at_most_one_broker():
    fixture = fixtures.load("controller-pauses")
    on_kafka = _fenced_by_each_pause(
        [
            (time_s, state.rpartition(" ")[2])  # each broker is the only replica of one partition
            for timeline in fixture["outcome"]["partitions"].values()
            for time_s, state in timeline
            if state.startswith("leader none")
        ]
    )
    simulated = []
    for seed in range(1, 5):
        trace = run_in_simulation(
            make_plan(fixture["scenario"]), seed, "", is_hashing=False, measures_waits=False
        ).trace
        changes = [one for one in select(trace, BrokerStateChanged) if one.node == "c1" and one.event.state == "fenced"]
        simulated += _fenced_by_each_pause([(one.time_us / 1e6, f"b{one.event.broker}") for one in changes])
    assert max(map(len, on_kafka)) == 1
    assert [fenced for fenced in simulated if fenced not in on_kafka] == []


@pytest.mark.thorough
def test_order_in_which_kafka_fences_two_brokers_changes_no_verdict():
    found, _ = closest_run(fixtures.load("generated-102", fixtures.REPEATED), compare=loss_differences)
    assert found == []


@pytest.mark.thorough
@pytest.mark.extended_except("only Kafka has")
@pytest.mark.parametrize(
    ("patch", "expected"),
    [
        ({"config": {"broker.session.timeout.ms": 9000}}, "only Kafka has"),
        ({"topics": {"orders": {"replicas": [["b1", "b3", "b2"]]}}}, "leaders are"),
        ({"topics": {"orders": {"config": {"min.insync.replicas": 3}}}}, "NotEnoughReplicasException"),
    ],
)
def test_planted_difference_is_found(patch, expected):
    fixture = patched(fixtures.load("generated-002"), {"scenario": {"cluster": patch}})
    found, _ = closest_run(fixture, attempts=2)
    assert any(expected in difference for difference in found)
