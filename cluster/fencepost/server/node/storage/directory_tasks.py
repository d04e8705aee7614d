"""The background work of a broker with several log directories (KIP-858).

It reports each replica's directory to the controller (Kafka: `AssignmentsManager`), and copies the replicas that are
moving. A report is the difference between the logs on disk and the metadata, so a lost or late one is corrected by the
next.

Kafka assigns each move to one of `num.replica.alter.log.dirs.threads`, and a thread finishes one move before it starts
the next, in order of topic and partition (`LocalLeaderEndPoint`). With the safeguards, all moves run at the same time.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import KafkaError
from fencepost.base.key_hash import fetcher_hash
from fencepost.base.ports import DiskError
from fencepost.rpc import controller_pb2 as rpc
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.runtime import Runtime
from fencepost.server.replication import FutureReplica, Replicas

_REPORT_DELAY_S = 0.1
"""How long assignments are collected for one request, as in Kafka."""

_REPORT_TIMEOUT_MS = 60_000
"""How long one request is retried, as in Kafka. `controller.socket.timeout.ms` limits each attempt."""

_COPY_PAUSE_S = 0.002
_ASSIGNMENT_POLL_S = 0.05

_logger = logging.getLogger(__name__)


class DirectoryTasks:
    """Reports assignments and runs the moves of `replicas`."""

    def __init__(
        self,
        runtime: Runtime,
        configs: Configs,
        replicas: Replicas,
        client: ControllerClient,
        broker_epoch: Callable[[], int],
    ) -> None:
        self._clock = runtime.clock
        self._replicas = replicas
        self._client = client
        self._broker_epoch = broker_epoch
        self._max_bytes = configs.integer("replica.fetch.max.bytes")
        self._backoff_s = max(configs.integer("replica.fetch.backoff.ms"), 1) / 1000
        self._has_safeguards = configs.flag(SAFEGUARDS)
        self._threads = int(configs.text("num.replica.alter.log.dirs.threads") or len([*replicas.directories]))
        self._has_changed = asyncio.Event()
        self._has_new_move = asyncio.Event()
        replicas.moves.on_change = self.wake_up

    def wake_up(self) -> None:
        """Note that the metadata, or the directory of a log, may have changed."""
        self._has_changed.set()
        self._has_new_move.set()

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._report_assignments())
            running: list[FutureReplica] = []
            while True:
                await self._has_new_move.wait()
                self._has_new_move.clear()
                running = [future for future in running if future.is_active]
                for future in sorted(self._replicas.moves, key=lambda move: move.partition.topic_partition):
                    if future not in running and not self._must_wait(future, running):
                        running.append(future)
                        tasks.create_task(self._move(future))

    def _must_wait(self, future: FutureReplica, running: Sequence[FutureReplica]) -> bool:
        return not self._has_safeguards and self._thread_of(future) in map(self._thread_of, running)

    def _thread_of(self, future: FutureReplica) -> int:
        return fetcher_hash(*future.partition.topic_partition) % max(self._threads, 1)

    async def _report_assignments(self) -> None:
        while True:
            await self._has_changed.wait()
            await asyncio.sleep(_REPORT_DELAY_S)
            self._has_changed.clear()
            assignments = self._replicas.unreported_assignments()
            if not assignments:
                continue
            request = rpc.AssignReplicasToDirsRequest(
                broker_id=self._replicas.node_id, broker_epoch=self._broker_epoch(), assignments=assignments
            )
            try:
                await self._client.call("AssignReplicasToDirs", request, timeout_ms=_REPORT_TIMEOUT_MS)
            except KafkaError as error:
                _logger.debug("%s", error)
            self._has_changed.set()  # until the metadata shows them

    async def _move(self, future: FutureReplica) -> None:
        replicas = self._replicas
        while future.is_active:
            if replicas.move_throttle.is_exceeded(self._clock.monotonic_ms()):
                await asyncio.sleep(self._backoff_s)
                continue
            copied_bytes = self._copy(future)
            if future.lag:
                await asyncio.sleep(_COPY_PAUSE_S if copied_bytes else self._backoff_s)
            elif replicas.assigned_directory(future.partition.topic_partition) != future.directory.directory_id:
                await asyncio.sleep(_ASSIGNMENT_POLL_S)
            else:
                await self._sync_and_promote(future)
                await asyncio.sleep(_COPY_PAUSE_S)

    def _copy(self, future: FutureReplica) -> int:
        copied_bytes = self._replicas.moves.copy(future, self._max_bytes, self._clock.wall_ms())
        self._replicas.move_throttle.record(copied_bytes, self._clock.monotonic_ms())
        return copied_bytes

    async def _sync_and_promote(self, future: FutureReplica) -> None:
        """Sync the copy as far as Kafka would have, and let it replace the current log.

        Kafka leaves the copy's active segment unsynced, so a power loss after the move can take records that had been
        durable for long. The safeguards sync all of it.
        """
        log = future.log
        syncs_all = self._has_safeguards or log.log_end_offset >= log.settings.flush_messages
        try:
            flush = log.begin_flush(only_closed=not syncs_all)
            for path in flush.paths:
                await log.disk.sync(path)
            log.finish_flush(flush, self._clock.wall_ms())
        except DiskError as error:
            if future.is_active:  # otherwise the log was deleted during the sync
                self._replicas.fail_directory(future.directory, error)
        if future.is_active:
            self._copy(future)
            self._replicas.moves.promote(future, self._clock.wall_ms(), must_be_synced=syncs_all)
