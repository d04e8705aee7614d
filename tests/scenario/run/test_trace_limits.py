"""Clock offsets and gaps make checks inconclusive. They cause no violation, pass or negative delay."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from random import Random

import pytest
import yaml

from fencepost.analysis.report import harm
from fencepost.analysis.report.terminal import closing_line
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.lab.targets.local.clock_offset import ClockOffset
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.run.backends.attached import RunScope
from fencepost.scenario.run.backends.attached_plan import adapted_plan, differences
from fencepost.scenario.run.backends.launch import run_in_simulation
from fencepost.scenario.run.checks.doubts import Limits
from fencepost.scenario.run.checks.evaluation import evaluate_trace

DOCUMENT = yaml.safe_load("""
lab: v2
name: clocks
duration: 1s
cluster: {topics: {b1-orders: {replication-factor: 3, replicas: [[b1, b2, b3]]}}}
clients:
  p1: {produce: b1-orders, rate: 20/s, acks: all}
  r1: {consume: b1-orders, config: {auto.offset.reset: earliest}}
steps: [{id: lag, at: 0s, slow: b2->b1, latency: 1ms}]
expect: [{id: committed, always: consumers-below-high-watermark}]
variants: {other: {patch: {duration: 2s}, verdicts: {committed: any}}}
""")
ACTUAL = ClusterSpec(
    brokers=(BrokerSpec("n0"), BrokerSpec("n5"), BrokerSpec("n7")),
    controllers=("n0", "n9"),
    given_ids={"n0": 0, "n5": 5, "n7": 7, "n9": 9},
)


@pytest.fixture(scope="module")
def run():
    return run_in_simulation(make_plan(DOCUMENT), 1, "")


@pytest.mark.parametrize("offset_us", [-20_000, 20_000])
def test_wrong_estimate_of_the_leaders_clock_is_inconclusive(run, offset_us):
    plan = make_plan(DOCUMENT)
    moved = [Traced(max(0, one.time_us + offset_us * (one.node == "b1")), one.node, one.event) for one in run.trace]
    moved.sort(key=lambda traced: traced.time_us)
    assert evaluate_trace(plan.cluster, moved, plan.checks).verdict == "different"
    corrected = evaluate_trace(plan.cluster, moved, plan.checks, limits=Limits(clock_error_us=abs(offset_us)))
    assert corrected.verdict == "inconclusive"
    assert not re.search(r'": -\d+\.\d', json.dumps(corrected.to_json()))


def test_run_with_a_gap_does_not_pass(run):
    assert run.result.verdict == "as-expected"
    plan = make_plan(DOCUMENT)
    result = evaluate_trace(plan.cluster, run.trace, plan.checks, limits=Limits(missing_events="a gap"))
    assert result.verdict == "inconclusive"
    assert {check.outcome for check in result.checks} == {"unknown"}


@pytest.mark.parametrize("offsets_us", [(0, 0), (10**9, 10**9), (-(10**7), 10**8), (0, 10**6)])
def test_clock_estimate_is_within_its_error_also_after_a_jump(offsets_us):
    rng, clock, now_us = Random(1), ClockOffset(), 0
    for offset_us in offsets_us:
        for _ in range(50):
            there_us, back_us = rng.randrange(50, 30_000), rng.randrange(50, 3_000)
            arrived_us = now_us + there_us + offset_us
            clock.add(now_us, arrived_us, arrived_us + 10, now_us + there_us + 10 + back_us)
            assert abs(clock.offset_us - offset_us) <= clock.error_us
            now_us += 100_000
        assert clock.error_us < 3_000


@pytest.mark.parametrize(
    ("event", "is_included"),
    [
        (RequestFailed("service", "Produce", "NOT_LEADER_OR_FOLLOWER", partitions=("payments-0",)), False),
        (RequestFailed("service", "InitProducerId", "COORDINATOR_NOT_AVAILABLE"), False),
        (RequestFailed("service", "JoinGroup", "NOT_COORDINATOR", group="payments"), False),
        (TransactionStateChanged("payments", "Ongoing", 1, 0), False),
        (RequestFailed("service", "Produce", "NOT_LEADER_OR_FOLLOWER", partitions=("b1-orders-0",)), True),
        (RequestFailed("p1", "InitProducerId", "COORDINATOR_NOT_AVAILABLE"), True),
        (RequestFailed("named", "Produce", "NOT_LEADER_OR_FOLLOWER", partitions=("payments-0",)), True),
    ],
)
def test_attached_run_sees_only_clients_that_use_its_topics_or_that_it_names(event, is_included):
    plan = make_plan(DOCUMENT | {"expect": [{"id": "committed", "always": "errors(client:named, Produce) == 0"}]})
    assert RunScope(plan, "-run-").in_scope(event) == (event if is_included else None)


def test_attached_run_tells_its_transactional_id_from_that_of_an_application():
    producer = {"produce": "b1-orders", "transactional-id": "billing", "transaction": "1s"}
    scope = RunScope(make_plan(DOCUMENT | {"clients": DOCUMENT["clients"] | {"tx": producer}}), "-run-")
    stated = TransactionStateChanged("billing", "Ongoing", 1, 0)
    assert scope.in_scope(TransactionStateChanged("billing-run-17", "Ongoing", 1, 0)) == stated
    assert scope.in_scope(stated) is None


@pytest.mark.thorough
def test_headline_of_an_attached_run_names_the_checked_topics():
    result = replace(run_in_simulation(make_plan(DOCUMENT), 1, "").result, checked_topics=("b1-orders",))
    assert harm.summary(result)[-1] == "Only the topic b1-orders was checked."
    assert "for the scenario's own topics" in closing_line([result])
    assert "own topics" not in closing_line([replace(result, checked_topics=())])
    assert result.to_json()["checked_topics"] == ["b1-orders"]


def test_plan_gets_the_attached_clusters_nodes_and_keeps_its_verdicts():
    plan = adapted_plan(make_plan(DOCUMENT, "other"), ACTUAL)
    assert replace(plan.cluster, topics=()) == ACTUAL
    assert [(topic.name, topic.placement) for topic in plan.cluster.topics] == [("b1-orders", (("n0", "n5", "n7"),))]
    assert plan.document["steps"][0]["slow"] == "n5->n0"
    assert plan.checks[0].expected == "any"


@pytest.mark.parametrize(
    ("key", "value"),
    [("brokers", 4), ("security", "sasl"), ("config", {"min.insync.replicas": 3}), ("config", {"log.retention.ms": 9})],
)
def test_plan_that_needs_another_cluster_is_rejected(key, value):
    plan = make_plan({**DOCUMENT, "cluster": {**DOCUMENT["cluster"], key: value}})
    with pytest.raises(ScenarioError, match=f"cluster/{key}"):
        adapted_plan(plan, ACTUAL)


def test_attached_cluster_must_have_the_release_of_the_scenario():
    plan = make_plan(DOCUMENT, overrides=("cluster/version=3.9",))
    old = replace(ACTUAL, properties={**ACTUAL.properties, "fencepost.broker.version": "3.9"})
    assert adapted_plan(plan, old).cluster.version == "3.9"
    with pytest.raises(ScenarioError, match="the nodes run as Kafka 4"):
        adapted_plan(plan, ACTUAL)


def test_attached_cluster_of_another_shape_and_profile_gets_warnings():
    wanted = replace(make_plan(DOCUMENT).cluster, profile="fast")
    shape, profile, *_ = differences(wanted, replace(ACTUAL, profile="kafka"))
    assert shape.startswith("the cluster has 3 brokers and 2 controllers on 4 nodes; the scenario has 3 brokers and 3")
    assert profile == "the cluster has the timeouts of the profile kafka, not fast"
