"""Compacts logs in the background, dirtiest first (Kafka: `LogCleaner` with one thread).

It also enforces retention for `cleanup.policy=compact,delete`, whatever `log.retention.check.interval.ms` is.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from weakref import WeakSet

from fencepost.base.config.configs import Configs
from fencepost.base.errors import KafkaError
from fencepost.base.ports import DiskError
from fencepost.base.trace.events import (
    CompactionAbandoned,
    CompactionBegan,
    KeylessRecordsCompacted,
    LogCompacted,
    MarkersCompacted,
    TraceEvent,
)
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import Partition, Replicas
from fencepost.server.replication.retention import enforce_retention
from fencepost.server.storage import DirtyRange, KeptOffsets, Log, compact, dirty_range

PAUSE_MS = 2
"""The pause between compaction steps, which take a few milliseconds each, so that clients are served."""

_logger = logging.getLogger(__name__)


class LogCleaner:
    """Compacts the logs of one broker."""

    def __init__(self, runtime: Runtime, configs: Configs, replicas: Replicas) -> None:
        self._runtime = runtime
        self._replicas = replicas
        self._is_enabled = configs.flag("log.cleaner.enable")
        self._uncleanable: WeakSet[Log] = WeakSet()
        self._turn = asyncio.Lock()
        self._backdated_ms = 0

    async def run(self) -> None:
        """Compact all logs that are due, and check again every `log.cleaner.backoff.ms`, until cancelled."""
        while self._is_enabled:
            backoff_ms = self._replicas.configs.integer("log.cleaner.backoff.ms")
            await asyncio.sleep(self._runtime.phases.delay_ms("log-cleaner", backoff_ms) / 1000)
            await self._clean_all()

    async def on_time_skipped(self, skipped_ms: int) -> None:
        """Run the first and the last pass of a skipped period. A tombstone's retention begins with the first."""
        backoff_ms = self._replicas.configs.integer("log.cleaner.backoff.ms")
        if self._is_enabled and skipped_ms >= backoff_ms:
            await self._clean_all(backdated_ms=skipped_ms - backoff_ms)
            await self._clean_all()

    def _wall_ms(self) -> int:
        return self._runtime.clock.wall_ms() - self._backdated_ms

    async def _clean_all(self, backdated_ms: int = 0) -> None:
        async with self._turn:
            self._backdated_ms = backdated_ms
            filthiest = self._filthiest()
            while filthiest is not None:
                await self._clean(*filthiest)
                await self._enforce_retention()  # a backlog of compactions must not postpone it
                filthiest = self._filthiest()
            await self._enforce_retention()

    async def _enforce_retention(self) -> None:
        for partition in self._cleanable():
            if enforce_retention(partition, self._wall_ms()):
                await asyncio.sleep(PAUSE_MS / 1000)

    def _cleanable(self) -> Iterator[Partition]:
        """Yield the replicas that the cleaner may change. Each is checked only when its turn has come."""
        for partition in self._replicas:
            if not partition.is_compacted or partition.log in self._uncleanable:
                continue
            if self._replicas.moves.get(partition.topic_partition):
                continue  # the copy could keep a value and miss its tombstone
            yield partition

    def _filthiest(self) -> tuple[Partition, DirtyRange] | None:
        """Return the log with the highest dirty ratio among those due for compaction."""
        now_ms = self._wall_ms()
        best: tuple[Partition, DirtyRange] | None = None
        for partition in self._cleanable():
            dirty = dirty_range(partition.log, partition.last_stable_offset, now_ms)
            if dirty.is_due(partition.log.settings.cleaning) and (best is None or dirty.ratio > best[1].ratio):
                best = partition, dirty
        return best

    async def _clean(self, partition: Partition, dirty: DirtyRange) -> None:
        log = partition.log
        topic, number = partition.topic_partition
        before_bytes = log.size_bytes
        self._trace(CompactionBegan(topic, number, dirty.first_offset, dirty.end_offset))
        kept = KeptOffsets()
        if await self._compact(partition, dirty, kept):
            end_offset, active_offset = log.cleaning.cleaned_offset or 0, log.segments[-1].base_offset
            sizes = before_bytes, log.size_bytes
            remaining = tuple(offset for bounds in kept.ranges for offset in bounds), kept.complete_from
            self._trace(LogCompacted(topic, number, dirty.first_offset, end_offset, active_offset, *sizes, *remaining))
        else:
            self._trace(CompactionAbandoned(topic, number))

    async def _compact(self, partition: Partition, dirty: DirtyRange, kept: KeptOffsets) -> bool:
        """Run a compaction, and return whether it completed."""
        log = partition.log
        steps = compact(log, dirty, self._wall_ms(), kept)
        try:
            while log.is_open:  # it may be deleted, move or fail between steps
                path = next(steps, _DONE)
                if kept.keyless:
                    self._trace(KeylessRecordsCompacted(*partition.topic_partition, tuple(kept.keyless)))
                    kept.keyless.clear()
                if kept.expired_markers:
                    self._trace(MarkersCompacted(*partition.topic_partition, tuple(kept.expired_markers)))
                    kept.expired_markers.clear()
                if path is _DONE:
                    break
                if path is not None:
                    await log.disk.sync(path)
                await asyncio.sleep(PAUSE_MS / 1000)
        except KafkaError as error:
            # The log has unreadable records. As in Kafka, it is marked uncleanable until the broker restarts.
            _logger.error("%s cannot be compacted: %s", partition.topic_partition, error)
            self._uncleanable.add(log)
            return False
        except DiskError as error:
            if log.is_open:
                partition.disk_failed(error)
            return False
        return log.is_open and (log.cleaning.cleaned_offset or 0) > dirty.first_offset

    def _trace(self, event: TraceEvent) -> None:
        if self._runtime.tracer.enabled:
            self._runtime.tracer.emit(event)


_DONE = ""
"""A sentinel path that marks the end of the compaction."""
