"""The keys that stand for the fields of a Kubernetes Deployment: rollout limits, grace, back-off and zones."""

import pytest
from tests.scenario.run.instance_runs import SHOP, WORKER, changes, events, plan_of, run_of

from fencepost.base.trace.faults import ClientFaulted, ShutdownTimedOut
from fencepost.base.trace.waits import WorkloadBackedOff
from fencepost.lab.faults.instances import Instances, Strategy
from fencepost.scenario import ScenarioError

SLOW = f"worker: {{{WORKER}, instances: 2, work: 500ms, commit: after}}"
BACKLOG = ("cluster/topics/orders/records=40",)


def moments(run):
    """Return the second at which each instance started, stopped or was killed."""
    began_us = next(traced.time_us for traced in run.trace if getattr(traced.event, "phase", "") == "faults")
    faulted = (traced for traced in run.trace if isinstance(traced.event, ClientFaulted))
    return {f"{one.event.client} {one.event.state}": round((one.time_us - began_us) / 1e6) for one in faulted}


@pytest.mark.parametrize(
    ("surge", "unavailable", "instances", "counts"),
    [
        ("25%", "25%", 3, (1, 0)),
        ("25%", "25%", 4, (1, 1)),
        ("25%", "25%", 10, (3, 2)),
        ("7%", "29%", 100, (7, 29)),
        (0, "25%", 3, (0, 1)),
        (2, 0, 3, (2, 0)),
    ],
)
def test_surge_is_rounded_up_and_unavailable_down(surge, unavailable, instances, counts):
    assert Strategy(surge, unavailable).counts(instances) == counts


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ("surge: 0", "both 0"),
        ("surge: 0%, unavailable: 0", "both 0"),
        ("surge: -1", "such as 1 or 25%"),
        ("surge: 0.25", "such as 1 or 25%"),
        ("unavailable: true", "such as 1 or 25%"),
        ("unavailable: 101%", "at most 100%"),
        ("unavailable: 1, down: 1s", "leave down out"),
    ],
)
def test_invalid_rollout_limit_is_rejected(keys, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of(f"{{at: 1s, rolling-restart: worker, {keys}}}")


@pytest.mark.parametrize(
    ("client", "problem"),
    [
        (f"{WORKER}, rack: [a, b]", "add instances: 2"),
        (f"{WORKER}, instances: 2, rack: []", "a list such as"),
        (f"{WORKER}, instances: 2, rack: [a, [b]]", "a list such as"),
        (f"{SHOP}, restart-backoff: 10s", "no other client crashes by itself"),
        (f"{WORKER}, restart-backoff: 6m", "at most restart-backoff-max"),
        (f"{WORKER}, restart-backoff-max: 1m", "is for a client with a restart-backoff"),
    ],
)
def test_invalid_client_is_rejected(client, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of(clients=f"w: {{{client}}}")


def test_step_cannot_set_the_grace_period_of_a_program():
    with pytest.raises(ScenarioError, match="set grace in clients/app"):
        plan_of("{at: 1s, stop: app, grace: 1s}", clients="app: {run: [python, app.py]}")


def test_keys_can_be_set_where_they_are_not_written():
    plan = plan_of(overrides=("worker/grace=2s", "restart-backoff=10s", "worker/rack=[a, b]"))
    client = plan.clients["worker-2"]
    assert (client.grace, client.restart_backoff, client.rack) == (2_000_000, 10_000_000, "b")


def test_instances_take_racks_in_turn_and_a_replacement_takes_its_predecessors():
    plan = plan_of(
        "{every: {period: 2s, count: 2}, rolling-restart: w, surge: 1}, {at: 9s, scale: w, to: 5}",
        clients=f"w: {{{WORKER}, instances: 4, rack: [a, b, c]}}",
    )
    instances = Instances()
    instances.declare(plan.expansion.applications)

    def racks():
        return "".join(plan.cluster.client_racks[name] for name in instances.current("w"))

    for _ in range(2):
        assert racks() == "abca"
        for name in instances.current("w"):
            instances.replace(name)
            instances.retire(name)
    instances.scale("w", 5)
    assert racks() == "abcab"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("limits", "starts_s", "stops_s"),
    [
        ("surge: 25%, unavailable: 25%", [2, 2, 4, 4], [2, 4, 4, 6]),
        ("unavailable: 1", [2, 4, 6, 8], [2, 4, 6, 8]),
        ("surge: 100%", [2, 2, 2, 2], [4, 4, 4, 4]),
    ],
)
def test_rollout_keeps_within_both_limits(limits, starts_s, stops_s):
    step = f"{{at: 2s, rolling-restart: shop, {limits}, up: 2s}}"
    seen = moments(run_of(step, clients="shop: {produce: orders, rate: 5/s, instances: 4}"))
    assert [seen[f"shop-{number} started"] for number in range(5, 9)] == starts_s
    assert [seen[f"shop-{number} stopped"] for number in range(1, 5)] == stops_s


@pytest.mark.thorough
def test_slow_shutdown_does_not_hold_up_the_next_replacement():
    seen = moments(run_of("{at: 1s, rolling-restart: worker, surge: 1, up: 1s}", clients=SLOW, overrides=BACKLOG))
    assert (seen["worker-3 started"], seen["worker-4 started"]) == (1, 2)
    assert seen["worker-1 stopped"] > 4


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("step", "overrides", "is_killed"),
    [
        ("stop: worker-1", (), False),
        ("stop: worker-1, grace: 1s", (), True),
        ("stop: worker-1, grace: 30s", ("worker/grace=1s",), False),
        ("scale: worker, to: 0", ("worker/grace=1s",), True),
        ("rolling-restart: worker, unavailable: 1, grace: 1s", (), True),
    ],
)
def test_client_that_outlasts_its_grace_period_is_killed(step, overrides, is_killed):
    run = run_of(f"{{at: 2s, {step}}}", clients=SLOW, overrides=(*BACKLOG, *overrides))
    assert bool(events(run, ShutdownTimedOut)) == is_killed
    assert moments(run).get("worker-1 killed") == (3 if is_killed else None)


