"""Syncs logs to disk, on demand before an acknowledgement and periodically in the background."""

from __future__ import annotations

import asyncio
import logging
from errno import EIO
from typing import NamedTuple

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.ports import DiskError
from fencepost.base.trace.events import LogFlushed
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.shared_future import result_of
from fencepost.server.replication import Partition, Replicas
from fencepost.server.storage import Log

_INTERVAL_S = 1

_logger = logging.getLogger(__name__)


class _Waiter(NamedTuple):
    """A caller waits until `offset` is durable. A truncation changes `invalidations`, and the offset's meaning."""

    log: Log
    invalidations: int
    offset: int


class LogFlusher:
    """Flushes the logs of one broker.

    Kafka syncs while it holds the log's lock, so each append that reaches `flush.messages` needs a sync of its own.
    With the safeguards, concurrent appends share one.
    """

    def __init__(self, runtime: Runtime, replicas: Replicas) -> None:
        self._runtime = runtime
        self._replicas = replicas
        self._running: dict[Partition, asyncio.Task[None]] = {}
        self._waiting: list[_Waiter] = []

    async def flush(self, partition: Partition, *, only_closed: bool = False) -> None:
        """Wait until all records currently in the log, or in its closed segments, are durable.

        Raises DiskError if the sync fails, or if the partition is offline for any reason and so will never be synced.
        """
        target = partition.log.segments[-1].base_offset if only_closed else partition.log_end_offset
        waiter = _Waiter(partition.log, partition.log.cleaning.invalidations, target)
        self._waiting.append(waiter)
        try:
            await self._sync_until(partition, target, only_closed)
        finally:
            self._waiting.remove(waiter)
        if partition.is_leader and partition.completed_end < partition.log.recovery_point:
            # A synced copy has replaced the log between two syncs, so none has reported these records.
            partition.flushed(self._runtime.clock.monotonic_ms())

    async def _sync_until(self, partition: Partition, target: int, only_closed: bool) -> None:
        while partition.log.recovery_point < min(target, partition.log_end_offset):
            if only_closed and not partition.log.has_closed_unflushed:
                return  # a truncation has reopened the segment
            if not partition.log.is_open:
                raise DiskError(EIO, "the partition went offline before its log was synced", partition.log.directory)
            await result_of(self._sync_once(partition, only_closed))

    def _sync_once(self, partition: Partition, only_closed: bool) -> asyncio.Task[None]:
        """Return the sync in progress, which may not cover the caller's records, or start a new one."""
        if partition not in self._running:
            self._running[partition] = asyncio.get_running_loop().create_task(self._sync(partition, only_closed))
        return self._running[partition]

    async def _sync(self, partition: Partition, only_closed: bool) -> None:
        log = partition.log
        invalidations = log.cleaning.invalidations
        flushed_before = log.recovery_point
        try:
            flush = log.begin_flush(only_closed=only_closed)
            if not self._replicas.configs.flag(SAFEGUARDS):
                flush = flush._replace(offset=min([flush.offset, *self._due_offsets(log)]))
            for path in flush.paths:
                await log.disk.sync(path)
            log.finish_flush(flush, self._runtime.clock.wall_ms())
            if self._runtime.tracer.enabled and log.recovery_point > flushed_before:
                self._runtime.tracer.emit(LogFlushed(*partition.topic_partition, log.recovery_point))
        except DiskError as error:
            # The error is expected if the log was deleted or moved, or lost a segment, during the sync.
            if log.is_open and invalidations == log.cleaning.invalidations:
                partition.disk_failed(error)
                raise
        finally:
            # A done callback would run too late. Until then, `_sync_until` would loop on this task without yielding.
            del self._running[partition]
        # Also after an expected error, because a log that has moved may be synced already.
        partition.flushed(self._runtime.clock.monotonic_ms())

    def _due_offsets(self, log: Log) -> list[int]:
        """Return the end offsets of the waiting appends that have reached `flush.messages`."""
        current = (
            waiter
            for waiter in self._waiting
            if waiter.log is log and waiter.invalidations == log.cleaning.invalidations
        )
        return [
            waiter.offset for waiter in current if waiter.offset - log.recovery_point >= log.settings.flush_messages
        ]

    async def run(self) -> None:
        """Flush closed segments, and logs that have reached `flush.messages`, until cancelled."""
        while True:
            await asyncio.sleep(_INTERVAL_S)
            for partition in self._replicas:
                if partition.is_online and (partition.log.flush_due() or partition.log.has_closed_unflushed):
                    await self._flush_or_log(partition, only_closed=not partition.log.flush_due())

    async def flush_overdue(self) -> None:
        """Flush the logs whose last flush is older than `flush.ms`. Called every `log.flush.scheduler.interval.ms`."""
        for partition in self._replicas:
            if partition.is_online and partition.log.is_flush_overdue(self._runtime.clock.wall_ms()):
                await self._flush_or_log(partition)

    async def flush_all(self) -> None:
        """Flush every log before a graceful shutdown."""
        for partition in self._replicas:
            if partition.is_online:
                await self._flush_or_log(partition)

    async def _flush_or_log(self, partition: Partition, *, only_closed: bool = False) -> None:
        try:
            await self.flush(partition, only_closed=only_closed)
        except DiskError as error:
            _logger.error("%s could not be synced: %s", partition.topic_partition, error)
