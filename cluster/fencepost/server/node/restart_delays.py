"""Makes a broker's restart take the time that a scenario states. Without those configs, nothing here waits.

    starting     The process runs, but has not read its disk or registered. Clients cannot connect.
    recovering   After an unclean shutdown. The broker is registered and fenced, and neither serves nor replicates.
    closing      It has handed off its leaderships and closed its listeners, but its shutdown is not clean yet.

The real work of each phase takes milliseconds here. Recovery leaves the recovery points where they were, as Kafka's
`LogLoader` does, so a broker that is killed during recovery starts it again from the beginning.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress

from fencepost.base.config.configs import Configs
from fencepost.base.trace.restarts import CLOSING, RECOVERING, STARTING, BrokerPhaseBegan
from fencepost.base.units import US_PER_SECOND
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication.log_directories import LogDirectories
from fencepost.server.restart_times import LOADING_TIME, RECOVERY_RATE, SHUTDOWN_TIME, STARTUP_TIME
from fencepost.server.storage import Log

_logger = logging.getLogger(__name__)


class RestartDelays:
    """The delays of one broker process."""

    def __init__(self, runtime: Runtime, configs: Configs) -> None:
        self._runtime = runtime
        self._startup_us = configs.integer(STARTUP_TIME) * 1000
        self._shutdown_us = configs.integer(SHUTDOWN_TIME) * 1000
        self._bytes_per_second = configs.integer(RECOVERY_RATE)
        self._recovery_bytes = 0
        self._recovery_us = configs.integer(LOADING_TIME) * 1000
        self._is_skipped = asyncio.Event()
        self._current: tuple[BrokerPhaseBegan, int] | None = None  # with its monotonic start in milliseconds
        self.is_starting = self._startup_us > 0
        self.needs_recovery = False

    async def start(self) -> None:
        """Wait for the start-up time."""
        if self.is_starting:
            self._begin(BrokerPhaseBegan(STARTING, self._startup_us))
            await asyncio.sleep(self._startup_us / US_PER_SECOND)
            self.is_starting, self._current = False, None

    def on_logs_opened(self, directories: LogDirectories) -> None:
        """Record how much Kafka would have to recover."""
        if self._bytes_per_second > 0:
            unclean = [directory for directory in directories.online if not directory.had_clean_shutdown]
            logs = [log for directory in unclean for log in (*directory.logs.values(), *directory.futures.values())]
            self._recovery_bytes = sum(map(_size_to_recover, logs))
            self._recovery_us += self._recovery_bytes * US_PER_SECOND // self._bytes_per_second
        self.needs_recovery = self._recovery_bytes > 0 or self._recovery_us > 0

    async def recover(self) -> None:
        """Wait for as long as the recovery takes. Call it only if `needs_recovery`."""
        self._begin(BrokerPhaseBegan(RECOVERING, self._recovery_us, self._recovery_bytes))
        await asyncio.sleep(self._recovery_us / US_PER_SECOND)
        self.needs_recovery, self._current = False, None

    async def close(self) -> None:
        """Wait for the shutdown time, or until `skip_closing`."""
        if self._shutdown_us > 0 and not self._is_skipped.is_set():
            self._begin(BrokerPhaseBegan(CLOSING, self._shutdown_us))
            with suppress(TimeoutError):
                async with asyncio.timeout(self._shutdown_us / US_PER_SECOND):
                    await self._is_skipped.wait()

    def skip_closing(self) -> None:
        """End the current or a future wait for the shutdown time."""
        self._is_skipped.set()

    def trace_state(self) -> None:
        """Emit the current phase with its remaining time, for a subscriber that attached late."""
        if self._current is not None:
            event, began_ms = self._current
            left_us = max(0, event.duration_us - (self._runtime.clock.monotonic_ms() - began_ms) * 1000)
            self._runtime.tracer.emit(BrokerPhaseBegan(event.phase, left_us, event.size_bytes))

    def _begin(self, event: BrokerPhaseBegan) -> None:
        self._current = event, self._runtime.clock.monotonic_ms()
        _logger.info("%s for %.1f s", event.phase, event.duration_us / US_PER_SECOND)
        if self._runtime.tracer.enabled:
            self._runtime.tracer.emit(event)


def _size_to_recover(log: Log) -> int:
    """Return the size of the segments from the one that contains the recovery point (`LogLoader.recoverLog`)."""
    first = max(
        (segment.base_offset for segment in log.segments if segment.base_offset <= log.recovery_point), default=0
    )
    return sum(segment.size_bytes for segment in log.segments if segment.base_offset >= first)
