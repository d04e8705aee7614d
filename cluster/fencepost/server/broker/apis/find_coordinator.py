"""FindCoordinator (API 10), versions 0 to 6: find the coordinator of a group, transactional ID or share partition.

The coordinator is the leader of the internal partition to which the key hashes:

    type 0   group ID                                   __consumer_offsets
    type 1   transactional ID (version 1)               __transaction_state
    type 2   group:topic ID:partition (version 6)       __share_group_state

Other types and malformed keys get INVALID_REQUEST. The first request creates the topic, and waits for it only with the
safeguards. While the topic is missing or the partition has no leader, the error is
COORDINATOR_NOT_AVAILABLE, which clients retry. Version 4 batches keys (KIP-699).
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import SHARE_GROUP_STATE, CoordinatorRuntime
from fencepost.server.broker.forwarding.topic_creation import ensure_topic
from fencepost.server.metadata import MetadataImage

GROUP = 0
TRANSACTION = 1
SHARE = 2

BATCHED_FROM = 4
SHARES_FROM = 6

_SHARE_KEY = re.compile(r".+:[A-Za-z0-9_-]{22}:\d+")


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    key_type = getattr(message, "key_type", GROUP)
    keys: Sequence[str] = [message.key] if version < BATCHED_FROM else message.coordinator_keys
    coordinators: dict[int, CoordinatorRuntime[Any]] = {
        GROUP: context.groups,
        TRANSACTION: context.transactions,
        SHARE: context.shares,
    }
    coordinator = coordinators.get(key_type)
    if coordinator is None or (key_type == SHARE and version < SHARES_FROM):
        results = [
            _no_coordinator(ErrorCode.INVALID_REQUEST, f"Key type {key_type} is not supported in this version.")
            for _ in keys
        ]
    else:
        await ensure_topic(context, coordinator.topic)
        image = context.image()
        results = [_coordinator_of(image, coordinator, key, context.caller.listener) for key in keys]
    if version < BATCHED_FROM:
        return {"error_message": "NONE", **results[0]}
    named = zip(keys, results, strict=True)
    return {"coordinators": [{"key": key, "error_message": "", **result} for key, result in named]}


def _coordinator_of(image: MetadataImage, coordinator: CoordinatorRuntime[Any], key: str, listener: str) -> Fields:
    topic = coordinator.topic
    if topic is SHARE_GROUP_STATE and not _SHARE_KEY.fullmatch(key):
        return _no_coordinator(ErrorCode.INVALID_REQUEST, "The key of a share partition is group:topic id:partition.")
    number = coordinator.partition_for(key)
    if number is None:
        return _no_coordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE, f"{topic.name} cannot be created yet.")
    broker = image.brokers.get(image.topics[topic.name].partitions[number].leader)
    if broker is None or broker.fenced:
        return _no_coordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE, f"{topic.name}-{number} has no leader.")
    endpoint = broker.endpoint(listener)
    return {"node_id": broker.broker_id, "host": endpoint.host, "port": endpoint.port}


def _no_coordinator(error: ErrorCode, reason: str) -> Fields:
    return {"error_code": error, "error_message": reason, "node_id": -1, "host": "", "port": -1}
