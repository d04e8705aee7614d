"""Runs a broker's replication tasks: fetchers, ISR updates, flushes and checkpoints."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.ids import NO_NODE, NodeId, TopicId, TopicPartition
from fencepost.base.trace.capacity import fetcher_name
from fencepost.base.trace.events import LogSizesChanged
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.broker.requests.time_slicing import run_time_sliced
from fencepost.server.metadata import Endpoint, MetadataDelta, MetadataImage, delta_between
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.metadata.checkpoint import MetadataCheckpoint
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.replication.isr_updates import IsrUpdates
from fencepost.server.node.replication.replica_fetcher import ReplicaFetcher
from fencepost.server.node.replication.service import ReplicationService
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.storage.directory_tasks import DirectoryTasks
from fencepost.server.node.storage.log_cleaner import LogCleaner
from fencepost.server.node.storage.log_flusher import LogFlusher
from fencepost.server.replication import FetcherState, Partition, Replicas

_RETENTION_INTERVAL = "log.retention.check.interval.ms"
_LOG_START_INTERVAL = "log.flush.start.offset.checkpoint.interval.ms"

_SLEEP_MS_MAX = 10**12
"""Longer intervals, such as the default of the flush scheduler, mean never."""

_SIZE_INTERVAL_S = 1
_DELETION_INTERVAL_S = 1

_logger = logging.getLogger(__name__)


class ReplicationShell:
    """The background tasks that drive `replicas`. Register `servicer` with the node's gRPC server."""

    def __init__(
        self,
        config: NodeConfig,
        runtime: Runtime,
        configs: Configs,
        replicas: Replicas,
        client: ControllerClient,
        *,
        broker_epoch: Callable[[], int],
        metadata_checkpoint: MetadataCheckpoint,
        capacity: BrokerCapacity,
    ) -> None:
        self.servicer = ReplicationService(runtime, configs, replicas, capacity)
        self._capacity = capacity
        self._node_id = config.node_id
        self._cluster_id = config.cluster_id
        self._runtime = runtime
        self._configs = configs
        self._replicas = replicas
        self._broker_epoch = broker_epoch
        self._metadata_checkpoint = metadata_checkpoint
        self._flusher = LogFlusher(runtime, replicas)
        self._cleaner = LogCleaner(runtime, configs, replicas)
        self._isr_updates = IsrUpdates(config.node_id, runtime, configs, replicas, client, broker_epoch=broker_epoch)
        self._directory_tasks = (
            DirectoryTasks(runtime, configs, replicas, client, broker_epoch) if replicas.directories.have_ids else None
        )
        self._fetchers: dict[NodeId, tuple[ReplicaFetcher, asyncio.Task[None]]] = {}
        self._following: dict[tuple[TopicId, int], NodeId] = {}
        self._due_ms: dict[str, int] = {}  # the next run of each periodic log task, by the config of its interval
        self._is_initialized = False
        self._failed: asyncio.Future[None] | None = None
        self._reconciling: asyncio.Handle | None = None
        replicas.on_role_change = self._reconcile_soon
        replicas.on_disk_failure = self._fail

    async def run(self) -> None:
        """Run all tasks until cancelled. An exception in one task cancels the others and propagates.

        As in Kafka, the failure of the last log directory, or of the one with the metadata log, is also fatal and
        raises DiskError or KafkaError.
        """
        self._failed = asyncio.get_running_loop().create_future()
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._isr_updates.run())
                tasks.create_task(self._flusher.run())
                tasks.create_task(self._cleaner.run())
                tasks.create_task(self._checkpoint())
                tasks.create_task(self._schedule(_RETENTION_INTERVAL, self._enforce_retention))
                tasks.create_task(self._schedule("log.flush.scheduler.interval.ms", self._flusher.flush_overdue))
                tasks.create_task(self._schedule(_LOG_START_INTERVAL, self._checkpoint_log_starts))
                tasks.create_task(self._delete_files())
                tasks.create_task(self._trace_sizes())
                tasks.create_task(self._await_failure(self._failed))
                if self._directory_tasks is not None:
                    tasks.create_task(self._directory_tasks.run())
        finally:
            self._failed = None
            for _, task in self._fetchers.values():
                task.cancel()
            await asyncio.gather(*(task for _, task in self._fetchers.values()), return_exceptions=True)
            self._fetchers.clear()
            self._following.clear()

    async def close(self) -> bool:
        """Flush and close all logs for a clean shutdown, and return whether that succeeded. Call it after `run`."""
        await self._flusher.flush_all()
        self._metadata_checkpoint.save(self._replicas.image)
        return self._replicas.close()

    async def flush(self, partition: Partition) -> None:
        """Wait until all records in a partition's log are durable. Raises DiskError."""
        await self._flusher.flush(partition)

    async def prepare(self, delta: MetadataDelta) -> None:
        """Do the slow work for the next `on_delta` in steps, so that clients are still served."""
        if self._is_initialized:
            self._save_before_new_logs(delta)
            await run_time_sliced(self._replicas.create_logs(delta, self._runtime.clock.wall_ms()))

    def on_delta(self, delta: MetadataDelta) -> None:
        """Apply committed metadata: first the roles, then the fetchers.

        A starting broker replays the whole metadata log, and must not take on each historical role. Deltas are ignored
        until the image includes its own registration, and that image is then applied as a single delta.
        """
        if not self._is_initialized:
            registration = delta.image_after.brokers.get(self._node_id)
            if registration is None or registration.broker_epoch != self._broker_epoch():
                return
            self._is_initialized = True
            self._replicas.rename_stray_logs(delta.image_after, self._runtime.clock.wall_ms())
            delta = delta_between(MetadataImage.empty(delta.image_after.cluster_id), delta.image_after)
            self._save_before_new_logs(delta)
        clock = self._runtime.clock
        self._replicas.apply(delta, clock.monotonic_ms(), clock.wall_ms())
        if self._runtime.phases.is_drawing:
            self._draw_log_phases(delta)
        self._reconcile()
        if self._directory_tasks is not None:
            self._directory_tasks.wake_up()

    def _draw_log_phases(self, delta: MetadataDelta) -> None:
        for key, _ in delta.changed_partitions:
            if (replica := self._replicas.get(key)) is not None:
                replica.log.advance_producer_expiry(self._runtime.phases.elapsed(f"producer-expiry/{key}"))

    def _save_before_new_logs(self, delta: MetadataDelta) -> None:
        """Checkpoint the metadata position before creating a log that older metadata does not contain."""
        before = delta.image_before
        if any(self._is_newly_assigned(key, state.topic_id, before) for key, state in delta.changed_partitions):
            self._metadata_checkpoint.save(delta.image_after)

    def _is_newly_assigned(self, topic_partition: TopicPartition, topic_id: TopicId, before: MetadataImage) -> bool:
        state = before.partition(topic_partition)
        return state is None or state.topic_id != topic_id or self._node_id not in state.replicas

    async def _checkpoint(self) -> None:
        interval_ms = max(self._configs.integer("replica.high.watermark.checkpoint.interval.ms"), 1)
        while interval_ms < _SLEEP_MS_MAX:
            await asyncio.sleep(self._runtime.phases.delay_ms("checkpoint", interval_ms) / 1000)
            self._metadata_checkpoint.save(self._replicas.image)
            self._replicas.checkpoint_high_watermarks()

    async def _schedule(self, interval_config: str, task: Callable[[], Awaitable[None]]) -> None:
        """Run a periodic log task, first after `log.initial.task.delay.ms` (Kafka: `LogManager.startup`)."""
        interval_ms = max(self._configs.integer(interval_config), 1)
        delay_ms = self._configs.integer("log.initial.task.delay.ms")
        if self._runtime.phases.is_drawing and delay_ms < _SLEEP_MS_MAX:  # the initial delay ended long ago
            delay_ms = self._runtime.phases.delay_ms(interval_config, interval_ms)
        while delay_ms < _SLEEP_MS_MAX:
            self._due_ms[interval_config] = self._runtime.clock.monotonic_ms() + delay_ms
            await asyncio.sleep(delay_ms / 1000)
            await task()
            delay_ms = interval_ms

    async def on_time_skipped(self, skipped_ms: int) -> None:
        """Delete what the last retention check of a skipped period would have deleted, and compact the logs."""
        if self._failed is None:  # the logs are not open
            return
        clock = self._runtime.clock
        if _RETENTION_INTERVAL in self._due_ms:
            self._due_ms[_RETENTION_INTERVAL] -= skipped_ms
            overdue_ms = clock.monotonic_ms() - self._due_ms[_RETENTION_INTERVAL]
            if overdue_ms >= 0:
                since_last_check_ms = overdue_ms % self._configs.integer(_RETENTION_INTERVAL)
                await run_time_sliced(self._replicas.enforce_retention(clock.wall_ms() - since_last_check_ms))
        await self._cleaner.on_time_skipped(skipped_ms)

    async def _enforce_retention(self) -> None:
        await run_time_sliced(self._replicas.enforce_retention(self._runtime.clock.wall_ms()))

    async def _checkpoint_log_starts(self) -> None:
        await run_time_sliced(self._replicas.checkpoint_log_starts())

    async def _trace_sizes(self) -> None:
        tracer = self._runtime.tracer
        sizes: dict[Partition, int] = {}
        while True:
            await asyncio.sleep(_SIZE_INTERVAL_S)
            before = sizes
            sizes = {replica: replica.log.size_bytes for replica in self._replicas} if tracer.enabled else {}
            changed: dict[str, dict[int, int]] = {}
            for replica, size_bytes in sizes.items():
                if before.get(replica) != size_bytes:
                    topic, number = replica.topic_partition
                    changed.setdefault(topic, {})[number] = size_bytes
            for topic, topic_sizes in changed.items():
                tracer.emit(LogSizesChanged(topic, tuple(topic_sizes), tuple(topic_sizes.values())))

    async def _delete_files(self) -> None:
        while True:
            await asyncio.sleep(_DELETION_INTERVAL_S)
            await run_time_sliced(self._replicas.delete_files(self._runtime.clock.monotonic_ms()))

    # --- fetchers ---------------------------------------------------------------------------------

    def _reconcile_soon(self) -> None:
        """Defer reconciliation, because a role can change in the middle of handling a fetch response."""
        if self._reconciling is None:
            self._reconciling = asyncio.get_running_loop().call_soon(self._reconcile)

    def _reconcile(self) -> None:
        """Update the fetchers to match the roles, so that each follower partition is fetched from its leader."""
        self._reconciling = None
        touched: dict[NodeId, None] = {}
        for partition in self._replicas.take_role_changes():
            key = (partition.topic_id, partition.topic_partition.partition)
            old = self._following.pop(key, NO_NODE)
            new = self._replicas.leader_of(partition)
            if old not in (NO_NODE, new):
                self._fetchers[old][0].state.unfollow(partition)
                touched[old] = None
            if new != NO_NODE:
                self._following[key] = new
                self._fetcher(new).state.follow(partition)
                touched[new] = None
        for leader in touched:
            self._wake_or_stop(leader)

    def _wake_or_stop(self, leader: NodeId) -> None:
        fetcher, task = self._fetchers[leader]
        if len(fetcher.state) > 0:
            fetcher.wake_up()
        else:
            task.cancel()
            del self._fetchers[leader]

    def _fetcher(self, leader: NodeId) -> ReplicaFetcher:
        """Return the fetcher for a leader, starting it if necessary."""
        if leader in self._fetchers:
            return self._fetchers[leader][0]
        fetcher = ReplicaFetcher(
            leader,
            FetcherState(
                self._node_id,
                self._configs.integer("replica.fetch.backoff.ms"),
                self._replicas.follower_throttle,
                is_eager=self._configs.flag(SAFEGUARDS),
            ),
            self._runtime,
            self._configs,
            cluster_id=self._cluster_id,
            endpoint=lambda: self._endpoint(leader),
            broker_epoch=self._broker_epoch,
            capacity=self._capacity,
            name=fetcher_name(self._node_id),
            flush=self.flush,
        )
        task = asyncio.get_running_loop().create_task(fetcher.run(), name=f"fetch from {leader}")
        task.add_done_callback(self._fetcher_ended)
        self._fetchers[leader] = (fetcher, task)
        return fetcher

    def _endpoint(self, leader: NodeId) -> Endpoint | None:
        broker = self._replicas.image.brokers.get(leader)
        return None if broker is None else broker.rpc

    def _fetcher_ended(self, task: asyncio.Task[None]) -> None:
        error = None if task.cancelled() else task.exception()
        if error is None:
            return
        _logger.error("%s failed unexpectedly", task.get_name(), exc_info=error)
        self._fail(error)

    def _fail(self, error: BaseException) -> None:
        if self._failed is not None and not self._failed.done():
            self._failed.set_exception(error)

    async def _await_failure(self, failed: asyncio.Future[None]) -> None:
        await failed
