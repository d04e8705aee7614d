"""A broker that runs without a supervisor, and creates topics unless they exist."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.local.node_with_users import NodeWithUsers
from fencepost.lab.targets.topic_calls import create_topics_request
from fencepost.server.broker.forwarding.timeouts import FORWARDING_TIMEOUT_MS
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.runtime import Runtime

_log = logging.getLogger(__name__)

_POLL_S = 0.1
_TOO_FEW_BROKERS = "topic %s is not created until %d brokers run. If no more will start, give it fewer replicas"


class NodeWithTopics(NodeWithUsers):
    """Creates each topic as soon as there are enough brokers for its replicas."""

    def __init__(self, config: NodeConfig, runtime: Runtime, *, topics: Sequence[TopicSpec], **options: Any) -> None:
        super().__init__(config, runtime, **options)
        self._pending_topics = {topic.name: topic for topic in topics}

    @property
    def has_joined(self) -> bool:
        """Also waits for the topics, but not for further brokers, which may start only once this one is healthy."""
        return super().has_joined and not self._placeable_topics()

    async def run(self) -> None:
        """Serve until a stop is requested, and stop gracefully."""
        async with asyncio.TaskGroup() as tasks:
            creating_topics = tasks.create_task(self._create_topics())
            await super().run()
            creating_topics.cancel()

    def _placeable_topics(self) -> list[TopicSpec]:
        broker_count = len(self.image.live_brokers())
        return [topic for topic in self._pending_topics.values() if topic.replication_factor <= broker_count]

    async def _create_topics(self) -> None:
        reported: set[str] = set()
        while self._pending_topics:
            await asyncio.sleep(_POLL_S)
            if not self.is_unfenced:  # its metadata may be stale
                continue
            for name in self._pending_topics.keys() & self.image.topics.keys():
                del self._pending_topics[name]
            placeable = self._placeable_topics()
            for topic in list(self._pending_topics.values()):
                if topic in placeable:
                    await self._create_topic(topic)
                elif topic.name not in reported:
                    reported.add(topic.name)
                    _log.warning(_TOO_FEW_BROKERS, topic.name, topic.replication_factor)

    async def _create_topic(self, topic: TopicSpec) -> None:
        """The topic stays pending until this broker has it, unless the controller rejects it."""
        assert self.broker_role is not None
        request = create_topics_request([topic], {})
        try:
            response = await self.broker_role.client.call("CreateTopics", request, timeout_ms=FORWARDING_TIMEOUT_MS)
        except KafkaError as error:
            _log.warning("topic %s is not created yet: %s", topic.name, error)
            return
        result = response.status if response.status.error_code else response.topics[0]
        if result.error_code not in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
            _log.error("topic %s could not be created: %s", topic.name, result.error_message)
            del self._pending_topics[topic.name]
