"""A consumer's tasks, and its connection to the group coordinator."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Coroutine, Sequence
from contextlib import asynccontextmanager
from itertools import count
from typing import Any, TypeVar

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.groups import JoinDecided, JoinReason, LeaveDecided
from fencepost.base.units import NEVER
from fencepost.client.connection import Expiry
from fencepost.client.consumer.config import FetchConfig
from fencepost.client.errors import COORDINATOR_MOVED, BrokerError, ClientError, Disconnect, Timeout
from fencepost.client.metadata import BrokerEndpoint
from fencepost.client.network import CoordinatorType, Request
from fencepost.client.security import Security
from fencepost.client.sparse_network import new_network
from fencepost.client.timing import now_ms
from fencepost.protocol.wire import ApiKey, Message

T = TypeVar("T")
CLOSE_TIMEOUT_MS = 30_000


class Background:
    """Runs what continues between calls of `poll`. A task's exception is raised by the next `poll`."""

    def __init__(self, config: FetchConfig, bootstrap: Sequence[tuple[str, int]], security: Security) -> None:
        self.network = new_network(config, bootstrap, security)
        self.rules = config.rules
        self.metadata = self.network.metadata
        self.metadata.allow_auto_create_topics = config.allow_auto_create_topics
        self.changed = self.network.changed
        """Fires whenever `poll` may have something to do."""
        self.poll_deadline_ms = NEVER
        """When the application will have exceeded `max.poll.interval.ms`."""
        self.heartbeat_due_ms = NEVER
        """When the interval after a classic member's last successful heartbeat runs out."""
        self._config = config
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._error: BaseException | None = None

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start a task that ends with the consumer."""
        task = asyncio.create_task(coroutine)
        self._tasks[task] = None
        task.add_done_callback(self._on_done)
        return task

    def report(self, error: BaseException) -> None:
        """Keep an error for the application, unless an earlier one is still waiting."""
        self._error = self._error or error
        self.changed.notify()

    def raise_error(self) -> None:
        """Raise the waiting error, if there is one."""
        error, self._error = self._error, None
        if error is not None:
            raise error

    def begin_poll(self) -> None:
        """Stop the clock of `max.poll.interval.ms` during a `poll`."""
        self.poll_deadline_ms = NEVER

    def end_poll(self) -> None:
        """Start the clock of `max.poll.interval.ms` again."""
        self.poll_deadline_ms = now_ms() + self._config.max_poll_interval_ms

    def next_poll_check_ms(self) -> int:
        """Return the earliest time at which the application can be late, even if it is polling now."""
        return min(self.poll_deadline_ms, now_ms() + self._config.max_poll_interval_ms)

    def trace_join(self, reason: JoinReason) -> None:
        """Trace why the member must join its group."""
        due_us = 1000 * max(0, now_ms() - self.heartbeat_due_ms)
        self.network.emit(JoinDecided(self._config.group_id or "", reason, self._since_poll_us(), due_us))

    def trace_poll_timeout(self) -> None:
        """Trace that the member leaves its group, which it joins again with the next `poll`."""
        self.network.emit(LeaveDecided(self._config.group_id or "", "poll-timeout", "", self._since_poll_us()))
        self.trace_join("poll-timeout")

    def _since_poll_us(self) -> int:
        is_polling = self.poll_deadline_ms == NEVER
        polled_ms = self.poll_deadline_ms - self._config.max_poll_interval_ms
        return 0 if is_polling else 1000 * (now_ms() - polled_ms)

    @asynccontextmanager
    async def time_limit(self, call: str, timeout_ms: int | None = None) -> AsyncIterator[None]:
        """Raise Timeout if a call takes too long. The default is `default.api.timeout.ms`."""
        timeout_ms = self._config.default_api_timeout_ms if timeout_ms is None else timeout_ms
        try:
            async with asyncio.timeout(timeout_ms / 1000):
                yield
        except TimeoutError:
            raise Timeout(f"{call} did not complete in {timeout_ms} ms") from None

    async def back_off(self, attempts: int = 0) -> None:
        """Sleep before a retry."""
        await asyncio.sleep(self._config.retry_backoff(attempts, self.network.rng) / 1000)

    async def refresh_metadata(self) -> None:
        """Request metadata, and wait until it arrives or fails permanently."""
        metadata, version = self.metadata, self.metadata.version
        metadata.request_update()
        await self.changed.wait_for(lambda: metadata.version > version or metadata.fatal_error)

    def close(self) -> None:
        """Cancel the tasks, and close the connections."""
        for task in self._tasks:
            task.cancel()
        self.network.close()

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        del self._tasks[task]
        if not task.cancelled() and (error := task.exception()) is not None:
            self.report(error)
        self.changed.notify()


class Coordinator:
    """Finds a group's coordinator, and finds it again when it has moved or its connection has failed."""

    def __init__(self, background: Background, group_id: str) -> None:
        self._background = background
        self._network = background.network
        self._group_id = group_id
        self._node: BrokerEndpoint | None = None
        self._lookup: asyncio.Task[None] | None = None
        self._error: ClientError | None = None

    def is_known(self) -> bool:
        """Return whether there is a coordinator to send to. If not, look for it; `Background.changed` fires then."""
        if self._node is not None and self._network.is_unavailable(self._node):
            self._node = None
        if self._node is None and (self._lookup is None or self._lookup.done()):
            self._lookup = self._background.spawn(self._find())
        return self._node is not None

    def raise_error(self) -> None:
        """Raise the error with which the last lookup failed, such as a missing permission."""
        error, self._error = self._error, None
        if error is not None:
            raise error

    async def wait(self, deadline_ms: int = NEVER) -> bool:
        """Wait until the coordinator is known. Return False if it is not by the deadline."""
        if not self.is_known():
            await self._background.changed.wait_for(lambda: self.is_known() or self._error, deadline_ms)
        self.raise_error()
        return self._node is not None

    async def request(self, api: ApiKey, request: Request, **options: Any) -> Message:
        """Send a request once. Raises ClientError."""
        if not self.is_known() or (node := self._node) is None:
            raise BrokerError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        try:
            response = await self._network.request(node, api, request, **options)
        except Disconnect:
            if self._node is node:
                self._node = None
            raise
        if getattr(response, "error_code", None) in COORDINATOR_MOVED:
            self.mark_unknown()
        return response

    def mark_unknown(self) -> None:
        """Drop the coordinator, and fail the requests that wait for it."""
        node, self._node = self._node, None
        if node is not None:
            self._network.disconnect(node)

    def on_timeout(self, expiry: Expiry) -> None:
        """Drop a coordinator that has not responded in time."""
        if self._node is not None:
            self._network.report_timeout(self._node, expiry)
        self.mark_unknown()

    async def _find(self) -> None:
        for attempts in count():
            try:
                node = await self._network.find_coordinator(CoordinatorType.GROUP, self._group_id, own_connection=True)
            except ClientError as error:
                if not error.is_retriable:
                    self._error = error
                    self._background.changed.notify()
            else:
                if not self._network.is_unavailable(node):
                    self._node, self._error = node, None
                    return
            await self._background.back_off(attempts)
