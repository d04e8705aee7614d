"""Assembles, starts and stops the broker components of a node."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.trace.events import TraceEvent
from fencepost.rpc.inspect_pb2 import Activity
from fencepost.rpc.replication_pb2_grpc import add_ReplicationServicer_to_server
from fencepost.rpc.sharing_pb2_grpc import ShareStatesStub, add_ShareStatesServicer_to_server
from fencepost.rpc.transactions_pb2_grpc import TransactionsStub, add_TransactionsServicer_to_server
from fencepost.server.broker import BrokerContext, KafkaListener
from fencepost.server.broker.capacity.broker_capacity import BrokerCapacity
from fencepost.server.broker.forwarding.internal_replicas import InternalReplicas
from fencepost.server.metadata import MetadataDelta, delta_between
from fencepost.server.node import rpc_types
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.inspection.activity import describe_activity
from fencepost.server.node.interim_listener import InterimListener
from fencepost.server.node.metadata.broker_lifecycle import BrokerLifecycle, BrokerState
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.metadata.follower import MetadataFollower
from fencepost.server.node.peers.peer_client import PeerClient
from fencepost.server.node.peers.sharing_service import SharingService
from fencepost.server.node.peers.transaction_service import TransactionService
from fencepost.server.node.raft.quorum import Quorum
from fencepost.server.node.replication.shell import ReplicationShell
from fencepost.server.node.restart_delays import RestartDelays
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.stored_configs import check_upgraded_topics, log_ignored_configs
from fencepost.server.replication import LogDirectories, Replicas
from fencepost.server.rules import KAFKA_RULES, ReplicationRules

_logger = logging.getLogger(__name__)


class BrokerRole:
    """The components of a node with `process.roles=broker`."""

    def __init__(
        self, config: NodeConfig, runtime: Runtime, configs: Configs, rules: ReplicationRules = KAFKA_RULES
    ) -> None:
        self._config = config
        self._runtime = runtime
        self.delays = RestartDelays(runtime, configs)
        self.client = ControllerClient(config, runtime, configs)
        self.follower = MetadataFollower(config, runtime, configs, self.client)
        directories = LogDirectories.open(runtime.disk, configs, config.cluster_id, config.node_id, runtime.rng)
        self.replicas = Replicas(config.node_id, runtime.disk, configs, runtime.tracer, rules, directories=directories)
        self.lifecycle = BrokerLifecycle(
            config, runtime, configs, self.client, self.follower, logs=self.replicas, directories=directories
        )
        self.replicas.on_log_report = self.lifecycle.heartbeat_now
        self.replicas.on_directory_failure = self.lifecycle.report_directory_failure
        self._capacity = BrokerCapacity()
        self._replication = ReplicationShell(
            config,
            runtime,
            configs,
            self.replicas,
            self.client,
            broker_epoch=lambda: self.lifecycle.broker_epoch,
            metadata_checkpoint=self.follower.checkpoint,
            capacity=self._capacity,
        )
        self._peers = PeerClient(
            config.node_id, runtime, lambda: self.follower.image, has_safeguards=configs.flag(SAFEGUARDS)
        )
        self._was_unfenced = False
        self._context = BrokerContext(
            node_id=config.node_id,
            cluster_id=config.cluster_id,
            configs=configs,
            runtime=runtime,
            replicas=self.replicas,
            image=lambda: self.follower.image,
            controller=self.client,
            active_controller=lambda: self.follower.active_controller,
            broker_epoch=lambda: self.lifecycle.broker_epoch,
            flush=self._replication.flush,
            request_faults=runtime.request_faults,
            capacity=self._capacity,
            peers=self._peers,
            is_starting=lambda: not self._was_unfenced,
        )
        self._transactions = TransactionService(self._context)
        self._peers.register_service(TransactionsStub, self._transactions, ("WriteMarkers", "AddPartitions"))
        self._sharing = SharingService(self._context)
        self._peers.register_service(
            ShareStatesStub, self._sharing, ("ReadState", "WriteState", "BeginState", "DeleteState", "LatestOffset")
        )
        self._internal_replicas = InternalReplicas(self._context, config.node_id)
        self._listener = KafkaListener(self._context)
        self.interim_listener = InterimListener(config, runtime, self._context)
        self.auto_joining_quorum: Quorum | None = None
        self.follower.listen(self._on_delta, self._replication.prepare)
        self._controlled_shutdown_enabled = configs.flag("controlled.shutdown.enable")
        self._run_task: asyncio.Task[None] | None = None
        self._metadata_task: asyncio.Task[None] | None = None
        self.stops_with_cluster = False

    def register(self, server: rpc_types.Server) -> None:
        """Add the broker's services to the node's gRPC server."""
        add_ReplicationServicer_to_server(self._replication.servicer, server)
        add_TransactionsServicer_to_server(self._transactions, server)
        add_ShareStatesServicer_to_server(self._sharing, server)

    async def run(self) -> None:
        """Serve until the controller approves a shutdown, or until cancelled."""
        self._run_task = asyncio.current_task()
        if self.delays.is_starting:  # a directory may be offline already, and only another restart brings it back
            self.replicas.directories.trace(self._runtime.tracer)
        await self.delays.start()
        self._capacity.start(self._runtime.request_faults, self._runtime.tracer, lambda: self.replicas.configs)
        self.replicas.open_logs(self._runtime.clock.wall_ms())
        self.delays.on_logs_opened(self.replicas.directories)
        async with asyncio.TaskGroup() as tasks:
            metadata_task = self._metadata_task = tasks.create_task(self.follower.run(), name="metadata-follower")
            replication_task = tasks.create_task(self._replication.run(), name="replication")
            if self.auto_joining_quorum is not None:
                await self.interim_listener.wait_for_majority(self.follower, self.auto_joining_quorum)
            await self.lifecycle.run(self._start_listeners, self._recover if self.delays.needs_recovery else None)
            metadata_task.cancel()
            replication_task.cancel()

    def on_time_skipped(self, skipped_ms: int) -> None:
        """Run the expiry checks that would have been due in a period that the simulator has skipped."""
        self._context.spawn(self._replication.on_time_skipped(skipped_ms))
        self._context.groups.on_time_skipped(skipped_ms)
        self._context.transactions.on_time_skipped(skipped_ms)

    async def _recover(self) -> None:
        await self.delays.recover()
        self._on_delta(delta_between(self.follower.image, self.follower.image))  # the replicas now take their roles

    async def _start_listeners(self) -> None:
        check_upgraded_topics(self.follower.image, self._context.configs)
        await self.interim_listener.stop()
        await self._listener.start(self._config.host, self._config.kafka_listeners)
        for configured in self._config.kafka_listeners:
            _logger.info("%s listens on port %d (%s)", self._config.name, configured.port, configured.name)

    async def stop(self) -> None:
        """Hand off leaderships, then close the listeners and finally the logs. `run` has returned by then.

        With `controlled.shutdown.enable=false` there is no handoff, and the controller waits for the session to expire.
        """
        if self.delays.is_starting or self.delays.needs_recovery:
            await self._abort_start()
            return
        if not self._controlled_shutdown_enabled:
            self.lifecycle.skip_handoff()
        if self.stops_with_cluster and self._metadata_task is not None:
            # Each broker's shutdown changes every partition. With no clients left, those role changes can be skipped.
            await self._listener.stop()
            self._metadata_task.cancel()
        await self.lifecycle.controlled_shutdown(is_urgent=self.stops_with_cluster)
        await self._listener.stop()
        await self._cancel_run()
        if not self.stops_with_cluster:
            await self.delays.close()
        if await self._replication.close():
            self.lifecycle.mark_clean_shutdown()
        await self._peers.close()
        await self.client.close()

    async def _abort_start(self) -> None:
        """Exit without a controlled shutdown and without closing the logs, as Kafka does until it has started."""
        await self._cancel_run()
        await self._peers.close()
        await self.client.close()

    async def _cancel_run(self) -> None:
        if self._run_task is not None:
            self._run_task.cancel()
            await asyncio.wait([self._run_task])
        await self.interim_listener.stop()

    def coordinator_events(self) -> Iterator[TraceEvent]:
        """Yield trace events for the current state of the groups and transactions that this broker coordinates."""
        for coordinator in (self._context.groups, self._context.transactions):
            for shard in coordinator.active_shards():
                yield from shard.traced()

    def trace_connections(self) -> None:
        """Trace the open client connections."""
        for client in self._listener.clients():
            client.announce()

    def activity(self) -> Activity:
        """Return the segments, idle clients and share locks."""
        return describe_activity(self._context, self._listener.clients())

    def skip_handoff(self) -> None:
        """Stop waiting for the controlled shutdown to be approved, and for the shutdown time."""
        self.lifecycle.skip_handoff()
        self.delays.skip_closing()

    def _on_delta(self, delta: MetadataDelta) -> None:
        log_ignored_configs(delta, self._context.configs)
        if not self._was_unfenced and (own := self.follower.image.brokers.get(self._config.node_id)):
            self._was_unfenced = own.broker_epoch == self.lifecycle.broker_epoch and not own.fenced
        if not self.delays.needs_recovery:
            self._replication.on_delta(delta)
        is_starting = self.lifecycle.state in (BrokerState.NOT_RUNNING, BrokerState.STARTING, BrokerState.RECOVERY)
        self._context.image_changed(is_catching_up=is_starting)
        if self._was_unfenced:
            self._internal_replicas.image_changed()
