"""Figures and causes go by a record's identity, and by what clients can reach, however the network is split."""

import pytest
from tests.analysis.outages.outage_runs import SHOP, expecting, outage_of
from tests.scenario.run.result_runs import run

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.observed_clients import ObservedClient
from fencepost.analysis.cluster.reachability import Reachability
from fencepost.analysis.report import harm
from fencepost.base.trace.events import StepFired
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

PAIR = "cluster/topics/orders={replicas: [[b1, b2]], replication-factor: 2}"
UNCLEAN = "cluster/topics/orders/config={unclean.leader.election.enable: true}"
READER = "  r: {consume: orders, config: {auto.offset.reset: earliest}}\n"
SPLIT_BRAIN = """steps:
  - {id: away, at: 500ms, stop: b2, for: 1s}
  - {id: split, at: 1200ms, partition: {island: [b1, shop, r], main: [rest]}, for: 7s}
"""


def outcomes(result, count):
    return [check.outcome for check in result.checks[:count]]


@pytest.mark.parametrize("acks", ["all", 1])
@pytest.mark.parametrize(("pause", "expected"), [("3s", "violated"), ("100ms", "holds")])
def test_reader_is_timed_after_it_has_read_a_replaced_log(acks, pause, expected):
    steps = SPLIT_BRAIN + f"  - {{id: hang, at: 10s, pause: r, for: {pause}}}"
    text = SHOP + READER + steps + expecting("delay(r) < 2500ms", "outage(r) < 2500ms")
    result = run(text, PAIR, UNCLEAN, "duration=14s", f"clients/shop/acks={acks}")
    assert result.lost
    assert outcomes(result, 2) == [expected, expected]


@pytest.mark.parametrize(
    ("clients", "fault", "is_offline"),
    [
        (SHOP, "isolate: b1", True),
        (SHOP, "partition: {island: [b1], main: [rest]}", True),
        (SHOP, "partition: {island: [b1, b2], main: [rest]}", True),
        (SHOP, "partition: {island: [b3, shop], main: [rest]}", True),
        ("", "partition: {island: [b1, b2], main: [rest]}", True),
        ("", "partition: {island: [b1, b2, c1], main: [rest]}", True),
        (SHOP, "partition: {island: [b1, b2], main: [rest]}, direction: forward", True),
        ("", "partition: {island: [b3, c1], main: [rest]}", False),
        ("", "partition: {island: [b1, b2], main: [b3, c1]}", False),
        (SHOP, "partition: {island: [b1, b2], main: [rest - shop]}", False),
        (SHOP, "partition: {island: [b1, b2, shop], main: [rest]}", False),
        (SHOP, "partition: {island: [b1, b2], main: [b3, c1]}", False),
        (SHOP + READER, "partition: {island: [b1, b2, r], main: [rest]}", False),
        (SHOP, "isolate: shop", False),
        (SHOP, "partition: {island: [shop], main: [rest]}", False),
        ("", "partition: {island: [c1], main: [rest]}", False),
        (SHOP, "drop: clients -> leader(orders-0)", True),
        (SHOP, "drop: shop -> b1, rate: 100%", True),
        (SHOP, "hold: b1 -> clients", True),
        (SHOP, "hold: clients -> brokers", True),
        (SHOP, "isolate: clients", True),
        ("", "hold: clients -> b1", True),
        (SHOP, "drop: clients -> b1, rate: 10%", False),
        (SHOP, "drop: clients -> b1, apis: [Fetch]", False),
        (SHOP, "hold: clients -> b1, count: 1", False),
        (SHOP, "hold: clients -> b2", False),
        (SHOP, "hold: shop -> brokers", False),
        (SHOP, "hold: c1 -> b1", False),
        (SHOP + READER, "hold: r -> b1", False),
    ],
)
def test_leader_is_offline_if_no_client_reaches_it(clients, fault, is_offline):
    text = clients + f"steps: [{{id: cut, at: 1s, {fault}, for: 2s}}]"
    result = run(text, PAIR, "cluster/config/broker.session.timeout.ms=9000", "duration=4s")
    problems = [(outage.problem, round(outage.duration_s)) for outage in result.outages if outage.name == "orders-0"]
    assert problems == ([("unreadable", 2)] if is_offline else [])


@pytest.mark.parametrize(
    ("fault", "without_clients"),
    [
        (StepFired("cut", "partition", (), sides=("b1", "b2,c1"), open_sides=(1,)), {"b1"}),
        (StepFired("cut", "partition", (), sides=("b1", "b2,c1"), open_sides=(0,)), {"b2"}),
        (StepFired("cut", "partition", (), sides=("b1,shop", "b2,c1"), open_sides=(1,)), set()),
        (StepFired("cut", "partition", (), sides=("b1", "b2,c1"), open_sides=(1,), spared=("app",)), set()),
        (StepFired("cut", "partition", (), sides=("b1", "b2,c1")), set()),
        (StepFired("cut", "isolate", (), open_sides=(0,)), {"b1", "b2"}),
    ],
)
def test_unnamed_client_is_on_the_side_that_has_the_rest(fault, without_clients):
    view = ClusterView(brokers=("b1", "b2"), controllers=("c1",))
    view.observed["app"] = ObservedClient("app", connections={("b2", 1): "127.0.0.1"})
    view.active_steps["cut"] = fault
    assert Reachability(view).without_clients == without_clients


