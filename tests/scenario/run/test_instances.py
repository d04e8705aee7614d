"""Clients with `instances`, and the steps that scale and replace them."""

import pytest
from tests.scenario.run.instance_runs import CLIENTS, HEAD, SHOP, WORKER, changes, events, plan_of, run_of
from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.player import workloads_of
from fencepost.api.results import ScenarioRun
from fencepost.base.trace.events import StepFired
from fencepost.base.trace.waits import WorkloadStarted
from fencepost.lab.faults.instances import Application, Instances
from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.study.stated_sweep import stated_sweep
from fencepost.scenario.why.changes import runnable
from fencepost.scenario.why.harm import harm_of
from fencepost.scenario.why.omissions import default_settings, omitted_clients


def test_each_instance_has_its_own_name_and_ids():
    plan = plan_of(
        clients="w: {consume: orders, group: g, instances: 2, config: {group.instance.id: pod}},"
        "p: {produce: orders, instances: 1, transactional-id: job, transaction: 1s}"
    )
    assert list(plan.clients) == ["w-1", "w-2", "p-1"]
    assert plan.clients["w-2"].config == {"group.instance.id": "pod-2"}
    assert plan.clients["p-1"].transactional_id == "job-1"


def test_instances_can_be_set_where_they_are_not_written():
    assert list(plan_of(clients=f"w: {{{WORKER}}}", overrides=("w/instances=2",)).clients) == ["w-1", "w-2"]


