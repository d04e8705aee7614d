"""CreatePartitions (API 37), versions 0 to 3: increase a topic's partition count.

`count` is the new total. Existing records do not move, so keys may map to other partitions afterwards. The request is
forwarded to the controller, and each topic gets its own error. With the safeguards, the response waits until this
broker has applied the new metadata.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import call_controller, milliseconds, wait_until_applied
from fencepost.server.metadata import MetadataImage


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    timeout_ms = milliseconds(message.timeout)
    invalid = {
        topic.name: text for topic in message.topics if (text := _empty_assignments_error(context.image(), topic))
    }
    requested = [
        controller_pb2.NewPartitions(
            name=topic.name,
            count=topic.count,
            assignments=[
                controller_pb2.ManualAssignment(replicas=manual.broker_ids) for manual in topic.assignments or ()
            ],
        )
        for topic in message.topics
        if topic.name not in invalid
    ]
    request = controller_pb2.CreatePartitionsRequest(topics=requested, validate_only=message.validate_only)
    try:
        response = await call_controller(context, "CreatePartitions", request, timeout_ms)
    except KafkaError as error:
        failed = {"error_code": error.code, "error_message": error.message}
        return {"results": [{"name": topic.name, **failed} for topic in message.topics]}
    grown = {result.name: result.partitions for result in response.topics if result.error_code == ErrorCode.NONE}

    def is_applied(image: MetadataImage) -> bool:
        topics = image.topics
        return all(name not in topics or len(topics[name].partitions) >= count for name, count in grown.items())

    if not message.validate_only:
        await wait_until_applied(context, is_applied, timeout_ms)
    rejected = [
        {"name": name, "error_code": ErrorCode.INVALID_REPLICA_ASSIGNMENT, "error_message": text}
        for name, text in invalid.items()
    ]
    return {
        "results": [
            *rejected,
            *(
                {
                    "name": result.name,
                    "error_code": ErrorCode(result.error_code),
                    "error_message": result.error_message or None,
                }
                for result in response.topics
            ),
        ]
    }


def _empty_assignments_error(image: MetadataImage, topic: Message) -> str:
    """Return an error message if the assignments are an empty list, which unlike null is invalid; else empty."""
    existing = image.topics.get(topic.name)
    if topic.assignments != () or existing is None or topic.count <= len(existing.partitions):
        return ""
    additional = topic.count - len(existing.partitions)
    return f"Attempted to add {additional} additional partition(s), but only 0 assignment(s) were specified."