@pytest.mark.parametrize("verb", ["drop", "hold"])
def test_limit_on_a_topic_counts_a_blocked_link_from_the_clients(verb):
    steps = f"steps: [{{id: cut, at: 1s, {verb}: clients -> leader(orders-0), for: 2s}}]"
    result = run(SHOP + steps + expecting("outage(orders) < 1500ms", "outage(orders) < 2500ms"), PAIR, "duration=4s")
    assert outcomes(result, 2) == ["violated", "holds"]


def test_wait_for_a_paused_follower_is_stated_of_commits_and_not_of_writes():
    text = SHOP + "steps: [{id: hang, at: 1s, pause: b2, for: 2s}]"
    result = run(text, PAIR, "clients/shop/acks=1", "cluster/config/broker.session.timeout.ms=9000", "duration=4s")
    assert not [outage for outage in result.outages if outage.name == "shop"]
    texts = [event.text for outage in result.outages for event in outage.events]
    assert any(text.startswith("The commit waits for b2, which only a timeout removes") for text in texts)


def test_election_that_moves_a_reader_back_does_not_end_its_outage():
    steps = "steps: [{at: 1s, stop: b2, for: 3s}, {at: 1500ms, pause: r, for: 5s}, {at: 3800ms, stop: b1}]"
    text = SHOP + READER + steps + expecting("outage(r) < 4500ms", "outage(r) < 5500ms")
    result = run(text, PAIR, UNCLEAN, "duration=8s", "clients/shop/acks=1")
    assert result.lost
    assert outcomes(result, 2) == ["violated", "holds"]


def test_lag_counts_records_that_a_later_election_drops():
    steps = "steps: [{at: 1s, stop: b2, for: 4s}, {at: 1500ms, pause: r, for: 2s}, {at: 4800ms, stop: b1}]"
    result = run(SHOP + READER + steps, PAIR, UNCLEAN, "duration=7s", "clients/shop/acks=1")
    assert result.lost
    assert outage_of(result, "r").records == 10
    assert [client.peak for client in result.clients if client.name == "r"] == [10]


def test_former_leader_still_serves_the_clients_on_its_side():
    text = SHOP + "steps: [{id: cut, at: 1s, partition: {island: [b1, shop], main: [rest]}, for: 5s}]"
    result = run(text, PAIR, "clients/shop/acks=1", "duration=7s")
    assert result.lost
    assert not [outage for outage in result.outages if outage.problem == "unreadable"]


@pytest.mark.parametrize("back", ["", ", {id: back, at: 3s, start: b1}"])
def test_headline_names_only_the_eligible_replica(back):
    text = SHOP + f"overtime: false\nsteps: [{{id: a, at: 1s, stop: b1}}, {{id: b, at: 2s, stop: b2}}{back}]"
    result = run(text, PAIR)
    assert harm.harms(result)[0].endswith("were waiting for b2 in orders-0.")
    assert any("orders-0 waits for b2," in event.text for event in outage_of(result, "orders-0").events)


def test_headline_lists_a_coordinator_among_the_partitions():
    text = """  r: {consume: orders, group: g, commit: after, starts: 4s}
  q: {consume: orders, group: g}
steps: [{id: a, at: 2s, stop: b1}, {id: b, at: 3s, stop: b2}, {id: c, at: 3500ms, start: b1}]
overtime: false"""
    settings = "cluster/brokers=2", PAIR, "cluster/config/offsets.topic.replication.factor=2", "duration=8s"
    result = run(SHOP + text, *settings)
    assert harm.harms(result)[0].endswith("waiting for b2 in __consumer_offsets-0 and orders-0.")


def test_offsets_partition_without_a_group_is_no_downtime():
    text = "clients: {r: {consume: orders, group: g}}\nsteps: [{id: a, at: 2s, pause: brokers, for: 2s}]"
    result = run(text, "cluster/config/offsets.topic.num.partitions=3")
    assert len({downtime.name for downtime in result.downtimes if downtime.is_internal}) == 1


@pytest.mark.parametrize(
    ("seed_settings", "anomaly"), [((1,), "nonmonotonic-send"), ((4, "step-jitter=900ms"), "lost-write")]
)
def test_cause_cites_the_leader_whose_log_survived(seed_settings, anomaly):
    seed, *settings = seed_settings
    text = """
lab: v2
name: late-requests
duration: 25s
cluster: {brokers: 5, topics: {trades: {replicas: [[b1, b2, b3]]}}}
clients: {desk: {produce: trades, rate: 5/s, acks: 1, config: {request.timeout.ms: 2000}}}
steps: [{id: split, at: 3s, partition: {island: [b1, b2], main: [rest]}, for: 18s}]
"""
    result = run_in_simulation(make_plan(read_document(text), None, settings), seed, "").result
    assert next(found.event for found in result.anomalies if found.name == anomaly).startswith("b3 ")


@pytest.mark.parametrize(("stopped", "is_noted"), [("b3", False), ('"b2,b3"', True)])
def test_start_up_time_is_noted_if_a_restart_restored_the_minimum_isr(stopped, is_noted):
    text = SHOP + f"steps: [{{id: a, at: 1s, stop: {stopped}, for: 2s}}]"
    result = run(text, "cluster/topics/orders/config={min.insync.replicas: 2}")
    assert any("below min.insync.replicas until a broker restarted" in note for note in result.warnings) == is_noted


def test_false_condition_is_shown_as_false():
    text = "steps: [{id: a, at: 1s, kill: brokers, for: 1s}]" + expecting("all-partitions-led", kind="always")
    assert "all-partitions-led was false" in run(text, "duration=3s").checks[0].detail