def test_views_have_the_instances_that_steps_add():
    plan = plan_of("{at: 1s, scale: worker, to: 3}, {at: 2s, rolling-restart: [worker], surge: 1}")
    assert list(workloads_of(plan.document)) == list(plan.clients)
    assert [name for name, client in plan.clients.items() if not client.joins_later][-1] == "worker-2"


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ("scale: worker", "scale: CLIENT and to: NUMBER must be used together"),
        ("scale: wroker, to: 2", "did you mean worker"),
        ("scale: worker-1, to: 2", "scale needs a client with instances: name worker"),
        ("scale: single, to: 2", "give single instances: 1"),
        ("scale: worker, to: 501", "500"),
        ("scale: worker, to: 3, for: 1s", "scale has no undo"),
        ("kill: worker, surge: 1", "surge, unavailable and set are for rolling-restart"),
        ("kill: worker-3", "unknown selector 'worker-3'"),
        ("rolling-restart: brokers, surge: 1", "surge needs a client with instances"),
        ("rolling-restart: worker, surge: 1, down: 1s", "leave down out"),
        ("rolling-restart: worker, surge: 1, every: 5s", "each surge needs new names"),
        ("rolling-restart: worker, surge: 1, every: {period: 5s, count: 1000000000}", "the limit is 2000"),
        ("rolling-restart: brokers, set: {work: 1ms}", "set needs the names of built-in clients"),
        ("rolling-restart: worker, set: {config: {group.protocol: consumer}}", "heartbeat.interval.ms"),
    ],
)
def test_invalid_step_is_rejected(step, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of(f"{{at: 1s, {step}}}", clients=f"{CLIENTS}, single: {{{SHOP}}}")


def test_instance_cannot_take_the_name_of_another_client():
    with pytest.raises(ScenarioError, match="'worker-2' appears twice"):
        plan_of(clients=f"{CLIENTS}, worker-2: {{{SHOP}}}")


def test_scale_during_a_surge_does_not_count_the_instance_that_is_leaving():
    instances = Instances()
    instances.declare({"w": Application(("w-1", "w-2", "w-3", "w-4", "w-5", "w-6"), 2)})
    assert instances.replace("w-1") == "w-3"
    assert instances.scale("w", 3) == (["w-4"], [])
    instances.retire("w-1")
    assert instances.current("w") == ("w-2", "w-3", "w-4")


@pytest.mark.thorough
def test_why_changes_all_instances_together():
    plan = plan_of("{at: 1s, kill: worker-1}")
    tried = [*omitted_clients(plan), *default_settings(plan)]
    assert {name for change in tried for name in change.patch.get("clients", ())} == {"shop", "worker"}
    assert all(runnable(change, plan.document) for change in tried)


@pytest.mark.thorough
def test_instances_give_the_figures_of_the_clients_written_out():
    roll = "{{id: roll, at: 3s, rolling-restart: {}, down: 2s, up: 2s}}"
    clients = f"shop-1: {{{SHOP}}}, shop-2: {{{SHOP}}}, worker-1: {{{WORKER}}}, worker-2: {{{WORKER}}}"
    short, written = run_of(roll.format("worker")), run_of(roll.format("[worker-1, worker-2]"), clients=clients)
    assert changes(short) == ["worker-1 stopped", "worker-1 started", "worker-2 stopped", "worker-2 started"]
    assert figures_of(short.result, short.trace).values == figures_of(written.result, written.trace).values
    assert list(short.trace) == list(written.trace)


@pytest.mark.thorough
def test_conditions_take_the_sum_or_the_worst_of_the_instances():
    outcomes = {
        "finally: acked(shop) == acked": "holds",
        "finally: acked(shop) == acked(shop-1)": "violated",
        "finally: consumed(worker) == consumed": "holds",
        "sometimes: assigned(worker) == 4": "holds",
        "finally: outage(worker) < 10s": "holds",
        "finally: delay(shop-1) < 2s": "holds",
        "finally: delay(shop) < 2s": "violated",
        "finally: 'latency(shop, p99) < 2s'": "violated",
        "finally: no-duplicates, client: shop": "holds",
    }
    expect = ", ".join(f"{{{check}}}" for check in outcomes)
    run = run_of("{at: 4s, partition: [[shop-2], [brokers]], for: 3s}", expect)
    assert [check.outcome for check in run.result.checks[: len(outcomes)]] == list(outcomes.values())


@pytest.mark.thorough
def test_healing_neither_undoes_scale_nor_starts_a_retired_instance():
    run = run_of(
        "{at: 2s, scale: worker, to: 4}, {at: 4s, stop: worker-4, for: 2s}, {at: 5s, scale: worker, to: 1},"
        "{at: 7s, heal: all}, {id: last, at: 8s, restart: worker}",
        "{finally: clients-recover}",
    )
    assert changes(run)[:3] == ["worker-3 started", "worker-4 started", "worker-4 stopped"]
    assert sorted(changes(run)[3:5]) == ["worker-2 stopped", "worker-3 stopped"]
    assert changes(run)[5:] == ["worker-1 stopped", "worker-1 started"]
    assert run.result.verdict == "as-expected"


@pytest.mark.thorough
def test_producer_that_is_retired_during_its_outage_need_not_recover():
    clients = f"shop: {{{SHOP}, instances: 2, config: {{request.timeout.ms: 500, delivery.timeout.ms: 1000}}}}"
    steps = "{at: 2s, partition: [[shop-2], [brokers]]}, {at: 6s, scale: shop, to: 1}"
    assert run_of(steps, "{finally: clients-recover}", clients).result.verdict == "as-expected"


@pytest.mark.thorough
@pytest.mark.parametrize(("step", "outcome"), [("scale: reader, to: 1", "holds"), ("stop: reader-2", "violated")])
def test_records_do_not_wait_for_a_retired_consumer_without_a_group(step, outcome):
    clients = f"shop: {{{SHOP}}}, reader: {{consume: orders, instances: 2}}"
    run = run_of(f"{{at: 4s, {step}}}", "{finally: delay(reader) < 3s}", clients, overrides=("overtime=false",))
    assert run.result.checks[0].outcome == outcome


@pytest.mark.thorough
def test_surge_starts_each_replacement_first_and_later_instances_keep_its_settings():
    run = run_of(
        "{at: 2s, rolling-restart: worker, surge: 1, up: 2s, set: {work: 7ms}}, {at: 8s, scale: worker, to: 3},"
        "{id: all, at: 10s, pause: worker, for: 100ms}"
    )
    expected = ["worker-3 started", "worker-4 started", "worker-1 stopped", "worker-2 stopped", "worker-5 started"]
    assert changes(run)[:5] == expected
    assert [event.work_us for event in events(run, WorkloadStarted) if event.group] == [0, 0, 7000, 7000, 7000]
    paused = next(event.targets for event in events(run, StepFired) if event.step == "all")
    assert paused == ("worker-3", "worker-4", "worker-5")


@pytest.mark.thorough
def test_variants_that_move_partitions_show_their_repeated_records():
    results = [run_of(steps).result for steps in ("", "{at: 4s, rolling-restart: worker, down: 2s, up: 2s}")]
    assert {"rebalances", "moved", "repeated"} <= {
        figure.kind for figure in variants_of(results).answer.tables.wide.columns
    }


@pytest.mark.thorough
def test_healed_surge_stops_the_instance_that_it_has_replaced():
    run = run_of("{at: 2s, rolling-restart: worker, surge: 1, up: 5s, for: 1s}")
    assert changes(run) == ["worker-3 started", "worker-1 stopped"]


@pytest.mark.thorough
def test_set_changes_the_group_protocol_of_restarted_instances():
    config = "{group.protocol: consumer, heartbeat.interval.ms: null, group.instance.id: pod}"
    run = run_of(
        f"{{id: roll, at: 2s, rolling-restart: worker, down: 1s, up: 1s, set: {{config: {config}}}}}",
        "{sometimes: group-state(g) == Reconciling}, {sometimes: members(g) == 2, between: [roll.end, end]},"
        "{finally: worked-at-least-once}",
    )
    assert run.result.verdict == "as-expected"


@pytest.mark.thorough
def test_application_has_figures_and_replaces_its_instances_in_tables():
    clients = f"shop: {{{SHOP}, instances: 5}}, blind: {{{SHOP}, acks: 0, instances: 3}}"
    run = run_of("{at: 4s, partition: [[shop], [brokers]], for: 3s}", clients=clients)
    figures = ScenarioRun(run.result, figures_of(run.result, run.trace), []).figures
    assert figures["wait_s(shop)"] == max(figures[f"wait_s(shop-{number})"] for number in range(1, 6)) > 2
    assert figures["records_per_second(shop)"] == pytest.approx(5 * figures["records_per_second(shop-1)"], rel=0.1)
    table = variants_of([run.result, run.result]).answer.tables.wide
    assert {figure.subject for figure in (*table.columns, *table.others)} <= {"", "orders", "shop", "blind"}
    assert {figure.subject for figure in harm_of(plan_of(clients=clients), run.result).harms("wait")} == {"shop"}
    assert len(figures_of(run.result, run.trace).notes) == 2
    lanes = "\n".join(lane_lines(run.result))
    assert "partition shop-1 to shop-5 | b1" in lanes
    assert "shop writes" in lanes
    assert lanes.count("acks=0") == 1


@pytest.mark.parametrize(
    ("stated", "meant"),
    [
        ("wait_s(shop)", "wait_s(shop)"),
        ("failed(shop-2)", "failed(shop-2)"),
        ("wait_s(worker)", "wait_s(group:g)"),
        ("moved(g)", "moved(g)"),
        ("lost(orders)", "lost(orders)"),
    ],
)
def test_sweep_names_the_figure_of_a_subject(stated, meant):
    assert [figure.name for figure in sweep_with(stated).figures] == [meant]


@pytest.mark.parametrize("stated", ["wait_s(shpo)", "failed(worker)", "acked(shop)", "wait_s(shop"])
def test_sweep_rejects_a_figure_that_no_run_has(stated):
    with pytest.raises(ScenarioError, match="has no figure"):
        sweep_with(stated)


def sweep_with(figure):
    text = f"{HEAD}clients: {{{CLIENTS}}}\nsweep: {{vary: {{shop/instances: [1, 2]}}, figures: ['{figure}']}}"
    return stated_sweep(make_plan(read_document(text), None, ()))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ("{at: 3s, scale: worker, to: 1}, {at: 3s, scale: reader, to: 1}", "holds"),
        ("{at: 3s, stop: worker-2}", "holds"),
        ("{at: 3s, scale: worker, to: 0}", "violated"),
    ],
)
def test_lag_counts_each_partition_that_an_application_reads_once(steps, outcome):
    clients = f"{CLIENTS}, reader: {{consume: orders, instances: 2}}"
    expect = "{always: lag(worker) < 10}, {always: lag(reader) < 10}"
    run = run_of(steps, expect, clients, overrides=("overtime=false",))
    assert [check.outcome for check in run.result.checks[:2]] == [outcome, "holds"]


