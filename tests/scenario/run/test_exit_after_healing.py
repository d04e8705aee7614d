"""A node takes a moment to exit after a disk error, so it can still be running when the run heals its disk."""

import asyncio
import signal
from random import Random
from unittest.mock import Mock

import pytest

from fencepost.base.trace.events import NodeFaulted, PhaseBegan
from fencepost.base.trace.selection import select
from fencepost.lab.errors import COULD_NOT_START
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.live.processes.launch_spec import HALTED
from fencepost.runtime.live.processes.launcher import NodeExit
from fencepost.runtime.live.processes.node_process import CRASHED
from fencepost.scenario import make_plan, read_document, run_in_simulation

EXITS_AFTER_HEALING = """
lab: v2
name: exits-after-healing
duration: 1s
overtime: false
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1, b2, b3]]}}}
clients:
  p1: {produce: orders, rate: 50/s}
steps:
  - {id: fail, at: 850ms, FAULT, for: 140ms}
  - {id: change, at: 860ms, config: {topic: orders, set: {retention.ms: 100000}}, optional: true}
expect:
  - {id: durable, finally: no-lost-acks}
"""


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["disk-full: b1", "disk-error: b1", "disk-error: c1"])
def test_node_that_exits_just_after_its_disk_is_healed_is_started_again(fault: str) -> None:
    run = run_in_simulation(make_plan(read_document(EXITS_AFTER_HEALING.replace("FAULT", fault))), 1, "")
    (exited,) = (traced for traced in select(run.trace, NodeFaulted) if traced.event.reason)
    assert exited.time_us > next(one.time_us for one in select(run.trace, PhaseBegan) if one.event.phase == "recover")
    assert run.result.verdict == "as-expected"


@pytest.mark.parametrize(
    ("status", "is_started"), [(HALTED, True), (COULD_NOT_START, True), (CRASHED, False), (-signal.SIGSEGV, False)]
)
def test_process_that_crashes_after_its_disk_is_healed_stays_down(status, is_started, tmp_path, monkeypatch) -> None:
    started = []

    async def start(name):
        started.append(name)

    async def run():
        spec = ClusterSpec(brokers=(BrokerSpec("b1", disk_bytes=1 << 30),), controllers=("c1",))
        target = LocalTarget(spec, directory=tmp_path, launcher=Mock(pid=lambda _name: None))
        monkeypatch.setattr(target, "start_node", start)
        target.crashes["b1"] = NodeExit("b1", 1, status, "")
        await FaultInjector(target, (), Random(1)).start_unless_crashed("b1")

    asyncio.run(run())
    assert started == ["b1"] * is_started
