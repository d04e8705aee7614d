"""A check that fails only while clients start keeps its verdict, and gets a window with which it holds."""

import re

import pytest

from fencepost.base.trace.events import PhaseBegan
from fencepost.scenario import ScenarioError, make_plan, run_in_simulation
from fencepost.scenario.run.checks.evaluation import evaluate_trace

pytestmark = pytest.mark.thorough

DELAY = {"finally": "delay(group:billing) < 2s"}
AT_START = [
    DELAY,
    {"always": "delay(w1) < 300ms"},
    {"always": "delay(w1) < 2s", "between": ["1s", "10s"]},
    {"finally": "latency(shop, max) < 50ms"},
    {"always": "latency(shop, p99) < 50ms"},
    {"always": "latency(shop, max, 5s) < 50ms"},
    {"always": "assigned(w1) == 1"},
    {"always": "group-state(billing) == Stable"},
    {"never": "group-state(billing) == PreparingRebalance"},
    {"always": "rate(consumed(w1)) < 8"},
    {"always": "lag(w1) < 5"},
]


def plan_of(checks, *, steps=(), **consumer):
    consumer = {"consume": "orders", "group": "billing", "work": "100ms", **consumer}
    document = {
        "lab": "v2",
        "name": "start-up",
        "duration": "16s",
        "cluster": {"brokers": 1, "controllers": 1, "config": {"offsets.topic.num.partitions": 1}},
        "clients": {
            "shop": {"produce": "orders", "rate": "5/s"},
            "w1": consumer | {"config": {"auto.offset.reset": "earliest"}},
        },
        "steps": list(steps),
        "expect": checks,
    }
    document["cluster"]["topics"] = {"orders": {}}
    return make_plan(document)


def check_results(checks, **changes):
    return run_in_simulation(plan_of(checks, **changes), 1, "").result.checks[: len(checks)]


def advised(check):
    advice = re.search(r"only during start-up.* use `(\w+)` with `between: \[(\S+), (\S+)\]`", check.detail)
    return advice and {advice[1]: check.statement, "between": [advice[2], advice[3]]}


def test_checks_that_fail_only_at_first_hold_with_the_printed_window():
    results = check_results(AT_START)
    assert [check for check in results if check.outcome != "violated" or not advised(check)] == []
    assert "group billing joined" in results[0].detail
    assert advised(results[2])["between"][1] == "10s"
    assert {check.outcome for check in check_results([advised(check) for check in results])} == {"holds"}


@pytest.mark.parametrize(
    "steps", [[], [{"at": "9s", "fail": "b1", "apis": ["Fetch"], "error": "NOT_LEADER_OR_FOLLOWER", "count": 1}]]
)
def test_errors_are_attributed_to_start_up_unless_a_fault_added_one(steps):
    [check] = check_results([{"finally": "errors(w1) == 0"}], steps=steps)
    assert (check.outcome, "start-up" in check.detail) == ("violated", not steps)


def test_check_on_a_running_cluster_gets_a_window_too():
    plan = plan_of([DELAY])
    trace = list(run_in_simulation(plan, 1, "").trace)
    began_us, healed_us = (traced.time_us for traced in trace if traced.event in map(PhaseBegan, ("faults", "heal")))
    so_far = [traced for traced in trace if traced.time_us < healed_us and not isinstance(traced.event, PhaseBegan)]
    check = evaluate_trace(plan.cluster, so_far, plan.checks, since_us=began_us).checks[0]
    assert advised(check)["between"] == ["7s", "end"]


def test_window_of_a_late_group_follows_its_join():
    [check] = check_results([DELAY], starts="5s", work="1ms")
    assert advised(check)["between"] == ["9s", "end"]


@pytest.mark.extended_except(r"\[(?!fault-until)")
@pytest.mark.parametrize(
    "change",
    [
        {"work": "600ms"},
        {"steps": [{"at": "9s", "pause": "w1", "for": "2500ms"}]},
        {"steps": [{"at": "1s", "pause": "b1", "for": "4s"}]},
        {"steps": [{"at": "14500ms", "kill": "b1"}]},
    ],
    ids=["slow-group", "later-fault", "fault-during-the-join", "fault-until-the-end"],
)
def test_start_up_is_not_blamed_for_other_delays(change):
    results = check_results([DELAY, {"always": DELAY["finally"]}], **change)
    assert [(check.outcome, advised(check)) for check in results] == [("violated", None)] * 2


def test_window_of_times_covers_exactly_that_part_of_the_run():
    windows = [["1s", "7s"], ["7s", "9s"], ["7s", "end"], ["12s", "end"], ["12s", "1m"], ["1m", "end"]]
    checks = [{"always": "delay(shop) < 500ms", "between": window} for window in windows]
    checks += [{"eventually": "acked(shop) > 10", "between": ["1s", "5s"]}]
    checks += [{"always": "no-lost-acks", "between": [since, "end"]} for since in ("1s", "1m")]
    results = check_results(checks, steps=[{"at": "7500ms", "pause": "b1", "for": "2s"}])
    outcomes = " ".join(check.outcome for check in results)
    assert outcomes == "holds violated violated holds unknown unknown holds holds unknown"


@pytest.mark.parametrize(("window", "error"), [(["5s", "2s"], "2s is not after 5s"), (["end", "5s"], "no step 'end'")])
def test_reversed_window_is_rejected(window, error):
    with pytest.raises(ScenarioError, match=error):
        check_results([{"always": "isr-full", "between": window}])
