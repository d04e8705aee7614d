"""SaslHandshake (API 17), versions 0 and 1: select the SASL mechanism.

UNSUPPORTED_SASL_MECHANISM, with those there are, for another; ILLEGAL_SASL_STATE on a listener without SASL, and in the
middle of a conversation. After version 0 the client sends bare tokens, after version 1 SaslAuthenticate. A client that
is known already renews its login so (KIP-368), by the same mechanism.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext

_NONCE_BITS = 160


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Begin a conversation."""
    login = context.caller.login
    if login is None:
        return {"error_code": ErrorCode.ILLEGAL_SASL_STATE, "mechanisms": ()}
    error = login.begin(message.mechanism, f"{context.runtime.rng.getrandbits(_NONCE_BITS):x}")
    login.takes_tokens = version == 0 and error is ErrorCode.NONE
    return {"error_code": error, "mechanisms": login.mechanisms}
