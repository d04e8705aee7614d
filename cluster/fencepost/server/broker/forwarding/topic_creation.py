"""Automatic topic creation (Kafka: `AutoTopicCreationManager`)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Sequence
from typing import Any, Protocol

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.config.presets import REPLICATION_FACTORS
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Tracer
from fencepost.base.trace.events import TopicCreationFailed
from fencepost.rpc import controller_pb2
from fencepost.server.broker.coordinator import InternalTopic
from fencepost.server.broker.forwarding.timeouts import FORWARDING_TIMEOUT_MS, HOLD_MS, hold_until
from fencepost.server.metadata import MetadataImage

log = logging.getLogger(__name__)

_NAMES_LOGGED = 10
"""How many topic names one log line lists."""


class ControllerPort(Protocol):
    """Sends RPCs to the active controller."""

    async def call(self, method: str, request: Any, *, timeout_ms: int) -> Any:
        """Return the active controller's response. Raises KafkaError, with REQUEST_TIMED_OUT on timeout."""


class TopicHost(Protocol):
    """The part of `BrokerContext` that topic creation uses."""

    configs: Configs
    topics_in_creation: dict[str, None]

    @property
    def tracer(self) -> Tracer: ...
    @property
    def image(self) -> Callable[[], MetadataImage]: ...
    @property
    def controller(self) -> ControllerPort: ...

    async def when_image(self, predicate: Callable[[MetadataImage], bool], timeout_ms: int) -> bool:
        """Wait until the applied metadata satisfies the predicate. Return false on timeout."""

    def spawn(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a background task."""


async def ensure_topic(context: TopicHost, topic: InternalTopic, *, must_wait: bool = False) -> None:
    """Request an internal topic if it is missing. With the safeguards or `must_wait`, wait until this broker has it.

    Concurrent callers share one request. A failure is only logged, so the topic may still be missing afterwards.
    """
    image = context.image()
    if topic.name in image.topics:
        return
    waits = must_wait or context.configs.flag(SAFEGUARDS)
    is_done = asyncio.Event()
    is_pending = topic.name in context.topics_in_creation

    async def create() -> None:
        may_appear = is_pending or await create_topics(context, [topic.creation(context.configs, image)])
        if may_appear and waits:
            await context.when_image(lambda image: topic.name in image.topics, HOLD_MS)
        is_done.set()

    context.topics_in_creation[topic.name] = None  # set now: another request may arrive before the task starts
    context.spawn(create())
    if waits:
        await hold_until(is_done)


async def create_topics(context: TopicHost, topics: Sequence[controller_pb2.NewTopic]) -> set[str]:
    """Create topics through the controller. Return the names of those that exist afterwards.

    While the request is in flight, the names are in `topics_in_creation`, so that other callers do not repeat it.
    """
    names = [topic.name for topic in topics]
    context.topics_in_creation.update(dict.fromkeys(names))
    try:
        request = controller_pb2.CreateTopicsRequest(topics=topics)
        response = await context.controller.call("CreateTopics", request, timeout_ms=FORWARDING_TIMEOUT_MS)
    except KafkaError as error:
        log.warning("topic %s could not be created: %s", ", ".join(names[:_NAMES_LOGGED]), error)
        return set()
    finally:
        for name in names:
            context.topics_in_creation.pop(name, None)
    created = set()
    for result in response.topics:
        if result.error_code in (ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS):
            created.add(result.name)
        else:
            failure = KafkaError(ErrorCode(result.error_code), result.error_message)
            log.warning("topic %s could not be created: %s", result.name, failure)
            if context.tracer.enabled:
                context.tracer.emit(_failure_event(context, topics[names.index(result.name)], failure))
    return created


def _failure_event(context: TopicHost, topic: controller_pb2.NewTopic, failure: KafkaError) -> TopicCreationFailed:
    brokers = len(context.image().brokers)
    lacks_brokers = failure.code is ErrorCode.INVALID_REPLICATION_FACTOR and topic.replication_factor > brokers
    if not lacks_brokers:
        return TopicCreationFailed(topic.name, failure.message)
    config = REPLICATION_FACTORS.get(topic.name, "default.replication.factor")
    return TopicCreationFailed(topic.name, failure.message, f"{config}={topic.replication_factor}", brokers)
