"""Make Apache Kafka's proxy respond to a request with an error.

Every request still gets one response from the broker, so that a connection keeps its order. A read is forwarded,
because its error response needs the broker's state. Any other must not take effect, so ApiVersions goes in its place.
If only some topics or partitions fail, the rest of the request is forwarded.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ports import Buffer
from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.protocol.wire import (
    INT32,
    ApiKey,
    FetchResult,
    Message,
    decode_fetch_request,
    encode_fetch_response,
    encode_request,
    encode_response,
)
from fencepost.protocol.wire.error_fields import (
    SESSION_ERRORS,
    TOPIC_ERRORS,
    error_fields,
    metadata_topic_error,
    produce_error,
)
from fencepost.protocol.wire.partial_errors import PartErrors, topic_key, with_errors, without_parts


def substitute(request: RequestFrame) -> bytes | None:
    """Return the frame that the broker gets, or None if the client expects no response. Raises MalformedMessage."""
    header = request.header
    if header.api_key in (ApiKey.FETCH, ApiKey.METADATA):
        return request.frame
    if not request.expects_response:
        return None
    harmless = encode_request(ApiKey.API_VERSIONS, 0, header.correlation_id, header.client_id or "", {})
    return INT32.pack(len(harmless)) + harmless


def error_frame(request: RequestFrame, response: bytes, error: ErrorCode) -> bytes:
    """Return the frame that replaces the broker's response to the substitute. Raises MalformedMessage."""
    api_key, version = request.header.api_key, request.header.version
    if api_key == ApiKey.PRODUCE:
        return request.response_frame(produce_error(version, request.body, error) or ())
    if api_key == ApiKey.FETCH:
        return request.response_frame(_fetch_error(request, request.decode_response(response), error))
    if api_key == ApiKey.METADATA:
        real = request.decode_response(response)
        topics = [metadata_topic_error(version, topic, error) for topic in real.topics]
        fields = asdict(real) | {"error_code": NO_ERROR if error in TOPIC_ERRORS else error, "topics": topics}
    else:
        fields = error_fields(api_key, version, request.message, error)
    return request.response_frame([encode_response(api_key, version, fields)])


def without_failed_parts(request: RequestFrame, failed: PartErrors) -> bytes:
    """Return the frame that the broker gets if some topics or partitions fail. Raises MalformedMessage."""
    return request.with_body(without_parts(request.header.api_key, request.header.version, request.body, failed))


def with_failed_parts(request: RequestFrame, response: bytes, failed: PartErrors) -> bytes:
    """Return the broker's response to the rest of a request, with the errors added. Raises MalformedMessage."""
    api_key, version = request.header.api_key, request.header.version
    return request.response_frame([with_errors(api_key, version, request.response_body(response), failed)])


def _fetch_error(request: RequestFrame, real: Message, error: ErrorCode) -> Sequence[Buffer]:
    """Fail the partitions that the request or the response names. The broker's fetch session stays valid."""
    version = request.header.version
    if session_error := error if error in SESSION_ERRORS else ErrorCode(getattr(real, "error_code", 0)):
        return encode_fetch_response(version, session_error, 0, [])
    requested = decode_fetch_request(version, request.body).topics
    partitions = {key: {part.partition for part in parts} for key, parts in requested}
    for topic in real.responses:
        partitions.setdefault(topic_key(topic), set()).update(part.partition_index for part in topic.partitions)
    topics = [(key, [FetchResult(number, error) for number in sorted(numbers)]) for key, numbers in partitions.items()]
    return encode_fetch_response(version, NO_ERROR, getattr(real, "session_id", 0), topics)
