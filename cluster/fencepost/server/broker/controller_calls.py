"""Forwards client requests to the active controller, and waits for the result to reach this broker's metadata.

Kafka forwards them in envelopes (KIP-590). Here, the controller has its own RPCs.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker.context import BrokerContext
from fencepost.server.metadata import MetadataImage

DEFAULT_TIMEOUT_MS = 60_000
"""For requests that name no timeout (Kafka's `request.timeout.ms` of the controller's clients, doubled)."""

_CALL_TIMEOUT_MS_MIN = 1_000
"""The controller carries out what it begins in time, and the client wants to hear of it."""

_APPLIED_TIMEOUT_MS = 5_000


def milliseconds(duration: timedelta) -> int:
    """Return a request's timeout in milliseconds; at least 0."""
    return max(round(duration.total_seconds() * 1000), 0)


async def ask_controller(context: BrokerContext, method: str, request: Any, timeout_ms: int) -> Any:
    """Return the controller's reply. Raises KafkaError when there is none in time, or it refuses the whole request.

    A request without any time is not carried out: it would be late before the controller sees it.
    """
    if timeout_ms <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "Nothing was changed: the request's timeout is not positive.")
    call_timeout_ms = max(timeout_ms, _CALL_TIMEOUT_MS_MIN)
    reply = await context.controller.call(method, request, timeout_ms=call_timeout_ms)
    status = reply.status
    if status.error_code != ErrorCode.NONE:
        raise KafkaError(ErrorCode(status.error_code), status.error_message)
    return reply


async def until_applied(context: BrokerContext, predicate: Callable[[MetadataImage], bool], timeout_ms: int) -> None:
    """Wait until the outcome has reached this broker, so that the client's next question shows it.

    Kafka does not wait, and its clients ask again; here it costs some milliseconds and saves surprises. When time
    is up nothing is wrong: the outcome is committed, this broker is merely behind.
    """
    await context.when_image(predicate, min(timeout_ms, _APPLIED_TIMEOUT_MS))
