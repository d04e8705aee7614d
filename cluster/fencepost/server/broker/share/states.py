"""The share coordinator, and the routing of state requests to it (Kafka: `DefaultStatePersister`)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import Any, Protocol
from uuid import UUID

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_OFFSET, NodeId, TopicId, id_text
from fencepost.base.ports import Rng
from fencepost.base.trace.shares import ShareStateReset
from fencepost.rpc import sharing_pb2 as rpc
from fencepost.server.broker.coordinator import SHARE_GROUP_STATE, CoordinatorHost, CoordinatorRuntime
from fencepost.server.broker.forwarding.topic_creation import TopicHost, ensure_topic
from fencepost.server.broker.transactions.coordinator import PeerPort
from fencepost.server.broker.transactions.peer_queues import Errors, PeerQueues
from fencepost.server.coordination.decisions import Decision
from fencepost.server.coordination.moments import Moment
from fencepost.server.share import RecordState, SharePartitionKey, ShareShard, ShareState, StateBatch

BACKOFFS_MS = (2_000, 4_000, 8_000, 16_000)
"""The backoffs between five attempts. No config governs them in Kafka (`PersisterStateManager`).

Finding the coordinator and calling it have five attempts each.
"""

BACKOFF_JITTER = 0.2

LOADING_MS = 1_000
LOADING_RETRY_MS = 20
LOADING_ERRORS = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
"""The coordinator is just starting. With the safeguards, these are retried quickly during the first `LOADING_MS`."""

RETRIABLE_ERRORS = (
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
)
"""The coordinator is down or moving. A retry is safe, because the coordinator combines writes."""

Decide = Callable[[ShareShard, int, Moment], Decision]


class ShareCoordinator(CoordinatorRuntime[ShareShard]):
    """The share partitions whose partition of `__share_group_state` this broker leads."""

    def __init__(self, host: CoordinatorHost) -> None:
        creates = host.configs.flag(SAFEGUARDS)
        super().__init__(host, SHARE_GROUP_STATE, lambda: ShareShard(host.clock.wall_ms, creates_missing=creates))

    def on_topics_deleted(self, topics: Mapping[TopicId, str]) -> None:
        """Delete the share state of deleted topics."""
        self.submit_to_all(lambda shard: shard.on_topics_deleted(topics))


class ShareHost(CoordinatorHost, TopicHost, Protocol):
    """The part of `BrokerContext` that calls and hosts share coordinators."""

    shares: ShareCoordinator
    peers: PeerPort
    share_state_queues: Mapping[str, PeerQueues]

    @property
    def rng(self) -> Rng: ...


# --- client side --------------------------------------------------------------------------------------


async def read_state(context: ShareHost, key: SharePartitionKey, leader_epoch: int) -> ShareState:
    """Return a share partition's persisted state. Leader epoch -1 is a read-only lookup.

    Like the other calls here, raises KafkaError: COORDINATOR_NOT_AVAILABLE after the last of the retries.
    """
    request = rpc.ReadStateRequest(partition=_name(key), leader_epoch=leader_epoch)
    return await _call_with_retries(context, key, "ReadState", request)


async def write_state(context: ShareHost, key: SharePartitionKey, state: ShareState) -> ShareState:
    """Persist a state, and return the stored one.

    Raises KafkaError, with FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH for a stale writer.
    """
    request = rpc.WriteStateRequest(partition=_name(key), state=_value(state))
    return await _call_with_retries(context, key, "WriteState", request)


async def initialize_state(context: ShareHost, key: SharePartitionKey, group_epoch: int) -> None:
    """Create the state of a newly subscribed partition, without a start offset. Raises KafkaError."""
    request = rpc.BeginStateRequest(partition=_name(key), start_offset=NO_OFFSET, state_epoch=group_epoch)
    await _call_with_retries(context, key, "BeginState", request)


async def reset_state(context: ShareHost, key: SharePartitionKey, start_offset: int) -> None:
    """Reset a share partition to a start offset. Raises KafkaError."""
    _trace_reset(context, key)
    await _call_with_retries(
        context, key, "BeginState", rpc.BeginStateRequest(partition=_name(key), start_offset=start_offset)
    )


async def delete_state(context: ShareHost, key: SharePartitionKey) -> None:
    """Delete a share partition's state. Raises KafkaError."""
    _trace_reset(context, key)
    await _call_with_retries(context, key, "DeleteState", rpc.DeleteStateRequest(partition=_name(key)))


def _trace_reset(context: ShareHost, key: SharePartitionKey) -> None:
    if context.tracer.enabled and (topic := context.image().topic_by_id(key.topic_id)):
        context.tracer.emit(ShareStateReset(key.group_id, topic.name, id_text(key.topic_id), key.partition))


