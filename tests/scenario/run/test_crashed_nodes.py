"""A node that crashes fails the run, even if no partition needs it or a script catches the error of a later step."""

import asyncio
import os
import signal
from contextlib import suppress
from dataclasses import replace
from unittest.mock import patch

import pytest

from fencepost import CheckFailed, Cluster
from fencepost.base.trace.events import NodeFaulted
from fencepost.lab import LabError
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.sim import SimProcessFailed
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.backends.launch import run_in_real_time, run_in_simulation
from fencepost.server.node.broker_role import BrokerRole

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: crashed-node
cluster: {brokers: 2, controllers: 1, topics: {orders: {replicas: [[b1]]}}}
clients:
  p1: {produce: orders, rate: 10/s}
"""


@pytest.mark.live
@pytest.mark.parametrize("circumstance", ["disk fault", "caught error", "shutdown", "earlier kill"])
def test_crash_of_a_broker_without_replicas_fails_the_run(circumstance):
    targets, exited = [], asyncio.Event()

    def make_target():
        targets.append(LocalTarget(plan.cluster, kafka_port=0))
        return targets[0]

    def on_event(traced):
        if isinstance(traced.event, NodeFaulted) and traced.event.reason:
            exited.set()

    async def script(lab):
        if circumstance == "shutdown":
            launcher = targets[0]._launcher
            send = launcher.signal
            with patch.object(launcher, "signal", lambda name, _: send(name, signal.SIGSEGV)):
                await lab.do("stop", "b2")
                await exited.wait()
            return
        if circumstance == "disk fault":
            await lab.do("disk-slow", "b2", latency="1ms")
        if circumstance == "earlier kill":
            await lab.do("kill", "b2")
            await lab.do("start", "b2")
        os.kill(targets[0].pid("b2"), signal.SIGSEGV)
        await exited.wait()
        if circumstance == "caught error":
            with pytest.raises(LabError, match="exited by itself"):
                await lab.do("kill", "b2")
            await lab.do("start", "b2")

    plan = replace(make_plan(read_document(SCENARIO)), script=script)
    result = run_in_real_time(make_target, plan, 1, "", on_event).result
    (recovered,) = (check for check in result.checks if check.id == "recovered")
    assert (recovered.outcome, recovered.detail) == ("violated", "b2 has crashed")


def test_simulated_crash_ends_the_run_although_the_script_catches_every_error():
    async def script(lab):
        for verb in ("stop", "kill", "start"):
            with suppress(Exception):
                await lab.do(verb, "b2")

    plan = replace(make_plan(read_document(SCENARIO)), script=script)
    with patch.object(BrokerRole, "stop", side_effect=ZeroDivisionError), pytest.raises(SimProcessFailed, match="b2"):
        run_in_simulation(plan, 1, "")


@pytest.mark.live
def test_crash_fails_the_checks_of_a_running_cluster_until_the_next_mark():
    def signal_and_restart(number):
        os.kill(next(node["pid"] for node in cluster._send("ps")["nodes"] if node["name"] == "b2"), number)
        cluster.wait("isr(orders-0).size == 1")
        cluster.start("b2")
        cluster.wait("isr(orders-0).size == 2")

    with Cluster(brokers=2, controllers=1, profile="steady") as cluster:
        cluster.create_topic("orders", replication_factor=2)
        signal_and_restart(signal.SIGKILL)
        cluster.check("isr(orders-0).size == 2")
        signal_and_restart(signal.SIGSEGV)
        with pytest.raises(CheckFailed, match="b2 has crashed"):
            cluster.check("isr(orders-0).size == 2")
        cluster.mark()
        cluster.check("isr(orders-0).size == 2")
