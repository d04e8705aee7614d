"""SaslHandshake (API 17), versions 0 and 1: select the SASL mechanism.

A mechanism that is not enabled gets UNSUPPORTED_SASL_MECHANISM and the enabled ones. On a listener without SASL, or
during an exchange, the error is ILLEGAL_SASL_STATE. The client continues with raw tokens after version 0, and with
SaslAuthenticate after version 1. Re-authentication (KIP-368) starts the same way, and must use the same mechanism.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext

_NONCE_BITS = 160


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    login = context.caller.login
    if login is None:
        return {"error_code": ErrorCode.ILLEGAL_SASL_STATE, "mechanisms": ()}
    error = login.begin(message.mechanism, f"{context.runtime.rng.getrandbits(_NONCE_BITS):x}")
    login.takes_tokens = version == 0 and error is ErrorCode.NONE
    return {"error_code": error, "mechanisms": login.mechanisms}
