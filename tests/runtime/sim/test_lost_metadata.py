"""When controllers lose their metadata or restore an old copy, brokers keep their data and report the mismatch."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from copy import deepcopy
from dataclasses import replace

import pytest
from test_simulated_cluster import Load, stored, with_cluster

from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.sim import SimProcessFailed, Simulation
from fencepost.server.node.metadata.checkpoint import METADATA_CHECKPOINT_FILE

SPEC = replace(numbered_cluster(1, 1), topics=(TopicSpec("orders", 1, 1),))
ERROR_TEXT = "most controllers lost __cluster_metadata-0, or restored an old copy"


async def stop_all(target: SimTarget) -> None:
    await target.kill("p1")
    for name in ("b1", "c1"):
        await target.stop(name)


def cause_after(change: Callable[[SimTarget], Awaitable[None]], *, old_copy: bool) -> str:
    """Stop a cluster with records, wipe or roll back its controller's disk, and return why the broker exits."""

    async def main(simulation: Simulation, target: SimTarget) -> None:
        before = deepcopy(dict(simulation.machine("c1").disk._files))
        load = Load(target)
        await asyncio.sleep(3)
        await change(target)
        await stop_all(target)
        disk = simulation.machine("c1").disk
        disk.clear()
        if old_copy:
            for path, file in before.items():
                disk._files[path] = file
        await target.start_node("c1")
        await target.start_node("b1")
        for _ in range(100):
            await asyncio.sleep(0.1)
            held = await stored(target, "b1")
            assert len(load.acknowledged) > 20 and [value for value in load.acknowledged if value not in held] == []

    with pytest.raises(SimProcessFailed) as failure:
        with_cluster(main, SPEC)
    return str(failure.value)


async def change_nothing(target: SimTarget) -> None:
    """Leave the metadata unchanged."""


async def create_topics(target: SimTarget) -> None:
    """Create topics that the old copy does not have."""
    await target._create_topics([TopicSpec(f"t{number}", 1, 1) for number in range(3)])


def test_broker_rejects_controllers_that_lost_its_topics_and_keeps_its_logs() -> None:
    assert ERROR_TEXT in cause_after(change_nothing, old_copy=False)


def test_broker_rejects_controllers_with_stale_metadata() -> None:
    assert ERROR_TEXT in cause_after(create_topics, old_copy=True)


def test_broker_with_override_accepts_controller_metadata_and_sets_logs_aside() -> None:
    async def main(simulation: Simulation, target: SimTarget) -> list[str]:
        load = Load(target)
        await asyncio.sleep(3)
        await stop_all(target)
        simulation.machine("c1").disk.clear()
        disk = simulation.machine("b1").disk
        records = disk.read("orders-0/00000000000000000000.log", 0, 1 << 20)
        assert len(load.acknowledged) > 20 and records
        disk.delete(METADATA_CHECKPOINT_FILE)
        await target.start_node("c1")
        await target.start_node("b1")
        await asyncio.sleep(10)
        (name,) = (name for name in disk.list("") if name.startswith("orders-0"))
        assert disk.read(f"{name}/00000000000000000000.log", 0, 1 << 20) == records
        return [name]

    (name,) = with_cluster(main, SPEC)
    assert name.endswith("-stray")


def test_broker_rejects_controllers_whose_new_log_has_caught_up_in_length() -> None:
    """Its log is as long as the one that was lost, and holds something else."""

    async def main(simulation: Simulation, target: SimTarget) -> None:
        Load(target)
        await asyncio.sleep(1)
        await stop_all(target)
        simulation.machine("c1").disk.clear()
        for _ in range(20):
            await target.start_node("c1")
            await asyncio.sleep(5)
            await target.kill("c1")
        await target.start_node("c1")
        await target.start_node("b1")
        await asyncio.sleep(10)

    with pytest.raises(SimProcessFailed, match="differs at entry"):
        with_cluster(main, SPEC)
