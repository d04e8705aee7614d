"""When the cleaner enforces the retention of `compact,delete` topics."""

from __future__ import annotations

import asyncio

import pytest
from lone_broker import EPOCH_MS, LoneBroker, on_broker

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.records import build_batch
from fencepost.server.node.storage import log_cleaner
from fencepost.server.replication import Partition

PROPERTIES = {"log.cleanup.policy": "compact,delete", "log.retention.ms": "1", "log.cleaner.backoff.ms": "100"}


def add_expired_log(broker: LoneBroker, topic: str, *, is_dirty: bool) -> Partition:
    broker.add_topic(topic)
    partition = broker.partition(topic)
    partition.append(memoryview(build_batch([(b"k", b"v", ())], timestamp_ms=EPOCH_MS)), 1, 0, EPOCH_MS)
    if is_dirty:
        partition.log.roll()
        partition.log.finish_flush(partition.log.begin_flush(), EPOCH_MS)
    return partition


async def run_cleaner(broker: LoneBroker) -> None:
    broker.context.spawn(log_cleaner.LogCleaner(broker.runtime, broker.configs, broker.replicas).run())
    await asyncio.sleep(1)


def test_retention_is_enforced_between_compactions(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run(broker: LoneBroker) -> None:
        idle = add_expired_log(broker, "idle", is_dirty=False)
        broker.add_topic("busy")
        busy = broker.partition("busy")
        monkeypatch.setattr(log_cleaner.LogCleaner, "_filthiest", lambda _: (busy, None))
        monkeypatch.setattr(log_cleaner.LogCleaner, "_clean", lambda *_: asyncio.sleep(0.1))
        await run_cleaner(broker)
        assert idle.log.log_start_offset == 1

    on_broker(run, PROPERTIES)


def test_uncleanable_log_is_exempt_from_retention(monkeypatch: pytest.MonkeyPatch) -> None:
    def compact(*_: object) -> object:
        yield None
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE)

    async def run(broker: LoneBroker) -> None:
        corrupt = add_expired_log(broker, "corrupt", is_dirty=True)
        healthy = add_expired_log(broker, "healthy", is_dirty=False)
        await run_cleaner(broker)
        assert (corrupt.log.log_start_offset, healthy.log.log_start_offset) == (0, 1)

    monkeypatch.setattr(log_cleaner, "compact", compact)
    on_broker(run, PROPERTIES)
