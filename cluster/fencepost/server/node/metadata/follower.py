"""Follows the metadata log from the active controller and maintains the broker's in-memory image.

A restarted broker fetches the whole log again. It rejects a controller that is behind or diverges from its
`MetadataCheckpoint`. Listeners can delay a new image, so that the broker never exposes a topic before it can serve it.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any

from fencepost.base.config.configs import Configs
from fencepost.base.errors import DamageDetected, ErrorCode
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.base.rpc import ACCEPTS_CHUNKS
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.rpc.controller_pb2_grpc import ControllerStub
from fencepost.server.metadata import (
    MetadataDelta,
    MetadataImage,
    delta_between,
    read_snapshot,
    replay_batch,
    trace_delta,
)
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.metadata.checkpoint import METADATA_CHECKPOINT_FILE, MetadataCheckpoint, MetadataEnd
from fencepost.server.node.metadata.controller_client import ControllerClient
from fencepost.server.node.peers.link import Lease
from fencepost.server.node.runtime import Runtime
from fencepost.server.node.waiting.condition import Condition
from fencepost.server.node.waiting.idle_timeout import IdleTimeout
from fencepost.server.raft import METADATA_DIRECTORY
from fencepost.server.raft.chunks import ChunkBuffer
from fencepost.server.raft.codec import chunk_from_protobuf, position_to_protobuf

_logger = logging.getLogger(__name__)

_BACKOFF_MS_MIN = 10
_BACKOFF_MS_MAX = 100

_TIMEOUTS_PER_STREAM = 2
"""The lifetime of a metadata stream, in request timeouts."""


class MetadataFollower:
    """This broker's view of the cluster. It may be stale, but never moves backwards."""

    def __init__(self, config: NodeConfig, runtime: Runtime, configs: Configs, client: ControllerClient) -> None:
        self.image = MetadataImage.empty(config.cluster_id)
        self.checkpoint = MetadataCheckpoint(runtime.disk)
        self.active_controller = NO_NODE
        self.chunks = ChunkBuffer()
        self._node_id = config.node_id
        self._runtime = runtime
        self._client = client
        self._listeners: list[Callable[[MetadataDelta], None]] = []
        self._preparations: list[Callable[[MetadataDelta], Awaitable[None]]] = []
        self._progress = Condition()
        self._own_voters_leader = NO_NODE
        self._stream: tuple[NodeId, Any] | None = None  # the voter and the call of the fetch in progress
        # The controller sends two keep-alives in this time, so a longer silence means it is down or unreachable.
        self._request_timeout_ms = max(configs.integer("controller.quorum.request.timeout.ms"), 1)
        self._fetch_timeout_ms = configs.integer("controller.quorum.fetch.timeout.ms")

    def listen(
        self, on_delta: Callable[[MetadataDelta], None], prepare: Callable[[MetadataDelta], Awaitable[None]]
    ) -> None:
        """Register callbacks for later deltas. `prepare` is awaited before the image changes, and `on_delta` after."""
        self._listeners.append(on_delta)
        self._preparations.append(prepare)

    async def when(self, predicate: Callable[[MetadataImage], bool], timeout_ms: int | None = None) -> bool:
        """Wait until the image satisfies a predicate. Return False after `timeout_ms`."""
        return await self._progress.wait_for(lambda: predicate(self.image), timeout_ms)

    def on_quorum_leader(self, leader_id: NodeId, term: int) -> None:
        """Follow the leader that a combined node's own voter knows. In Kafka, both roles share one Raft client."""
        self._own_voters_leader = leader_id
        if leader_id == NO_NODE:
            return
        self._client.on_leader_hint(rpc.Status(leader_id=leader_id, controller_epoch=term))
        if self._stream is not None:
            voter_id, call = self._stream
            if voter_id != leader_id:
                call.cancel()

    async def run(self) -> None:
        """Fetch metadata until cancelled.

        Raises DamageDetected if the broker has just started and the controllers are behind its checkpoint. A running
        broker keeps its current image instead.

        After a failure, the next fetch goes to a random voter, and then to the known leader again (Kafka:
        `KafkaRaftClient.maybeSendFetchToBestNode`). Finding the successor of a silent controller can therefore take
        several timeouts, except on a combined node.
        """
        backoff_ms = _BACKOFF_MS_MIN
        leader_failed = False
        while True:
            voter_ids = list(self._client.metadata_links)
            if self._own_voters_leader != NO_NODE:
                leader_id, is_probe = self._own_voters_leader, False
            else:
                leader_id = self._client.target
                is_probe = (leader_failed or not self._client.has_leader) and len(voter_ids) > 1
            voter_id = self._runtime.rng.choice(voter_ids) if is_probe else leader_id
            async with self._client.metadata_links[voter_id].lease() as lease:
                is_due_for_renewal = await self._follow(voter_id, lease)
            if is_due_for_renewal:
                backoff_ms, leader_failed = _BACKOFF_MS_MIN, False
                continue
            leader_failed = not is_probe and self._client.target == leader_id
            self.active_controller = NO_NODE
            await asyncio.sleep(backoff_ms / 1000)
            backoff_ms = min(2 * backoff_ms, _BACKOFF_MS_MAX)

    async def _follow(self, voter_id: NodeId, lease: Lease) -> bool:
        """Fetch over one stream. Return True if it is due for renewal, and False if the voter resigns or times out.

        Kafka's brokers get no metadata while a round trip takes longer than the request timeout. A stream would keep
        delivering it, only later, so it is renewed regularly. It is also renewed for each chunk of a backlog.
        """
        known_end = max(self.checkpoint.end, MetadataEnd(self.image.offset, self.image.epoch))
        received = self.chunks.received
        request = rpc.FollowMetadataRequest(
            broker_id=self._node_id,
            next_offset=self.image.offset + 1,
            known_offset=known_end.offset,
            received=position_to_protobuf(received) if received.position else None,
        )
        call = lease.stub(ControllerStub).FollowMetadata(request, metadata=(*lease.headers, ACCEPTS_CHUNKS))
        renew_at_ms = self._runtime.clock.monotonic_ms() + _TIMEOUTS_PER_STREAM * self._request_timeout_ms
        is_consistent: bool | None = None  # whether its log extends this broker's; set by the first update
        # A deposed controller may also be behind, but it resigns before this deadline.
        reject_at_ms: int | None = self._runtime.clock.monotonic_ms() + 2 * self._fetch_timeout_ms
        idle_timeout = IdleTimeout(call, self._request_timeout_ms, lease.on_timeout)
        self._stream = voter_id, call
        try:
            while True:
                idle_timeout.reset()
                update = await call.read()
                idle_timeout.pause()
                lease.on_connected()
                if not isinstance(update, rpc.MetadataUpdate):  # the end of the stream
                    return False
                if update.status.error_code == ErrorCode.NOT_CONTROLLER:
                    self._client.on_leader_hint(update.status)
                    return False
                self.active_controller = voter_id
                self._client.confirm(voter_id, update.status)
                if is_consistent is None:
                    is_consistent = _is_consistent_with(known_end, update)
                if is_consistent:
                    await self._apply(update)
                    if update.has_more or self._runtime.clock.monotonic_ms() >= renew_at_ms:
                        return True
                elif reject_at_ms is not None and self._runtime.clock.monotonic_ms() >= reject_at_ms:
                    self._reject_controller(voter_id, known_end, update)
                    reject_at_ms = None
        except asyncio.CancelledError as error:
            reason = idle_timeout.cancellation_reason(error)  # re-raises if this task was cancelled
            _logger.debug("stopped fetching metadata from controller %d: %s", voter_id, reason)
            return False
        except self._runtime.rpc_error as error:
            lease.on_error(error)
            return False
        finally:
            self._stream = None
            idle_timeout.close()
            call.cancel()

    def _reject_controller(self, controller: NodeId, end: MetadataEnd, update: rpc.MetadataUpdate) -> None:
        """Report that a controller has lost metadata. Raises DamageDetected if this broker has no image yet."""
        mismatch = f"ends at entry {update.high_watermark}"
        if update.high_watermark >= end.offset:
            mismatch = f"differs at entry {end.offset}"
        text = (
            f"the metadata log of controller {controller} {mismatch}, and this broker has followed it to entry "
            f"{end.offset}: most controllers lost {METADATA_DIRECTORY}, or restored an old copy. This broker keeps "
            f"its data and stops fetching metadata. Restore that directory on the controllers. Or remove "
            f"{METADATA_CHECKPOINT_FILE} from the data directory of each broker and start it again: it then uses the "
            "controllers' metadata, and renames the logs of unknown topics to *-stray"
        )
        if self.image.offset == 0:
            raise DamageDetected(ErrorCode.KAFKA_STORAGE_ERROR, text)
        _logger.error("%s", text)

    async def _apply(self, update: rpc.MetadataUpdate) -> None:
        if update.HasField("chunk"):
            data = self.chunks.add(chunk_from_protobuf(update.chunk))
            if data is None:
                return
            if update.entries:
                update.entries[0].batch = data
            else:
                update.snapshot = data
        if update.snapshot and update.snapshot_offset > self.image.offset:
            image = read_snapshot(update.snapshot, update.snapshot_offset, update.snapshot_epoch)
            await self._publish(delta_between(self.image, image))
        for entry in update.entries:
            if entry.offset > self.image.offset:
                assert entry.offset == self.image.offset + 1, f"entry {entry.offset} follows {self.image.offset}"
                records = pb.MetadataBatch.FromString(entry.batch).records
                _, delta = replay_batch(self.image, records, entry.offset, entry.epoch)
                await self._publish(delta)

    async def _publish(self, delta: MetadataDelta) -> None:
        for prepare in self._preparations:
            await prepare(delta)
        self.image = delta.image_after
        trace_delta(self._runtime.tracer, delta)
        for listener in self._listeners:
            listener(delta)
        self._progress.notify_all()


def _is_consistent_with(known: MetadataEnd, update: rpc.MetadataUpdate) -> bool:
    """Whether a controller's first update shows that its log contains the position `known`.

    If that entry has been replaced by a snapshot, only the snapshot's epoch can be checked. It must not be lower.
    """
    if update.high_watermark < known.offset:
        return False
    if update.known_epoch:
        return update.known_epoch == known.epoch
    return not update.snapshot_offset or update.snapshot_epoch >= known.epoch
