"""Moves all replicas off brokers that are about to be removed, as an operator does with kafka-reassign-partitions."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from fencepost.analysis.wording import count, listed
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition, is_internal_topic
from fencepost.lab.client.router import Rejected, Router
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError
from fencepost.protocol.wire import ApiKey, Fields

_POLL_S = 0.25
_STALL_S = 120.0
"""How long a drain waits for the next partition to finish its move."""

Assignment = Mapping[TopicPartition, Sequence[int]]


class DrainFailed(Rejected):
    """The brokers still have replicas, so they must not be removed."""

    def __init__(self, reason: str, remedy: str, exit_code: int = COULD_NOT_START) -> None:
        super().__init__(ErrorCode.INVALID_REPLICA_ASSIGNMENT, reason=reason)
        self._remedy, self._exit_code = remedy, exit_code

    def as_error(self, verb: str) -> LabError:
        return LabError(f"{verb} failed: {self.reason}.", self._remedy, self._exit_code)


@dataclass(frozen=True, slots=True)
class _Placement:
    """`replicas` includes those that a reassignment is removing, and `targets` does not."""

    replicas: Assignment
    targets: Assignment
    offline: Sequence[TopicPartition]
    racks: Mapping[int, str | None]
    """The rack of each unfenced broker."""


def plan_moves(targets: Assignment, leaving: Collection[int], racks: Mapping[int, str | None]) -> Assignment:
    """Return new replicas for the partitions on `leaving`, chosen among the brokers in `racks`. Raises DrainFailed.

    Each replacement takes the same place in the list. It prefers a rack that the partition lacks, then the least load.
    """
    load = Counter(broker for replicas in targets.values() for broker in replicas)
    moves = {}
    for partition, before in targets.items():
        replicas = list(before)
        for index in [index for index, broker in enumerate(before) if broker in leaving]:
            free = [broker for broker in racks if broker not in replicas]
            if not free:
                others = count(len(racks), "other running broker")
                reason = f"{partition} has {count(len(before), 'replica')}, but the cluster has {others}"
                raise DrainFailed(reason, "Add or start a broker first, or reassign it to fewer replicas.", USAGE)
            used = Counter(racks[broker] for broker in replicas if broker in racks)
            _, _, chosen = min((used[racks[broker]], load[broker], broker) for broker in free)
            replicas[index] = chosen
            load[chosen] += 1
            moves[partition] = replicas
    return moves


async def drain(router: Router, leaving: Collection[int], is_usable: Callable[[int], bool]) -> None:
    """Return once no partition has a replica on `leaving`, including those created meanwhile. Raises Rejected."""
    loop = asyncio.get_running_loop()
    requested: dict[TopicPartition, Sequence[int]] = {}
    previous: list[TopicPartition] = []
    progress_s = loop.time()
    while True:
        placement = await _placement(router)
        remaining = [name for name, replicas in placement.replicas.items() if not set(replicas).isdisjoint(leaving)]
        if not remaining:
            return
        if not requested:
            _require_leaders([partition for partition in remaining if partition in placement.offline])
        if remaining != previous:
            previous, progress_s = remaining, loop.time()
        elif loop.time() - progress_s >= _STALL_S:
            reason = f"{_some(remaining)} did not move within {_STALL_S:g} s"
            raise DrainFailed(reason, "The moves continue. Heal the faults, and repeat the step.")
        racks = {
            broker: rack for broker, rack in placement.racks.items() if broker not in leaving and is_usable(broker)
        }
        # The broker's metadata may not show the earlier requests yet.
        if moves := plan_moves({**placement.targets, **requested}, leaving, racks):
            deleted = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,)
            await router.request(ApiKey.ALTER_PARTITION_REASSIGNMENTS, _request(moves), tolerated=deleted)
            requested |= moves
        await asyncio.sleep(_POLL_S)


def _require_leaders(offline: Sequence[TopicPartition]) -> None:
    if offline:
        reason = f"{_some(offline)} cannot move without a leader"
        raise DrainFailed(reason, "Start the brokers that have the data, or leave out drain.")


async def _placement(router: Router) -> _Placement:
    """Metadata is read last, so that it is unlikely to predate a reassignment that has just finished."""
    ongoing = await router.request(ApiKey.LIST_PARTITION_REASSIGNMENTS, {"topics": None})
    metadata = await router.request(ApiKey.METADATA, {"topics": None, "allow_auto_topic_creation": False})
    partitions = {
        TopicPartition(topic.name, partition.partition_index): partition
        for topic in metadata.topics
        for partition in topic.partitions
    }
    # Users' topics come first, so that an error names one of them.
    names = sorted(partitions, key=lambda name: (is_internal_topic(name.topic), name))
    replicas = {name: partitions[name].replica_nodes for name in names}
    moving = {
        TopicPartition(topic.name, move.partition_index): [
            broker for broker in move.replicas if broker not in move.removing_replicas
        ]
        for topic in ongoing.topics
        for move in topic.partitions
    }
    offline = [name for name in names if partitions[name].leader_id < 0]
    racks = {broker.node_id: broker.rack for broker in metadata.brokers}
    return _Placement(replicas, replicas | moving, offline, racks)


def _request(moves: Assignment) -> Fields:
    by_topic: defaultdict[str, list[Fields]] = defaultdict(list)
    for (topic, index), replicas in moves.items():
        by_topic[topic].append({"partition_index": index, "replicas": replicas})
    return {"topics": [{"name": topic, "partitions": partitions} for topic, partitions in by_topic.items()]}


def _some(partitions: Sequence[TopicPartition]) -> str:
    others = [count(len(partitions) - 1, "other partition")] if len(partitions) > 1 else []
    return listed([str(partitions[0]), *others])
