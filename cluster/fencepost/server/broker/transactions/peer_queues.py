"""Limits the requests to each broker to one at a time (Kafka: `InterBrokerSendThread`).

So a request that waits for a slow partition also delays unrelated requests to the same broker.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from typing import Any

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId, TopicPartition

Errors = Mapping[TopicPartition, ErrorCode]
Send = Callable[[], Awaitable[Errors]]

_RECONNECT_BACKOFF_S = 0.05
_DISCONNECTS = (ErrorCode.NETWORK_EXCEPTION, ErrorCode.REQUEST_TIMED_OUT)


class _Call(Struct, frozen=True):
    send: Send
    response: asyncio.Future[Errors]


class _Request(Struct, frozen=True):
    """Calls that are sent and completed together."""

    queued_s: float
    calls: list[_Call]


class PeerQueues:
    """A FIFO queue for each broker. With `is_batched`, all waiting calls are sent and completed as one request.

    With `expiry_ms`, calls are retried as Kafka retries transaction markers. Those that have waited for so long go to
    the end of the queue as one request. After a timeout or a disconnect, all calls do, including those that were sent.
    A `send` withdraws its call by returning no partitions.
    """

    def __init__(
        self, spawn: Callable[[Coroutine[Any, Any, None]], None], *, is_batched: bool, expiry_ms: int | None = None
    ) -> None:
        self._spawn = spawn
        self._is_batched = is_batched
        self._expiry_ms = expiry_ms
        self._queues: dict[NodeId, deque[_Request]] = {}

    async def call(self, broker: NodeId, send: Send) -> Errors:
        """Run `send` once the earlier requests to `broker` have completed, and return its result."""
        if broker not in self._queues:
            self._queues[broker] = deque()
            self._spawn(self._drain(broker))
        loop, queue = asyncio.get_running_loop(), self._queues[broker]
        call = _Call(send, loop.create_future())
        if not queue or not self._is_batched:
            queue.append(_Request(loop.time(), []))
        queue[-1].calls.append(call)
        return await call.response

    async def _drain(self, broker: NodeId) -> None:
        queue = self._queues[broker]
        while queue:
            request = queue.popleft()
            results = await asyncio.gather(*map(self._send, request.calls), return_exceptions=True)
            if self._expiry_ms is not None and _is_disconnect(results):
                await asyncio.sleep(_RECONNECT_BACKOFF_S)
                queue.appendleft(request)
                _requeue_together(queue, age_s=0)
                continue
            for call, result in zip(request.calls, results, strict=True):
                _complete(call, result)
            if self._expiry_ms is not None:
                _requeue_together(queue, age_s=self._expiry_ms / 1000)
        del self._queues[broker]

    async def _send(self, call: _Call) -> Errors:
        errors = await call.send()
        if self._expiry_ms is not None and not errors:
            _complete(call, errors)
        return errors


def _is_disconnect(results: Sequence[Errors | BaseException]) -> bool:
    """Whether a request got no response in time. An exception is a bug, which a retry would hide."""
    responses = [result for result in results if not isinstance(result, BaseException)]
    return len(responses) == len(results) and any(
        code in _DISCONNECTS for response in responses for code in response.values()
    )


def _requeue_together(queue: deque[_Request], age_s: float) -> None:
    """Replace the requests that have waited for `age_s` with one at the end of the queue."""
    now_s = asyncio.get_running_loop().time()
    calls: list[_Call] = []
    while queue and queue[0].queued_s + age_s <= now_s:
        calls += [call for call in queue.popleft().calls if not call.response.done()]
    if calls:
        queue.append(_Request(now_s, calls))


def _complete(call: _Call, result: Errors | BaseException) -> None:
    if call.response.done():
        return
    if isinstance(result, BaseException):
        call.response.set_exception(result)
    else:
        call.response.set_result(result)
