"""Every fault has the effect on a node that the catalogue describes."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random
from typing import Any

import pytest

from fencepost.base.fault_catalogue import CATALOGUE, FaultKind, kind_of
from fencepost.base.security.listeners import SSL
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.sim import Simulation, run_simulation

LOG = "orders-0/00000000000000000000.log"
SYNCED, WRITTEN = bytes(500), bytes(400)
SIMULATED = [kind for kind in CATALOGUE if "sim" in kind.on]
ON_NODES = [kind for kind in SIMULATED if kind.takes == "nodes" and (kind.is_lasting or kind.takes_down)]
SETTINGS: dict[str, Any] = {"latency": 1000, "bump": 1000, "request-time": 1000, "error": "NOT_CONTROLLER"}


class Writer:
    """A node that only writes a log and syncs part of it."""

    def __init__(self, _config: object, world: Any) -> None:
        self._disk = world.disk
        self._stop = asyncio.Event()
        self.was_stopped = False

    async def run(self) -> None:
        if not self._disk.exists(LOG):
            self._disk.append(LOG, [SYNCED])
            await self._disk.sync(LOG)
            self._disk.append(LOG, [WRITTEN])
        await self._stop.wait()

    def request_stop(self) -> None:
        self.was_stopped = True
        self._stop.set()


@pytest.mark.parametrize("kind", ON_NODES, ids=lambda kind: kind.verb)
def test_fault_effect_matches_catalogue(kind: FaultKind) -> None:
    async def main(simulation: Simulation) -> None:
        spec = replace(numbered_cluster(3, 3, combined=True), protocol=SSL)
        target = SimTarget(simulation, spec, Writer)
        for name in target.node_names:
            await target.start_node(name)
        await asyncio.sleep(1)
        disk = simulation.machine("b1").disk
        process = simulation.machine("b1").process
        table = FaultInjector(target, (), Random(1))
        needed = {name: SETTINGS[name] for name in kind.needs[:1]}
        await table.break_("f1", ResolvedFault(kind.verb, ("b1",), settings=needed))
        await asyncio.sleep(0.5)
        if kind.takes_down:
            assert not target.is_running("b1")
        if kind.spares_processes:
            assert simulation.machine("b1").process is process and not target.is_paused("b1")
        stored = disk.read(LOG, 0, 2000) if disk.exists(LOG) else b""
        rules = [rule for rules in target._node_rules.values() for rule in rules]
        lies = any(getattr(rule, "kind", "") in ("misread", "lie") for rule in rules)
        assert (len(stored) < len(SYNCED) or any(stored) or lies) == kind.damages_disk
        if kind.loses_unsynced:
            assert len(SYNCED) <= len(stored) < len(SYNCED + WRITTEN)
        if kind.is_lasting:
            await table.heal("f1")
            assert target.is_running("b1") and not target.is_paused("b1")
            assert not table.active and not target._node_rules
        await target.close()

    run_simulation(main, 1)


PROCESS_FAULTS = [kind for kind in SIMULATED if kind.takes == "nodes" and kind.verb != "add-broker"]


@pytest.mark.parametrize("kind", PROCESS_FAULTS, ids=lambda kind: kind.verb)
def test_fault_ends_process_as_catalogue_states(kind: FaultKind) -> None:
    writers: list[Writer] = []

    def start_writer(config: object, world: Any) -> Writer:
        writers.append(Writer(config, world))
        return writers[-1]

    async def main(simulation: Simulation) -> str:
        target = SimTarget(simulation, replace(numbered_cluster(3, 3, combined=True), protocol=SSL), start_writer)
        await target.start_node("b1")
        await asyncio.sleep(1)
        process = simulation.machine("b1").process
        table = FaultInjector(target, (), Random(1))
        needed = {name: SETTINGS[name] for name in kind.needs[:1]}
        await table.break_("f1", ResolvedFault(kind.verb, ("b1",), settings=needed))
        await asyncio.sleep(10)
        has_ended = not target.is_running("b1") or simulation.machine("b1").process is not process
        end = "no" if not has_ended else "gracefully" if writers[0].was_stopped else "abruptly"
        await table.close()
        await target.close()
        return end

    assert run_simulation(main, 1).value == kind.ends_process


@pytest.mark.parametrize("missing", ["ends_process", "loses_responses"])
def test_catalogue_entry_must_state_each_property(missing: str) -> None:
    properties = {"ends_process": "abruptly", "loses_responses": False}
    del properties[missing]
    with pytest.raises(TypeError, match=missing):
        FaultKind("evict", "process", "nodes", "evict a pod", "starts the process", **properties)


def test_action_outside_catalogue_has_no_effect() -> None:
    kind = kind_of("the zombie is about to write")
    assert not (kind.is_lasting or kind.interrupts_process or kind.damages_disk or kind.loses_responses)
