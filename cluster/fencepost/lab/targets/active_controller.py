"""Sends a gRPC request to the active controller, for the local and simulated backends."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.lab.client.attempts import Attempts
from fencepost.lab.errors import LabError

_CALL_S = 2.0
_BACKOFF_S = 0.02

_RETRIABLE = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NETWORK_EXCEPTION)
"""The errors that a controller may return during a failover."""


class ClusterStateError(LabError):
    """A request failed because of the cluster's current state, which may change."""


async def call_active_controller(
    candidates: Callable[[], Awaitable[Sequence[Any]]],
    method: str,
    request: Any,
    *,
    rpc_error: type[BaseException],
    timeout_s: float = math.inf,
    attempts: Attempts | None = None,
) -> Any:
    """Try the controller stubs that `candidates` returns, in rounds, and return the first successful response.

    Failures are recorded in `attempts`.
    Raises ClusterStateError after the timeout, and LabError if the active controller rejects the whole request.
    """
    loop = asyncio.get_running_loop()
    deadline_s = loop.time() + timeout_s
    while loop.time() < deadline_s:
        for stub in await candidates():
            try:
                response = await getattr(stub, method)(request, timeout=_CALL_S)
            except rpc_error:
                error = ErrorCode.REQUEST_TIMED_OUT
            else:
                error = ErrorCode(response.status.error_code)
            if error is ErrorCode.NONE:
                return response
            if attempts is not None:
                attempts.on_failure(error)
            if error not in _RETRIABLE:
                cause = f"The controller rejected the request: {error.name} {response.status.error_message}".rstrip()
                raise LabError(f"{cause}.", "See its log; `fencepost ps [--name NAME]` shows the active controller.")
        await asyncio.sleep(_BACKOFF_S)
    cause = f"No controller was active within {timeout_s:g} s."
    raise ClusterStateError(
        cause, "Heal the faults that break the controller quorum: `fencepost faults [--name NAME]`."
    )
