"""Builds an error response for any request (Kafka: `getErrorResponse`).

`error_fields` has what follows from the request. Metadata, Fetch, ShareFetch and DescribeLogDirs also need broker
state: the broker list, the session's partitions, or the log directory.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ports import Buffer
from fencepost.protocol.wire import (
    ApiKey,
    FetchResult,
    Fields,
    Message,
    decode_fetch_request,
    decode_request,
    encode_fetch_response,
    encode_response,
)
from fencepost.protocol.wire.error_fields import (
    SESSION_ERRORS,
    TOPIC_ERRORS,
    error_fields,
    metadata_topic_error,
    produce_error,
)
from fencepost.protocol.wire.messages import version_range
from fencepost.server.broker.apis import api_versions, metadata
from fencepost.server.broker.apis.fetch import TOPIC_IDS_FROM
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.fetching.sessions import NO_SESSION
from fencepost.server.broker.requests.request import Request


def error_response(context: BrokerContext, request: Request, error: ErrorCode) -> Sequence[Buffer] | None:
    """Return the body of an error response; None for Produce with acks=0. Raises MalformedMessage."""
    api_key, version, body = request.api_key, request.version, request.body
    if api_key == ApiKey.PRODUCE:
        return produce_error(version, body, error)
    if api_key == ApiKey.FETCH:
        return _fetch_error(context, version, body, error)
    if api_key == ApiKey.API_VERSIONS and error is ErrorCode.UNSUPPORTED_VERSION:
        return [api_versions.unsupported_version_response(*version_range(api_key))]
    message = decode_request(api_key, version, body)
    response = error_fields(api_key, version, message, error)
    if api_key == ApiKey.METADATA:
        response |= _metadata_error(context, version, message, error)
    elif api_key == ApiKey.DESCRIBE_LOG_DIRS and (version < 3 or error is ErrorCode.KAFKA_STORAGE_ERROR):
        directories = context.replicas.directories
        results = [{"error_code": error, "log_dir": directories.path_of(directory)} for directory in directories]
        response |= {"error_code": NO_ERROR, "results": results}
    elif api_key == ApiKey.SHARE_FETCH and error in TOPIC_ERRORS:
        response |= _share_fetch_error(context, request.connection, message, error)
    return [encode_response(api_key, version, response)]


def _fetch_error(context: BrokerContext, version: int, body: memoryview, error: ErrorCode) -> Sequence[Buffer]:
    """Set the error on every partition of the fetch. The session's epoch advances, as it does in the client."""
    message = decode_fetch_request(version, body)
    session = context.fetch_sessions.find(message, version >= TOPIC_IDS_FROM, context.clock.monotonic_ms())
    if isinstance(session, ErrorCode) or error in SESSION_ERRORS:
        return encode_fetch_response(version, session if isinstance(session, ErrorCode) else error, NO_SESSION, [])
    requested = message.topics if session is None else session.split(None)[0]
    topics = [(key, [FetchResult(part.partition, error) for part in parts]) for key, parts in requested]
    if session is None:
        return encode_fetch_response(version, NO_ERROR, NO_SESSION, topics)
    return encode_fetch_response(version, NO_ERROR, session.session_id, session.filter_changed(topics))


def _metadata_error(context: BrokerContext, version: int, message: Message, error: ErrorCode) -> Fields:
    """Set the error on every requested topic, which may mean all topics, and list the brokers."""
    image = context.image()
    is_for_all = message.topics is None or (version == 0 and not message.topics)
    requested = image.topics.values() if is_for_all else message.topics
    response, _ = metadata.handle(context, version, replace(message, topics=()))
    topics = [metadata_topic_error(version, topic, error) for topic in requested]
    for topic in topics:
        named = image.topic_by_id(topic["topic_id"]) if topic.get("topic_id") else None
        topic["name"] = named.name if named is not None else topic["name"] or (None if version >= 12 else "")
    return {**response, "error_code": NO_ERROR if error in TOPIC_ERRORS else error, "topics": topics}


def _share_fetch_error(context: BrokerContext, connection: int, message: Message, error: ErrorCode) -> Fields:
    """Set the error on every partition of the share session. Its epoch advances, as it does in the client."""
    session = context.share_sessions.find(message.group_id, message.member_id, message.share_session_epoch, connection)
    if isinstance(session, ErrorCode):
        return {"error_code": session, "responses": ()}
    named = [(topic.topic_id, part) for topic in message.topics for part in topic.partitions]
    forgotten = [(topic.topic_id, number) for topic in message.forgotten_topics_data for number in topic.partitions]
    session.update([(topic_id, part.partition_index) for topic_id, part in named], forgotten)
    has_acknowledgements = {
        (topic_id, part.partition_index): bool(part.acknowledgement_batches) for topic_id, part in named
    }
    topics: dict[Any, list[Fields]] = {}
    for topic_id, number in dict.fromkeys((*has_acknowledgements, *session.partitions)):
        # The acknowledgements fail too, so the records stay acquired by the member.
        acknowledged = error if has_acknowledgements.get((topic_id, number)) else NO_ERROR
        part = {"partition_index": number, "error_code": error, "acknowledge_error_code": int(acknowledged)}
        topics.setdefault(topic_id, []).append({**part, "current_leader": {}, "records": b""})
    return {"responses": [{"topic_id": topic_id, "partitions": parts} for topic_id, parts in topics.items()]}
