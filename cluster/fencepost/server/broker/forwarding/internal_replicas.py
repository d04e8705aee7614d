"""Adds a broker to the internal topics that the safeguards created while the cluster had too few brokers."""

from __future__ import annotations

import asyncio
import logging

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.errors import KafkaError
from fencepost.base.ids import NodeId
from fencepost.rpc import controller_pb2, metadata_pb2
from fencepost.server.broker.coordinator import INTERNAL_TOPICS, InternalTopic
from fencepost.server.broker.forwarding.timeouts import FORWARDING_TIMEOUT_MS
from fencepost.server.broker.forwarding.topic_creation import TopicHost

log = logging.getLogger(__name__)

_RECHECK_S = 1.0


class InternalReplicas:
    """Looks at each topic once for each start, so that an operator can still move the replicas off a running broker."""

    def __init__(self, host: TopicHost, node_id: NodeId) -> None:
        self._host = host
        self._node_id = node_id
        self._unchecked = list(INTERNAL_TOPICS.values()) if host.configs.flag(SAFEGUARDS) else []

    def image_changed(self) -> None:
        """Join the topics that have appeared, if they need a replica. Call it once the broker is unfenced."""
        for topic in [topic for topic in self._unchecked if topic.name in self._host.image().topics]:
            self._unchecked.remove(topic)
            if self._additions(topic):
                self._host.spawn(self._join(topic))

    async def _join(self, topic: InternalTopic) -> None:
        """Check again after each request, because that of another new broker can replace it."""
        log.info("%s was created with too few brokers, and gets a replica on this one", topic.name)
        while additions := self._additions(topic):
            request = controller_pb2.AlterPartitionReassignmentsRequest(
                partitions=additions, allow_replication_factor_change=True
            )
            try:
                await self._host.controller.call(
                    "AlterPartitionReassignments", request, timeout_ms=FORWARDING_TIMEOUT_MS
                )
            except KafkaError as error:
                log.warning("%s could not get another replica yet: %s", topic.name, error)
            await asyncio.sleep(_RECHECK_S)

    def _additions(self, topic: InternalTopic) -> list[controller_pb2.PartitionReassignment]:
        configs, state = self._host.configs, self._host.image().topics.get(topic.name)
        if state is None or topic.replication_factor_config in configs.values:
            return []
        wanted = configs.integer(topic.replication_factor_config)
        additions = []
        for number, partition in enumerate(state.partitions):
            has_room = len(partition.replicas) < wanted and not partition.removing_replicas
            if has_room and self._node_id not in partition.replicas:
                target = metadata_pb2.Replicas(ids=(*partition.replicas, self._node_id))
                additions.append(
                    controller_pb2.PartitionReassignment(topic=topic.name, partition=number, target=target)
                )
        return additions
