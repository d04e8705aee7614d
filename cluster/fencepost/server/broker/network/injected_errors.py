"""Serves a request for which a fault has an error: for the whole request, or for some of its topics or partitions."""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import ApiKey, body_of, decode_fetch_request, read_request_header
from fencepost.protocol.wire.partial_errors import Part, PartErrors, named_parts, without_parts
from fencepost.protocol.wire.possible_errors import retriable_errors_for
from fencepost.server.broker.apis import produce, share_fetch
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.registry import served_apis
from fencepost.server.broker.requests.error_responses import error_response
from fencepost.server.broker.requests.request import Request, ResponseSlot


def topics_of_parts(context: BrokerContext, frame: memoryview) -> dict[Part, str]:
    """Return the parts of a request, each with the name of its topic. Raises MalformedMessage."""
    header = read_request_header(frame)
    api = served_apis(context.as_release, context.has_version).get(header.api_key)
    if api is None or not api.oldest <= header.version <= api.newest:
        return {}
    body = body_of(frame, header, header.version >= api.flexible_from)
    if header.api_key == ApiKey.FETCH:
        parts = context.fetch_sessions.partitions_of(decode_fetch_request(header.version, body))
    else:
        parts = named_parts(header.api_key, header.version, body, context.image().topics)
    return {part: context.traced_topics.name(part[0]) for part in parts}


def retriable_errors(context: BrokerContext, frame: memoryview) -> list[str]:
    """Return the retriable errors that a request can get from this broker's release. Raises MalformedMessage."""
    api = served_apis(context.as_release, context.has_version).get(read_request_header(frame).api_key)
    return retriable_errors_for(frame, None if api is None else api.oldest)


def fail_request(context: BrokerContext, request: Request, slot: ResponseSlot, error: ErrorCode) -> None:
    """Respond with an error instead of serving the request. Raises MalformedMessage."""
    if slot.trace is not None:
        slot.trace.is_injected = True
        if request.api_key == ApiKey.PRODUCE:
            produce.trace_rejected(context, request, slot.trace, error)
    if request.api_key == ApiKey.SHARE_FETCH:
        share_fetch.end_sessions_on_disconnect(context, request.connection, slot)
    body = error_response(context, request, error)
    if body is None:
        slot.skip_response()
    else:
        slot.respond(body)


def fail_parts(context: BrokerContext, request: Request, slot: ResponseSlot, failed: PartErrors) -> Request:
    """Return the request for the handler, and let the slot add the errors to its response. Raises MalformedMessage."""
    if slot.trace is not None:
        slot.trace.injected_errors = tuple(failed.values())
    if request.api_key == ApiKey.FETCH:  # its session must keep the failed partitions
        return replace(request, injected_errors=failed)
    if request.api_key == ApiKey.PRODUCE and slot.trace is not None:
        produce.trace_rejected(context, request, slot.trace, failed)
    slot.add_errors(request.version, failed)
    rest = without_parts(request.api_key, request.version, request.body, failed)
    return replace(request, body=memoryview(bytearray(rest)))  # writable, because an append assigns offsets in place
