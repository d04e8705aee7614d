"""SaslAuthenticate (API 36), versions 0 to 2: exchange one pair of SASL tokens (KIP-152).

A client that fails to authenticate gets SASL_AUTHENTICATION_FAILED after `connection.failed.authentication.delay.ms`,
and is disconnected. Version 1 returns the session lifetime (KIP-368). On a listener without SASL, the error is
ILLEGAL_SASL_STATE. After SaslHandshake version 0, tokens have no Kafka header, and a failure only closes the
connection.
"""

from __future__ import annotations

import asyncio
from datetime import timedelta

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, decode_request, encode_response
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.request import Request, ResponseSlot
from fencepost.server.broker.security.sasl import AuthenticationError


def serve(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Process a SASL token. A failure response is delayed."""
    message = decode_request(request.api_key, request.version, request.body)
    login = context.caller.login
    if login is None:
        text = "SaslAuthenticate request received on a listener without SASL"
        slot.respond([_encode(request, {"error_code": ErrorCode.ILLEGAL_SASL_STATE, "error_message": text})])
        return
    try:
        challenge, lifetime_ms = login.evaluate(message.auth_bytes, context.clock.monotonic_ms())
    except AuthenticationError as error:
        context.spawn(_fail_authentication(context, request, slot, str(error)))
        return
    slot.respond([_encode(request, {"auth_bytes": challenge, "session_lifetime": timedelta(milliseconds=lifetime_ms)})])


def serve_token(context: BrokerContext, token: bytes, slot: ResponseSlot) -> None:
    """Process a raw SASL token, which has no header in either direction."""
    login = context.caller.login
    assert login is not None, "raw tokens are sent only on SASL listeners"
    try:
        challenge, _ = login.evaluate(token, context.clock.monotonic_ms())
    except AuthenticationError as error:
        context.spawn(_fail_authentication(context, None, slot, str(error)))
        return
    slot.respond_raw(challenge)


async def _fail_authentication(
    context: BrokerContext, request: Request | None, slot: ResponseSlot, reason: str
) -> None:
    """Respond and disconnect after a delay, to slow down password guessing."""
    slot.login_failed(reason)
    await asyncio.sleep(context.configs.integer("connection.failed.authentication.delay.ms") / 1000)
    if request is not None:
        failure = {"error_code": ErrorCode.SASL_AUTHENTICATION_FAILED, "error_message": reason}
        slot.respond([_encode(request, failure)])
    slot.close_on_error(reason)


def _encode(request: Request, fields: Fields) -> bytes:
    return encode_response(request.api_key, request.version, {"error_message": None, "auth_bytes": b"", **fields})
