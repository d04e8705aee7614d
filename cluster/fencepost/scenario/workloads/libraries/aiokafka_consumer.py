"""An aiokafka consumer that spends little time on idle partitions. It sends the same requests as the original.

aiokafka has no fetch sessions, and visits every assigned partition three times for each response.
"""

from __future__ import annotations

import random
from collections import defaultdict
from itertools import islice, repeat
from operator import attrgetter
from types import SimpleNamespace
from typing import Any

from aiokafka import AIOKafkaConsumer, TopicPartition

from fencepost.protocol.wire import ApiKey

_PARTITIONS_MIN = 16
"""With fewer partitions, skipping costs more than it saves."""

_PREFERRED_REPLICA_FROM = 11

_position_of, _is_paused = attrgetter("_position"), attrgetter("_paused")


class IdleSkippingConsumer(AIOKafkaConsumer):  # type: ignore[misc]  # aiokafka is untyped
    """`highwater` and `last_stable_offset` are updated only when a partition returns records."""

    async def start(self) -> None:
        """Connect, and create the fetcher."""
        await super().start()
        self._fetcher._get_actions_per_node = _FetchPlanner(self._fetcher).plan
        self._send, self._client.send = self._client.send, self._send_and_filter

    async def _send_and_filter(self, node_id: int, request: Any, **options: Any) -> Any:
        """Drop the partitions of a Fetch response that have no records, no error and no preferred replica."""
        response = await self._send(node_id, request, **options)
        if request.API_KEY == ApiKey.FETCH and any(len(asked) > 1 for _, asked in request.topics):
            may_redirect = response.API_VERSION >= _PREFERRED_REPLICA_FROM
            for _, partitions in response.topics:
                partitions[:] = [one for one in partitions if one[-1] or one[1] or (may_redirect and one[-2] >= 0)]
            returned = {one[0] for _, partitions in response.topics for one in partitions}
            for _, asked in request.topics:  # aiokafka indexes these next
                asked[:] = [one for one in asked if one[0] in returned]
        return response


class _FetchPlanner:
    """Shows aiokafka's planning only the partitions that can affect its outcome."""

    def __init__(self, fetcher: Any) -> None:
        self._fetcher, self._cluster, self._plan = fetcher, fetcher._client.cluster, fetcher._get_actions_per_node
        self._assignment: object = None
        self._metadata: object = None
        self._by_leader: dict[int | None, dict[TopicPartition, Any]] = {}
        self._has_one_topic = False

    def plan(self, assignment: Any) -> Any:
        fetcher, leader_of = self._fetcher, self._cluster.leader_for_partition
        if len(assignment.tps) < _PARTITIONS_MIN or getattr(fetcher, "_preferred_read_replica", None):
            return self._plan(assignment)
        if assignment is not self._assignment or self._cluster._partitions is not self._metadata:
            self._assignment, self._metadata, self._by_leader = assignment, self._cluster._partitions, defaultdict(dict)
            for partition in assignment.tps:
                self._by_leader[leader_of(partition)][partition] = assignment.state_value(partition)
            self._has_one_topic = len({partition.topic for partition in assignment.tps}) == 1
        backing_off = {leader_of(key) for key, unread in fetcher._records.items() if unread.calculate_backoff()}
        states = {partition: assignment.state_value(partition) for partition in fetcher._records}
        unread = set(map(leader_of, states))
        due: dict[int | None, dict[TopicPartition, Any]] = {}
        for leader, its_states in self._by_leader.items():
            if leader in fetcher._in_flight:
                continue
            if leader not in backing_off or leader in (None, -1):
                due[leader] = its_states
            elif not _are_fetchable(its_states):
                states |= {key: state for key, state in its_states.items() if state._position is None or state._paused}
        # If every partition of a broker will be fetched, the first stands for them all.
        is_plain = self._has_one_topic and due.keys().isdisjoint((None, -1, *unread))
        is_plain = is_plain and all(map(_are_fetchable, due.values()))
        for its_states in due.values():
            states.update(islice(its_states.items(), 1) if is_plain else its_states)
        actions = self._plan(SimpleNamespace(tps=sorted(states), state_value=states.get))
        for leader, request in actions[0] if is_plain else ():
            ((_, asked),) = request.topics
            numbers, positions = map(attrgetter("partition"), due[leader]), map(_position_of, due[leader].values())
            asked[:] = zip(numbers, positions, repeat(fetcher._max_partition_fetch_bytes))
            random.shuffle(asked)
        return actions


def _are_fetchable(states: dict[TopicPartition, Any]) -> bool:
    return None not in map(_position_of, states.values()) and not any(map(_is_paused, states.values()))
