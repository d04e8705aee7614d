"""A real node that crashes fails the run, even if no partition needs it or its disk had a fault."""

import asyncio
import os
import signal
from dataclasses import replace

import pytest

from fencepost.base.trace.events import NodeFaulted
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.launch import run_in_real_time

pytestmark = [pytest.mark.live, pytest.mark.thorough]

SCENARIO = """
lab: v2
name: crashed-node
cluster: {brokers: 2, controllers: 1, topics: {orders: {replicas: [[b1]]}}}
clients:
  p1: {produce: orders, rate: 10/s}
"""


def test_crash_of_a_broker_without_replicas_fails_the_run():
    targets, exited = [], asyncio.Event()

    def make_target():
        targets.append(LocalTarget(plan.cluster, kafka_port=0))
        return targets[0]

    def on_event(traced):
        if isinstance(traced.event, NodeFaulted) and traced.event.reason:
            exited.set()

    async def script(lab):
        await lab.do("disk-slow", "b2", latency="1ms")
        os.kill(targets[0].pid("b2"), signal.SIGSEGV)
        await exited.wait()

    plan = replace(make_plan(read_document(SCENARIO)), script=script)
    result = run_in_real_time(make_target, plan, 1, "", on_event).result
    (recovered,) = (check for check in result.checks if check.id == "recovered")
    assert (recovered.outcome, recovered.detail) == ("violated", "b2 has crashed")
