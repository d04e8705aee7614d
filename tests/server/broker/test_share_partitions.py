"""A broker hosts one instance of each share partition, even if an older instance fails to load late."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any
from uuid import UUID

import pytest

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker.share import partitions as share_partitions
from fencepost.server.broker.share.partitions import HostedSharePartition, SharePartitions
from fencepost.server.share import SharePartitionKey

TOPIC = UUID(int=1)


def test_failed_load_does_not_unload_newer_instance(monkeypatch: pytest.MonkeyPatch) -> None:
    partition = SimpleNamespace(is_leader=True, leader_epoch=0, topic_partition=SimpleNamespace(topic="orders"))
    image = SimpleNamespace(topic_by_id=lambda _: SimpleNamespace(name="orders", partitions=(None,)))
    context: Any = SimpleNamespace(image=lambda: image, replicas=SimpleNamespace(get=lambda _: partition), tracer=None)
    tasks = []
    context.spawn = lambda work: tasks.append(asyncio.create_task(work))
    key = SharePartitionKey("g", TOPIC, 0)
    may_fail = asyncio.Event()

    async def load(hosted: HostedSharePartition) -> None:
        if hosted.leader_epoch == 0:
            await may_fail.wait()
            raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH)

    async def test() -> None:
        shares = SharePartitions(context)
        older = shares.get_or_create(key)
        failures = []
        older.load_in_background(failures.append)
        await asyncio.sleep(0)
        partition.leader_epoch = 1
        newer = shares.get_or_create(key)
        may_fail.set()
        await asyncio.gather(*tasks)
        assert failures == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
        assert shares.get_or_create(key) is newer

    monkeypatch.setattr(share_partitions.HostedSharePartition, "_load", load)
    asyncio.run(test())