@pytest.mark.thorough
def test_list_gives_a_rolling_restart_the_order_of_a_stateful_set():
    run = run_of("{at: 2s, rolling-restart: [worker-2, worker-1], down: 1s, up: 1s}")
    assert changes(run) == ["worker-2 stopped", "worker-2 started", "worker-1 stopped", "worker-1 started"]


@pytest.mark.thorough
@pytest.mark.extended_except("static")
@pytest.mark.parametrize("overrides", [(), ("group.instance.id=pod",)], ids=["dynamic", "static"])
def test_backoff_doubles_up_to_its_limit_and_explains_the_wait(overrides):
    backoff = "restart-backoff: 2s, restart-backoff-max: 5s"
    clients = f"shop: {{{SHOP}, poison: [1]}}, w: {{{WORKER}, commit: after, {backoff}}}"
    run = run_of(clients=clients, overrides=("duration=30s", "overtime=false", *overrides))
    assert [round(event.waited_us / 1e6) for event in events(run, WorkloadBackedOff)][:4] == [2, 4, 5, 5]
    link = next(link for link in run.result.accounts[0].links if link.kind == "restart-backoff")
    assert "restart-backoff=2s" in link.text


@pytest.mark.thorough
def test_end_of_the_run_does_not_wait_for_a_backoff():
    clients = f"shop: {{{SHOP}}}, w: {{{WORKER}, commit: after, lifetime: 3s, restart-backoff: 5m}}"
    run = run_of("", "{finally: clients-recover}", clients, overrides=("overtime=false",))
    assert len(events(run, WorkloadBackedOff)) == 1
    assert run.result.verdict == "as-expected"


@pytest.mark.thorough
@pytest.mark.extended
def test_restarts_after_the_final_healing_are_not_said_to_back_off():
    clients = f"shop: {{{SHOP}, poison: [1]}}, w: {{{WORKER}, commit: after, restart-backoff: 5m}}"
    run = run_of(clients=clients, overrides=("duration=15s", "overtime=false"))
    assert len(events(run, WorkloadBackedOff)) == 1
    (crashes,) = run.result.obstacles
    assert crashes.endswith("times after the final healing had ended its backoff")


@pytest.mark.thorough
def test_share_group_member_backs_off():
    clients = f"shop: {{{SHOP}}}, w: {{consume: orders, share-group: s, lifetime: 1s, restart-backoff: 2s}}"
    run = run_of(clients=clients, overrides=("overtime=false",))
    assert [round(event.waited_us / 1e6) for event in events(run, WorkloadBackedOff)][:2] == [2, 4]
