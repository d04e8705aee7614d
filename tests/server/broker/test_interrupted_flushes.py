"""Flushes whose partition goes offline, whose caller is cancelled, or that overlap."""

from __future__ import annotations

import asyncio

import pytest
from lone_broker import EPOCH_MS, LoneBroker, batch, on_broker, run_ready

from fencepost.base.errors import ErrorCode
from fencepost.base.ports import DiskError
from fencepost.server.node.storage.log_flusher import LogFlusher
from fencepost.server.replication.role_changes import go_offline
from fencepost.server.storage import Log


def test_flush_fails_when_partition_goes_offline() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        partition = broker.partition("orders")
        flusher = LogFlusher(broker.runtime, broker.replicas)
        assert partition.append(memoryview(bytearray(batch(b"a"))), 1, 0, EPOCH_MS).error is ErrorCode.NONE
        flush = asyncio.ensure_future(flusher.flush(partition))
        go_offline(partition, ErrorCode.KAFKA_STORAGE_ERROR)
        with pytest.raises(DiskError):
            await flush

    on_broker(run)


def test_flush_advances_high_watermark_after_caller_is_cancelled() -> None:
    """A follower's fetch loop is cancelled when it becomes leader, and the leader still needs that flush."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        partition = broker.partition("orders")
        flusher = LogFlusher(broker.runtime, broker.replicas)
        partition.append(memoryview(bytearray(batch(b"a"))), 1, 0, EPOCH_MS)
        assert partition.high_watermark == 0
        flush = asyncio.ensure_future(flusher.flush(partition))
        await asyncio.sleep(0)
        flush.cancel()
        await run_ready()
        assert partition.high_watermark == 1

    on_broker(run, {"log.flush.interval.messages": "1"})


def test_flush_advances_high_watermark_after_a_synced_copy_has_replaced_its_log(monkeypatch) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        partition = broker.partition("orders")
        partition.append(memoryview(bytearray(batch(b"a"))), 1, 0, EPOCH_MS)
        copy = Log.open(broker.disk.copy(), "orders-0", broker.configs, EPOCH_MS)
        copy.finish_flush(copy.begin_flush(), EPOCH_MS)

        async def move_during_sync(path: str) -> None:
            partition.log.abandon()
            partition.replace_log(copy)

        monkeypatch.setattr(broker.disk, "sync", move_during_sync)
        await LogFlusher(broker.runtime, broker.replicas).flush(partition)
        assert partition.is_online and partition.high_watermark == 1

    on_broker(run, {"log.flush.interval.messages": "1"})


@pytest.mark.parametrize("loop_iterations", range(6))
def test_flush_advances_high_watermark_if_a_synced_copy_replaces_its_log_between_two_syncs(
    loop_iterations, monkeypatch
) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        partition = broker.partition("orders")
        flusher = LogFlusher(broker.runtime, broker.replicas)
        synced, flushes = asyncio.Event(), []
        monkeypatch.setattr(broker.disk, "sync", lambda _path: synced.wait())
        for value in (b"a", b"b"):
            partition.append(memoryview(bytearray(batch(value))), 1, 0, EPOCH_MS)
            flushes.append(asyncio.ensure_future(flusher.flush(partition)))
            await run_ready()
        synced.set()
        for _ in range(loop_iterations):
            await asyncio.sleep(0)
        copy = Log.open(broker.disk.copy(), "orders-0", broker.configs, EPOCH_MS)
        copy.finish_flush(copy.begin_flush(), EPOCH_MS)
        partition.log.abandon()
        partition.replace_log(copy)
        await asyncio.gather(*flushes)
        assert partition.high_watermark == 2

    on_broker(run, {"log.flush.interval.messages": "1"})


@pytest.mark.parametrize("loop_iterations", range(6))
def test_flush_completes_when_it_starts_at_any_step_of_another_sync(loop_iterations) -> None:
    """Awaiting a finished sync does not yield, so a flush that kept finding one would block the event loop."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        partition = broker.partition("orders")
        flusher = LogFlusher(broker.runtime, broker.replicas)
        partition.append(memoryview(bytearray(batch(b"a"))), 1, 0, EPOCH_MS)
        first_flush = asyncio.ensure_future(flusher.flush(partition))
        for _ in range(loop_iterations):
            await asyncio.sleep(0)
        partition.append(memoryview(bytearray(batch(b"b"))), 1, 0, EPOCH_MS)
        await flusher.flush(partition)
        assert partition.log.recovery_point == partition.high_watermark == 2
        await first_flush

    on_broker(run, {"log.flush.interval.messages": "1"})
