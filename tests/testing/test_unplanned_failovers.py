"""A test is told about a failover that none of its faults caused."""

import os
import signal

import pytest

import fencepost
from fault_scripts import run_fault_script
from fencepost.base.trace.events import (
    BrokerStateChanged,
    ControllerActivated,
    NodeFaulted,
    StepEnded,
    StepFired,
    Traced,
)
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor.client import send_command
from fencepost.testing.failovers import UnplannedFailovers

FENCED = BrokerStateChanged(1, 5, "fenced", 40)


def reported(trace, since_us=0):
    failovers = UnplannedFailovers(numbered_cluster(3, 3, combined=False), "b{}".format)
    for traced in trace:
        failovers.on_event(traced)
    return failovers.since(since_us)


@pytest.mark.parametrize(
    ("earlier", "fencings", "elections"),
    [
        ([], 1, 1),
        ([StepFired("f1", "pause", ("b1",))], 0, 1),
        ([StepFired("f1", "pause", ("b2",))], 1, 1),
        ([StepFired("f1", "pause", ("c2",))], 0, 0),
        ([StepFired("f1", "pause", ("b1",)), StepEnded("f1", "healed")], 1, 1),
        ([StepFired("f1", "fail", ("b1", "c1"))], 1, 1),
        ([StepFired("f1", "lose-reply", ("b1",))], 1, 1),
        ([StepFired("f1", "hold", ("b1", "b2"), sides=("b1", "b2"))], 1, 1),
        ([StepFired("f1", "hold", ("b1", "c1"), sides=("b1", "c1"))], 0, 1),
        ([StepFired("f1", "hold", ("b2", "c1"), sides=("b2", "c1"))], 1, 1),
        ([StepFired("f1", "slow", ("b2", "c1", "b1", "b2"), sides=("b2", "c1,b1,b2"))], 1, 1),
    ],
)
def test_failover_is_reported_once_unless_a_fault_can_explain_it(earlier, fencings, elections):
    trace, later_us = [Traced(0, "lab", event) for event in earlier], 60_000_000
    assert len(reported([*trace, Traced(later_us, "c1", FENCED), Traced(later_us, "b2", FENCED)])) == fencings
    assert len(reported([*trace, Traced(later_us, "c1", ControllerActivated(2))])) == elections


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "targets"),
    [
        ("kill", "b1"),
        ("restart", "b1"),
        ("pause", "active-controller"),
        ("isolate", "b1"),
        ("isolate", "active-controller"),
        ("partition", ["b1", "rest"]),
        ("hold", "b1 -> controllers"),
    ],
)
def test_failover_of_a_real_fault_is_reported_only_if_the_fault_is_hidden(verb, targets):
    async def story(lab):
        await lab.do(verb, targets)
        await lab.sleep("2s")

    trace = list(run_fault_script(story, clients="{}", controllers="3").trace)
    began_us = next(traced.time_us for traced in trace if isinstance(traced.event, StepFired))
    assert not reported(trace, began_us)
    assert reported((traced for traced in trace if not isinstance(traced.event, StepFired | NodeFaulted)), began_us)


@pytest.mark.thorough
@pytest.mark.live
def test_stalled_broker_causes_a_warning():
    def stall_a_broker():
        with fencepost.Cluster(brokers=2, controllers=1, topics={"orders": 1}) as cluster:
            pid = next(node["pid"] for node in send_command(cluster.name, "ps")["nodes"] if node["name"] == "b1")
            os.kill(pid, signal.SIGSTOP)
            try:
                while "b1" in send_command(cluster.name, "topic-describe")[0]["isr"]:
                    pass  # each request waits for the stalled broker
            finally:
                os.kill(pid, signal.SIGCONT)

    with pytest.warns(fencepost.UnplannedFailover, match="no fault caused that.*steady") as warnings:
        stall_a_broker()
    assert any("b1 was fenced" in str(warning.message) for warning in warnings)


@pytest.mark.parametrize("failure", [AssertionError, ConnectionError, pytest.fail.Exception])
def test_block_that_fails_is_told_of_a_failover(monkeypatch, failure):
    cluster = fencepost.Cluster()
    cluster.bootstrap = "running"
    monkeypatch.setattr(cluster, "open", lambda: cluster)
    monkeypatch.setattr(cluster, "close", lambda: None)
    monkeypatch.setattr("fencepost.testing.cluster.send_command", lambda *_: ["b1 was fenced"])
    with pytest.warns(fencepost.UnplannedFailover, match="b1 was fenced"), pytest.raises(failure), cluster:
        raise failure("the send failed")
