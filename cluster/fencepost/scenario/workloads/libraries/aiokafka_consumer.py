"""An aiokafka consumer that spends little time on idle partitions. It sends the same requests as the original.

aiokafka has no fetch sessions, and visits every assigned partition three times for each response.
"""

from __future__ import annotations

from collections import defaultdict
from types import SimpleNamespace
from typing import Any

from aiokafka import AIOKafkaConsumer, TopicPartition

from fencepost.protocol.wire import ApiKey

_PARTITIONS_MIN = 16
"""With fewer partitions, skipping costs more than it saves."""

_PREFERRED_REPLICA_FROM = 11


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
        if request.API_KEY == ApiKey.FETCH:
            may_redirect = response.API_VERSION >= _PREFERRED_REPLICA_FROM
            for _, partitions in response.topics:
                partitions[:] = [one for one in partitions if one[-1] or one[1] or (may_redirect and one[-2] >= 0)]
        return response


class _FetchPlanner:
    """Hides from aiokafka's planning the partitions of brokers that it will not fetch from now."""

    def __init__(self, fetcher: Any) -> None:
        self._fetcher, self._cluster, self._plan = fetcher, fetcher._client.cluster, fetcher._get_actions_per_node
        self._assignment: object = None
        self._metadata: object = None
        self._by_leader: dict[int | None, dict[TopicPartition, Any]] = {}

    def plan(self, assignment: Any) -> Any:
        fetcher, leader_of = self._fetcher, self._cluster.leader_for_partition
        if len(assignment.tps) < _PARTITIONS_MIN or getattr(fetcher, "_preferred_read_replica", None):
            return self._plan(assignment)
        if assignment is not self._assignment or self._cluster._partitions is not self._metadata:
            self._assignment, self._metadata, self._by_leader = assignment, self._cluster._partitions, defaultdict(dict)
            for partition in assignment.tps:
                self._by_leader[leader_of(partition)][partition] = assignment.state_value(partition)
        backing_off = {leader_of(key) for key, unread in fetcher._records.items() if unread.calculate_backoff()}
        states = {partition: assignment.state_value(partition) for partition in fetcher._records}
        for leader, its_states in self._by_leader.items():
            if leader in fetcher._in_flight:
                continue
            if leader in backing_off and leader not in (None, -1):
                states |= {key: state for key, state in its_states.items() if state._position is None or state._paused}
            else:
                states |= its_states
        return self._plan(SimpleNamespace(tps=sorted(states), state_value=states.get))