async def _call_with_retries(context: ShareHost, key: SharePartitionKey, method: str, request: Any) -> ShareState:
    """Repeat a call to the share coordinator while that is unavailable. Raises KafkaError."""
    loading_until_ms = context.clock.monotonic_ms() + (LOADING_MS if context.configs.flag(SAFEGUARDS) else 0)
    lookup_backoffs_ms, call_backoffs_ms = iter(BACKOFFS_MS), iter(BACKOFFS_MS)
    while True:
        await ensure_topic(context, SHARE_GROUP_STATE)
        broker = _coordinator_of(context, key)
        try:
            return await _call_coordinator(context, broker, method, request)
        except KafkaError as error:
            if error.code not in RETRIABLE_ERRORS:
                raise
            is_loading = error.code in LOADING_ERRORS and context.clock.monotonic_ms() < loading_until_ms
            backoffs_ms = lookup_backoffs_ms if broker is None else call_backoffs_ms
            backoff_ms = LOADING_RETRY_MS if is_loading else next(backoffs_ms, None)
            if backoff_ms is None:
                raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, error.message) from error
        await asyncio.sleep(backoff_ms / 1000 * (1 + BACKOFF_JITTER * (2 * context.rng.random() - 1)))


async def _call_coordinator(context: ShareHost, broker: NodeId | None, method: str, request: Any) -> ShareState:
    """As in Kafka, one batch of each method is in flight to a coordinator, so a slow write delays all groups."""
    if broker is None:
        raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    timeout_ms, response = context.configs.integer("request.timeout.ms"), rpc.ShareStateReply()

    async def send() -> Errors:
        nonlocal response
        response = await context.peers.call(broker, method, request, timeout_ms=timeout_ms)
        return {}

    await context.share_state_queues[method].call(broker, send)
    if response.error_code != ErrorCode.NONE:
        raise KafkaError(ErrorCode(response.error_code))
    return _state(response.state)


def _coordinator_of(context: ShareHost, key: SharePartitionKey) -> NodeId | None:
    """Return a share partition's coordinator from the metadata; None if there is none."""
    number = context.shares.partition_for(key.text)
    if number is None:
        return None
    state = context.image().topics[SHARE_GROUP_STATE.name].partitions[number]
    return NodeId(state.leader) if state.has_leader else None


# --- coordinator side ---------------------------------------------------------------------------------


async def serve_read_state(context: ShareHost, request: rpc.ReadStateRequest) -> rpc.ShareStateReply:
    """Return a share partition's persisted state."""
    key, epoch = _key(request.partition), request.leader_epoch
    exists = context.image().topic_by_id(key.topic_id) is not None
    return await _serve(context, key, lambda shard, token, now: shard.read(token, key, epoch, topic_exists=exists))


async def serve_write_state(context: ShareHost, request: rpc.WriteStateRequest) -> rpc.ShareStateReply:
    """Persist the state that a partition leader sends."""
    key, state = _key(request.partition), _state(request.state)
    return await _serve(context, key, lambda shard, token, now: shard.write(token, key, state))


async def serve_begin_state(context: ShareHost, request: rpc.BeginStateRequest) -> rpc.ShareStateReply:
    """Initialize a share partition, or reset it to a start offset."""
    key, epoch = _key(request.partition), request.state_epoch if request.HasField("state_epoch") else None
    return await _serve(context, key, lambda shard, token, now: shard.begin(token, key, request.start_offset, epoch))


async def serve_delete_state(context: ShareHost, request: rpc.DeleteStateRequest) -> rpc.ShareStateReply:
    """Delete a share partition's state."""
    key = _key(request.partition)
    return await _serve(context, key, lambda shard, token, now: shard.delete(token, key))


async def _serve(context: ShareHost, key: SharePartitionKey, decide: Decide) -> rpc.ShareStateReply:
    try:
        outcome: ShareState | ErrorCode = await context.shares.submit(key.text, decide)
    except KafkaError as error:
        return rpc.ShareStateReply(error_code=error.code)
    if isinstance(outcome, ErrorCode):
        return rpc.ShareStateReply(error_code=outcome, state=_value(ShareState()))
    return rpc.ShareStateReply(state=_value(outcome))


# --- protobuf conversion ------------------------------------------------------------------------------


def _name(key: SharePartitionKey) -> rpc.SharePartitionName:
    return rpc.SharePartitionName(group_id=key.group_id, topic_id=key.topic_id.bytes, partition=key.partition)


def _key(name: rpc.SharePartitionName) -> SharePartitionKey:
    return SharePartitionKey(name.group_id, UUID(bytes=name.topic_id), name.partition)


def _value(state: ShareState) -> rpc.ShareStateValue:
    batches = [
        rpc.StateBatch(first_offset=first, last_offset=last, state=kind, delivery_count=count)
        for first, last, kind, count in state.batches
    ]
    return rpc.ShareStateValue(
        state_epoch=state.state_epoch,
        leader_epoch=state.leader_epoch,
        start_offset=state.start_offset,
        batches=batches,
    )


def _state(value: rpc.ShareStateValue) -> ShareState:
    batches = tuple(
        StateBatch(batch.first_offset, batch.last_offset, RecordState(batch.state), batch.delivery_count)
        for batch in value.batches
    )
    return ShareState(value.state_epoch, value.leader_epoch, value.start_offset, batches)
