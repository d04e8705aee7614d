"""Brokers that stop together leave the cluster cleanly, without taking over from each other."""

from __future__ import annotations

import asyncio
import re
from dataclasses import replace
from pathlib import Path

import pytest

from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.local.target import LocalTarget

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.mark.parametrize("combined", [False, True])
@pytest.mark.extended_except("True")
def test_every_partition_has_a_leader_after_a_restart(
    tmp_path: Path, combined: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    for timeout in ("_STOP_ALL_S", "_HAND_OVER_S"):  # the result must not depend on the machine's speed
        monkeypatch.setattr(f"fencepost.lab.targets.local.processes.{timeout}", 60)
    spec = replace(numbered_cluster(3, 3, combined=combined), profile="kafka", topics=(TopicSpec.parse("wide:120:3"),))

    async def start_and_stop() -> None:
        target = LocalTarget(spec, directory=tmp_path, trace=False)
        try:
            await target.start()
            assert [state.leader >= 0 for state in (await target.observe()).known()] == [True] * 120
            await target.stop_all()
            assert not target.crashes
        finally:
            await target.close()

    for _ in range(2):
        asyncio.run(start_and_stop())
        assert len(list(tmp_path.glob("*/.kafka_cleanshutdown"))) == 3
    logs = "".join(path.read_text() for path in tmp_path.glob("*/node.log"))
    assert len(set(re.findall(r"wide-\d+(?=.*: leader)", logs))) == 120
