"""A broker hosts one instance of each share partition, even if an older instance fails to load late."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any
from uuid import UUID

import pytest

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker import share_partitions
from fencepost.server.broker.share_partitions import HostedSharePartition, SharePartitions
from fencepost.server.share import SharePartitionKey

TOPIC = UUID(int=1)


def test_failed_load_does_not_unload_newer_instance(monkeypatch: pytest.MonkeyPatch) -> None:
    partition = SimpleNamespace(is_leader=True, leader_epoch=0, topic_partition=SimpleNamespace(topic="orders"))
    image = SimpleNamespace(topic_by_id=lambda _: SimpleNamespace(name="orders", partitions=(None,)))
    context: Any = SimpleNamespace(image=lambda: image, replicas=SimpleNamespace(get=lambda _: partition), tracer=None)
    key = SharePartitionKey("g", TOPIC, 0)
    may_fail = asyncio.Event()

    async def load(hosted: HostedSharePartition) -> None:
        if hosted.leader_epoch == 0:
            await may_fail.wait()
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)

    async def test() -> None:
        shares = SharePartitions(context)
        older = asyncio.create_task(shares.find(key))
        await asyncio.sleep(0)
        partition.leader_epoch = 1
        newer = await shares.find(key)
        may_fail.set()
        assert await older is ErrorCode.COORDINATOR_NOT_AVAILABLE
        assert await shares.find(key) is newer

    monkeypatch.setattr(share_partitions.HostedSharePartition, "load", load)
    asyncio.run(test())
