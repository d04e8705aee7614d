"""DeleteTopics (API 20), versions 0 to 6: delete topics by name, or from version 6 on by ID (KIP-516).

The request is forwarded to the controller. Each topic gets its own error: UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID,
or INVALID_REQUEST if it is a duplicate or has both a name and an ID. Brokers delete their replicas when they apply the
change. With the safeguards, the response waits until this broker has.

With `delete.topic.enable=false`, the error is TOPIC_DELETION_DISABLED, or INVALID_REQUEST before version 3.
"""

from __future__ import annotations

from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import topic_id_of
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import call_controller, milliseconds, wait_until_applied

BY_ID_FROM = 6
DISABLED_FROM = 3


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    timeout_ms = milliseconds(message.timeout)
    topics = (
        [_to_proto(topic) for topic in message.topics]
        if version >= BY_ID_FROM
        else [controller_pb2.DeleteTopic(name=name) for name in message.topic_names]
    )
    request = controller_pb2.DeleteTopicsRequest(topics=topics)
    try:
        if not context.configs.flag("delete.topic.enable"):
            code = ErrorCode.TOPIC_DELETION_DISABLED if version >= DISABLED_FROM else ErrorCode.INVALID_REQUEST
            raise KafkaError(code, "Topic deletion is disabled.")
        response = await call_controller(context, "DeleteTopics", request, timeout_ms)
    except KafkaError as error:
        failed = {"error_code": error.code, "error_message": error.message}
        return {"responses": [{**_names(topic), **failed} for topic in topics]}
    deleted = [topic_id_of(result.topic_id) for result in response.topics if result.error_code == ErrorCode.NONE]
    await wait_until_applied(context, lambda image: all(id_ not in image.topic_names for id_ in deleted), timeout_ms)
    return {
        "responses": [
            {
                **_names(result),
                "error_code": ErrorCode(result.error_code),
                "error_message": result.error_message or None,
            }
            for result in response.topics
        ]
    }


def _to_proto(topic: Message) -> controller_pb2.DeleteTopic:
    return controller_pb2.DeleteTopic(
        name=topic.name or "", topic_id=b"" if topic.topic_id is None else topic.topic_id.bytes
    )


def _names(topic: Any) -> dict[str, object]:
    """Return a topic's name and ID. The name is null if the request had an unknown ID, or neither."""
    return {"name": topic.name or None, "topic_id": topic_id_of(topic.topic_id) if topic.topic_id else None}
