"""Routes a request frame to its API handler, and rejects unsupported APIs and versions as Kafka does.

An ApiVersions request with an unsupported version gets a version 0 response with UNSUPPORTED_VERSION and the supported
ApiVersions versions, so that the client can retry (KIP-511). Any other unsupported API or version, or a malformed
request, is logged and closes the connection. See also `removed_requests`.
"""

from __future__ import annotations

from collections.abc import Callable

from fencepost.base.errors import ErrorCode
from fencepost.base.plain_text import shown
from fencepost.protocol.wire import API_VERSIONS_KEY, MalformedMessage, body_of, read_request_header
from fencepost.server.broker.apis.api_versions import unsupported_version_response
from fencepost.server.broker.apis.sasl_authenticate import serve_token
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.network.injected_errors import fail_parts, fail_request
from fencepost.server.broker.network.injected_faults import FaultyResponseSlot
from fencepost.server.broker.network.removed_requests import report_if_removed
from fencepost.server.broker.registry import API_BY_KEY, CONTROLLER_APIS, served_apis
from fencepost.server.broker.requests.request import ClientChannel, Request, ResponseSlot
from fencepost.server.broker.security.authenticator import AUTHENTICATE as SASL_AUTHENTICATE
from fencepost.server.broker.security.authorization import serve_authorized
from fencepost.server.request_faults import RequestVerdict


def api_name(frame: memoryview) -> tuple[str | None, str]:
    """Return a request's client ID and API name. An unknown API is named by its key."""
    header = read_request_header(frame)
    api = API_BY_KEY.get(header.api_key)
    return header.client_id, str(header.api_key) if api is None else api.name


def serve_frame(
    context: BrokerContext,
    connection: ClientChannel,
    frame: memoryview,
    enqueue: Callable[[ResponseSlot], None],
    verdict: RequestVerdict | None = None,
) -> None:
    """Serve one request. Its slot is queued before the handler runs. Raises MalformedMessage to close the connection.

    `verdict` is the effect of the injected faults that match the request.
    """
    login = context.caller.login
    if login is not None and login.takes_tokens:
        slot = ResponseSlot(connection, SASL_AUTHENTICATE, False, 0)
        enqueue(slot)
        serve_token(context, bytes(frame), slot)
        return
    header = read_request_header(frame)
    if connection.trace.client != (client := header.client_id or ""):  # a connection's events share one string
        connection.trace.client = client
    if login is not None and (reason := login.rejection_reason(header.api_key, context.clock.monotonic_ms())):
        raise MalformedMessage(f"{shown(header.client_id)} requested API {header.api_key}, and {reason}")
    apis = API_BY_KEY if not context.as_release else served_apis(context.as_release, context.has_version)
    api = (CONTROLLER_APIS if context.is_controller else apis).get(header.api_key)
    if api is None:
        raise MalformedMessage(f"{shown(header.client_id)} requested API {header.api_key}, which is not supported")
    if context.allowed_apis is not None and header.api_key not in context.allowed_apis:
        raise MalformedMessage(f"{shown(header.client_id)} sent {api.name} before this broker has joined its cluster")
    if not api.oldest <= header.version <= api.newest:
        if header.api_key == API_VERSIONS_KEY:
            slot = ResponseSlot(connection, header.api_key, False, header.correlation_id)
            enqueue(slot)
            slot.respond([unsupported_version_response(api.oldest, api.newest)])
            return
        report_if_removed(context, connection.trace, header)
        served = f"{api.oldest} to {api.newest} are supported"
        raise MalformedMessage(f"{shown(header.client_id)} sent {api.name} version {header.version}; {served}")
    flexible = header.version >= api.flexible_from
    slot = ResponseSlot(connection, header.api_key, flexible, header.correlation_id)
    if verdict is not None and context.request_faults is not None:
        slot = FaultyResponseSlot(
            connection, header.api_key, flexible, header.correlation_id, verdict=verdict, faults=context.request_faults
        )
    body = body_of(frame, header, flexible)
    slot.trace = connection.trace.begin(header.api_key, header.version, body)
    enqueue(slot)
    origin = connection.client_host, connection.trace.number
    request = Request(header.api_key, header.version, header.client_id, body, *origin)
    try:
        if verdict is not None and verdict.part_errors:
            request = fail_parts(context, request, slot, verdict.part_errors)
        if verdict is not None and verdict.error:
            fail_request(context, request, slot, ErrorCode[verdict.error])
        elif context.access is None:
            api.serve(context, request, slot)
        else:
            serve_authorized(api.serve, context, request, slot)
    except MalformedMessage as error:
        client_name = shown(header.client_id)
        raise MalformedMessage(f"{api.name} version {header.version} of {client_name}: {error}") from error
