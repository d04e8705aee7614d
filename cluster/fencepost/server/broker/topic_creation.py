"""Automatic topic creation (Kafka: `AutoTopicCreationManager`)."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.rpc import controller_pb2
from fencepost.server.broker.coordinator import InternalTopic
from fencepost.server.metadata import MetadataImage

log = logging.getLogger(__name__)

CREATION_TIMEOUT_MS = 5_000

_NAMES_LOGGED = 10
"""Names in a line of the log, when many topics fail together."""


class _Controller(Protocol):
    async def call(self, method: str, request: Any, *, timeout_ms: int) -> Any: ...


class TopicHost(Protocol):
    """What it takes to have a topic created (`BrokerContext` has it)."""

    configs: Configs
    topics_in_creation: dict[str, None]

    @property
    def image(self) -> Callable[[], MetadataImage]: ...
    @property
    def controller(self) -> _Controller: ...

    async def when_image(self, predicate: Callable[[MetadataImage], bool], timeout_ms: int) -> bool:
        """Return true once the predicate holds of the applied metadata, false when time is up."""


async def ensure_topic(context: TopicHost, topic: InternalTopic) -> None:
    """Have an internal topic created when there is none, by one of those who ask, and wait until this broker knows it.

    When it cannot be created a line in the log says why, and there is no topic afterwards.
    """
    image = context.image()
    if topic.name in image.topics:
        return
    if topic.name in context.topics_in_creation or await create_topic(context, topic.creation(context.configs, image)):
        await context.when_image(lambda image: topic.name in image.topics, CREATION_TIMEOUT_MS)


async def create_topic(context: TopicHost, topic: controller_pb2.NewTopic) -> bool:
    """Have the controller create a topic; return whether there is one then. A line in the log says why not."""
    return await create_topics(context, [topic]) == {topic.name}


async def create_topics(context: TopicHost, topics: Sequence[controller_pb2.NewTopic]) -> set[str]:
    """The same for several at once; return the names of those that there are.

    Until the controller has answered the names are among `topics_in_creation`: who finds them there need not ask.
    """
    names = [topic.name for topic in topics]
    context.topics_in_creation.update(dict.fromkeys(names))
    try:
        request = controller_pb2.CreateTopicsRequest(topics=topics)
        reply = await context.controller.call("CreateTopics", request, timeout_ms=CREATION_TIMEOUT_MS)
    except KafkaError as error:
        log.warning("topic %s could not be created: %s", ", ".join(names[:_NAMES_LOGGED]), error)
        return set()
    finally:
        for name in names:
            context.topics_in_creation.pop(name, None)
    created = set()
    for result in reply.topics:
        if result.error_code in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
            created.add(result.name)
        else:
            refusal = KafkaError(ErrorCode(result.error_code), result.error_message)
            log.warning("topic %s could not be created: %s", result.name, refusal)
    return created
