"""The operator steps that change the quorum's voters, as `kafka-metadata-quorum` does (KIP-853)."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from uuid import UUID

from fencepost.base.config.quorum import CONTROLLER_LISTENER
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import METADATA_TOPIC
from fencepost.lab.client.router import Rejected, Router
from fencepost.lab.operations.models import ACTIVE_CONTROLLER
from fencepost.lab.operations.routing import RESPONSE_S, RETRY_FOR_S
from fencepost.lab.targets.interface import HasControllerListeners, Target
from fencepost.protocol.wire import ApiKey, Message

_DESCRIBE = {"topics": [{"topic_name": METADATA_TOPIC, "partitions": [{"partition_index": 0}]}]}
_POLL_S = 0.25


async def add_controller(router: Router, target: Target, name: str) -> None:
    """Make a controller a voter with its current disk. Raises Rejected."""
    node_id, described = target.node_ids[name], await _describe(router)
    before = _voters(described).get(node_id)
    directory_id = before or await _current_directory(router, name, node_id, described)
    if isinstance(target, HasControllerListeners):
        host, port = target.controller_listener(name)
    else:
        (listener,) = next(node.listeners for node in described.nodes if node.node_id == node_id)
        host, port = listener.host, listener.port
    request = {
        **_key(node_id, directory_id),
        "timeout": timedelta(seconds=RESPONSE_S),
        "listeners": [{"name": CONTROLLER_LISTENER, "host": host, "port": port}],
    }

    async def is_added() -> bool:  # another disk with this node ID causes the same error
        return _voters(await _describe(router)).get(node_id) == directory_id

    await router.request(ApiKey.ADD_RAFT_VOTER, request, version=0, is_needed=before is None, is_done=is_added)


async def remove_controller(router: Router, target: Target, name: str) -> None:
    """Remove the voter with a controller's node ID, whichever disk it was added with. Raises Rejected."""
    described = await _describe(router)
    node_id = _partition(described).leader_id if name == ACTIVE_CONTROLLER else target.node_ids[name]
    directory_id = _voters(described).get(node_id)
    if directory_id is None:
        raise Rejected(ErrorCode.VOTER_NOT_FOUND, f"{name} is not a voter")

    async def is_removed() -> bool:  # the last voter causes the same error
        return node_id not in _voters(await _describe(router))

    await router.request(ApiKey.REMOVE_RAFT_VOTER, _key(node_id, directory_id), is_needed=True, is_done=is_removed)


async def _current_directory(router: Router, name: str, node_id: int, first: Message) -> UUID:
    """Wait until the controller fetches from the leader, and return the directory ID that it has then.

    The leader still lists a replaced disk for minutes, and would accept it as a voter that can never vote.
    """
    loop = asyncio.get_running_loop()
    deadline_s = loop.time() + RETRY_FOR_S
    before = _partition(first)
    while loop.time() < deadline_s:
        await asyncio.sleep(_POLL_S)
        now = _partition(await _describe(router))
        if now.leader_epoch == before.leader_epoch:
            earlier = _fetch_times(before, node_id)
            for directory_id, fetch_ms in _fetch_times(now, node_id).items():
                if fetch_ms != earlier.get(directory_id, fetch_ms):
                    return directory_id
        before = now
    raise Rejected(ErrorCode.REQUEST_TIMED_OUT, f"{name} does not replicate the metadata log as an observer")


def _fetch_times(partition: Message, node_id: int) -> dict[UUID, int]:
    observers = (observer for observer in partition.observers if observer.replica_id == node_id)
    return {observer.replica_directory_id: observer.last_fetch_timestamp for observer in observers}


async def _describe(router: Router) -> Message:
    return await router.request(ApiKey.DESCRIBE_QUORUM, _DESCRIBE, version=2)


def _partition(described: Message) -> Message:
    return described.topics[0].partitions[0]


def _voters(described: Message) -> dict[int, UUID]:
    return {voter.replica_id: voter.replica_directory_id for voter in _partition(described).current_voters}


def _key(node_id: int, directory_id: UUID) -> dict[str, object]:
    return {"cluster_id": None, "voter_id": int(node_id), "voter_directory_id": directory_id}