@pytest.mark.thorough
def test_only_its_own_name_selects_a_retired_instance():
    run = run_of(
        "{at: 1s, stop: shop, as: old}, {at: 2s, scale: shop, to: 1}, {at: 3s, start: $old},"
        "{at: 4s, restart: rack(a)}, {at: 5s, start: shop-2}",
        clients=f"shop: {{{SHOP}, rack: a, instances: 2}}",
    )
    assert changes(run)[2:] == ["shop-1 started", "shop-1 stopped", "shop-1 started", "shop-2 started"]


@pytest.mark.thorough
def test_scale_starts_the_instances_that_join_later():
    run = run_of("{at: 2s, scale: shop, to: 2}", clients=f"shop: {{{SHOP}, instances: 1, joins-later: true}}")
    assert changes(run) == ["shop-1 started", "shop-2 started"]
    assert run.result.timeline.steps[0].text == "scale shop to=2"


@pytest.mark.thorough
def test_account_says_why_a_stopped_member_was_killed():
    """Its LeaveGroup waits behind its JoinGroup, which waits for the killed member. Java's `close` blocks too."""
    clients = f"shop: {{{SHOP}}}, worker: {{{WORKER}, instances: 3}}"
    steps = "{at: 4s, kill: worker-1}, {at: 5s, restart: worker-2}, {id: down, at: 8s, scale: worker, to: 2}"
    run = run_of(steps, clients=clients, overrides=("duration=40s",))
    link = next(link for link in run.result.accounts[0].links if link.kind == "killed" and link.subject == "worker-3")
    assert "longer than the grace period" in link.text
    assert link.steps == ("down",)
