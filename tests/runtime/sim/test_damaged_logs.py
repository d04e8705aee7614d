"""If one broker's log is damaged while the cluster is down, another replica leads with all the records.

Acknowledged records survive one damaged disk, on any broker.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace

import pytest
from test_simulated_cluster import Load, stored, with_cluster

from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.sim import Simulation
from fencepost.runtime.sim.disk import SimDisk

LOG = "orders-0/00000000000000000000.log"

DAMAGES: dict[str, Callable[[SimDisk], None]] = {
    "cut": lambda disk: disk.truncate(LOG, disk.size(LOG) // 2),
    "emptied": lambda disk: disk.truncate(LOG, 0),
    "missing": lambda disk: disk.delete(LOG),
    "directory missing": lambda disk: disk.delete("orders-0"),
}


@pytest.mark.thorough
@pytest.mark.extended_except("(stop-cut-1|kill-emptied-2|kill-missing-1|stop-directory missing-2)-b")
@pytest.mark.parametrize("victim", ["b1", "b2", "b3"])
@pytest.mark.parametrize("min_isr", ["1", "2"])
@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize("end", ["stop", "kill"])
def test_acknowledged_records_survive_one_corrupt_log(end: str, damage: str, min_isr: str, victim: str) -> None:
    async def main(simulation: Simulation, target: SimTarget) -> None:
        load = Load(target)
        await asyncio.sleep(3)
        await target.kill("p1")
        brokers = [broker.name for broker in target.spec.brokers]
        await asyncio.gather(*(getattr(target, end)(name) for name in brokers))
        for name in target.spec.controllers:
            await getattr(target, end)(name)
        DAMAGES[damage](simulation.machine(victim).disk)
        for name in target.node_names:
            await target.start_node(name)
        await asyncio.sleep(40)
        assert len(load.acknowledged) > 20
        for name in brokers:
            held = await stored(target, name)
            assert [value for value in load.acknowledged if value not in held] == [], f"lost on {name}"

    topic = TopicSpec("orders", 1, 3, {"min.insync.replicas": min_isr})
    with_cluster(
        main, replace(numbered_cluster(3, 1), topics=(topic,), properties={"fencepost.safeguards.enable": "true"})
    )


@pytest.mark.thorough
@pytest.mark.extended_except("kill-true")
@pytest.mark.parametrize(("end", "has_elr"), [("stop", "true"), ("kill", "true"), ("stop", "false")])
def test_only_replica_leads_without_its_oldest_segment(
    end: str, has_elr: str, caplog: pytest.LogCaptureFixture
) -> None:
    async def main(simulation: Simulation, target: SimTarget) -> None:
        load = Load(target)
        await asyncio.sleep(3)
        await getattr(target, end)("b1")
        simulation.machine("b1").disk.delete(LOG)
        earlier = list(load.acknowledged)
        await target.start_node("b1")
        await asyncio.sleep(15)
        assert len(load.acknowledged) > len(earlier) + 20
        held = await stored(target, "b1")
        assert earlier[0] not in held and earlier[-1] in held
        await target.kill("b1")
        await target.start_node("b1")
        await asyncio.sleep(1)
        assert caplog.text.count("has lost records") == 1, "the log now starts at its first segment"

    topic = TopicSpec("orders", 1, 1, {"segment.ms": "500"})
    properties = {"fencepost.safeguards.enable": "true", "eligible.leader.replicas.enable": has_elr}
    with_cluster(main, replace(numbered_cluster(1, 1), topics=(topic,), properties=properties))
