"""Healing restarts a real process that exited where Kafka's would."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.live.processes.launcher import NodeExit

pytestmark = pytest.mark.live


@pytest.mark.thorough
def test_healing_restarts_broker_that_exited_on_its_registration_timeout(tmp_path: Path) -> None:
    spec = replace(numbered_cluster(1, 1), properties={"initial.broker.registration.timeout.ms": "10000"})

    async def main() -> None:
        target = LocalTarget(spec, directory=tmp_path / "data")
        try:
            await target.start()
            exited: asyncio.Future[NodeExit] = asyncio.get_running_loop().create_future()
            target.on_crash = exited.set_result
            faults = FaultInjector(target, (), Random(1))
            await faults.break_("down", ResolvedFault("kill", ("c1",)))
            await faults.break_("crash", ResolvedFault("kill", ("b1",)))
            await faults.heal("crash")
            assert "could not register" in (await asyncio.wait_for(exited, 60)).cause
            await faults.heal_all()
            assert target.is_running("b1")
        finally:
            await target.close()

    asyncio.run(main())
