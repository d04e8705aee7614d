"""The watcher's side of one node's trace stream.

One request is in flight at a time. Its response shows that the node is reachable, measures the node's clock, and
confirms that all earlier events have arrived. A request that times out closes the connection, and the next attempt
resolves the node's name again.

A complete trace resumes where it broke off. It has a gap only if the node could not keep the events, or if the process
ended without having sent its last ones.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from uuid import uuid4

import grpc
import grpc.aio

from fencepost.base.own_clients import LAB
from fencepost.base.release import __version__
from fencepost.base.trace.events import NodeStopped, Traced, TraceEvent
from fencepost.base.trace.gaps import ClockAdvanced, TraceInterrupted, TraceResumed
from fencepost.base.trace_lines import decode_lines
from fencepost.lab.targets.local.clock_offset import ClockOffset, EngineClock
from fencepost.lab.targets.local.replayed_metadata import KnownMetadata, ReplayFilter
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.trace_merge import TraceMerge
from fencepost.rpc import watch_pb2, watch_pb2_grpc
from fencepost.runtime.live.tracing.logical_clocks import ClockJump
from fencepost.runtime.live.tracing.trace_file import monotonic_us

_HEARTBEAT_S = 1.0
_TIMEOUT_HEARTBEATS = 5
_START_HEARTBEATS = 30
_BACKOFF_S = 0.2
_CLOCK_SAMPLES = 8
_SUMMARY_WAIT_US = 1_000_000
"""How long a display waits for one node's events before it shows the others'."""


@dataclass(slots=True)
class Subscription:
    """What a watcher wants of all nodes, and what it knows about their processes."""

    cluster_id: str
    is_paused: Callable[[str], bool]
    is_exit_expected: Callable[[str], bool]
    on_connected: Callable[[str, bool], None] = lambda _name, _is_new_process: None
    detail: watch_pb2.Detail.ValueType = watch_pb2.DETAIL_NONE
    messages: bool = False
    in_scope: Callable[[TraceEvent], TraceEvent | None] = lambda event: event
    """Returns an event as the watcher wants it, or None to drop it."""
    clock_error_us: int = 0
    """How wrong the time of an event may have been. It stays 0 while all nodes share this machine's clock."""
    estimated_until_us: int = -1
    """Until when events were ordered by such an estimate, and not by logical clocks."""
    engine_clock: EngineClock | None = None
    """Set if the nodes share one clock, which may not be this machine's."""
    has_trace_files: bool = False
    """Whether the events come from files, so that a stream only shows whether its node responds."""
    metadata: KnownMetadata = field(default_factory=KnownMetadata)
    """The newest that a node has reported as its state."""
    watcher: str = field(default_factory=lambda: f"process {os.getpid()} on {socket.gethostname()}/{uuid4().hex}")
    """Unique. The part before the slash is for people."""

    def is_causal_since(self, time_us: int) -> bool:
        """Whether each event since some time follows its causes on other nodes."""
        return self.estimated_until_us < time_us


class TraceStream:
    """Adds a node's events to a merge, and reconnects until it is closed. Implements `StreamedSource`.

    `since_us` is a time before the process began, if the lab started it.
    """

    def __init__(
        self,
        name: str,
        calls: NodeCalls,
        merge: TraceMerge,
        subscription: Subscription,
        *,
        is_starting: bool = False,
        since_us: int | None = None,
    ) -> None:
        self.problem = ""
        """Why the node is unreachable, if it is."""
        self.clock = ClockOffset()
        self.is_frozen = False
        """Whether the node has sent all its events, and waits to be killed."""
        self._name = name
        self._calls = calls
        self._merge = merge
        self._subscription = subscription
        self._is_starting = is_starting
        self._process = ""
        self._is_connected = False
        self._is_exiting = False
        self._freezes = self._notes_unsynced = False
        self._freeze_sent_us: int | None = None
        self._position = 0
        self._interrupted_us = 0
        self._clock_jump: ClockJump | None = None
        self._replay: ReplayFilter | None = None
        self._silent_heartbeats = 0
        self._complete_until_us = merge.now_us() if since_us is None else since_us
        self._wants_response = asyncio.Event()
        self._responded = asyncio.Event()
        self._waiters: list[asyncio.Future[None]] = []
        self.task = asyncio.create_task(self._run())

    def complete_until_us(self, wanted_us: int) -> int:
        """Return the time up to which the merge may deliver, and request newer events if that is not `wanted_us`."""
        if self.task.done():
            self.task.result()
        has_events = self._subscription.detail != watch_pb2.DETAIL_NONE or self._subscription.messages
        is_awaited = self._is_connected or self._merge.recording is None  # steps must not wait for a slow start
        if not (has_events and is_awaited and self._can_respond) or self._complete_until_us >= wanted_us:
            return wanted_us
        self._wants_response.set()
        if self._is_complete:
            return self._complete_until_us
        return max(self._complete_until_us, self._merge.now_us() - _SUMMARY_WAIT_US)

    async def catch_up(self, *, freeze: bool = False, note_unsynced: bool = False) -> None:
        """Wait for the response to a new request, or its timeout. With `freeze`, the node then waits to be killed."""
        if self._can_respond and not self.task.done():
            self._freezes = self._freezes or freeze
            self._notes_unsynced = self._notes_unsynced or note_unsynced
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.append(waiter)
            self._wants_response.set()
            await asyncio.wait([waiter, self.task], return_when=asyncio.FIRST_COMPLETED)

    async def wait_until_reachable(self, timeout_s: float) -> None:
        """Wait for a working connection, or until the timeout."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while self.problem or not self._is_connected:  # noqa: ASYNC110 - as often as it reconnects
                    await asyncio.sleep(_BACKOFF_S)

    def resubscribe(self) -> asyncio.Task[None]:
        """Start again with the subscription's new level of detail. Returns the cancelled task."""
        self._complete_until_us = self._merge.now_us()
        if self.problem:
            self._emit(self._merge.now_us(), TraceInterrupted(self._name, self.problem))
        return self.reconnect()

    def reconnect(self) -> asyncio.Task[None]:
        """Use a new connection without waiting for a timeout. Returns the cancelled task."""
        cancelled, self.task = self.task, asyncio.create_task(self._run())
        cancelled.cancel()
        return cancelled

    def interrupt(self, reason: str) -> None:
        """Count the node as unreachable until a new connection works."""
        if not self.problem:
            self._interrupted_us = self._merge.now_us()
            self._emit(self._interrupted_us, TraceInterrupted(self._name, reason))
        if self._merge.recording is None:
            self._note_gap(f"{self._name} was unreachable ({reason})")
        self.problem = reason

    def note_process_ended(self) -> None:
        """Record a gap, unless the process had sent its last events."""
        if not (self.is_frozen or self._is_exiting):
            self._note_gap(f"the last events of {self._name} were lost with its process")

    def note_unreceived(self) -> None:
        """Record a gap if the node may have events that cannot be requested now."""
        if self.problem or not self._is_connected:
            cause = f"{self._name} is still unreachable ({self.problem or 'it has not responded yet'})"
            self._merge.note_gap(cause, self._name, self._complete_until_us, is_open=True)

    @property
    def _is_complete(self) -> bool:
        return self._subscription.detail == watch_pb2.DETAIL_COMPLETE

    @property
    def _can_respond(self) -> bool:
        has_exited = not self._is_connected and self._subscription.is_exit_expected(self._name)
        return not (self.problem or has_exited or self._subscription.is_paused(self._name))

    async def _run(self) -> None:
        while True:
            async with self._calls.new_channel(self._name) as channel:
                reason = await self._follow(channel)
            subscription = self._subscription
            is_expected = subscription.is_exit_expected(self._name) or subscription.is_paused(self._name)
            # The lab learns of its own processes' exits, and files lose no events. Only silence is worth reporting.
            is_notable = not subscription.has_trace_files or self._silent_heartbeats >= _TIMEOUT_HEARTBEATS
            if is_notable and not is_expected:
                self.interrupt(reason)
            self._is_connected = self._freezes = self._notes_unsynced = False
            self._release(len(self._waiters))
            await asyncio.sleep(_BACKOFF_S)

    async def _follow(self, channel: grpc.aio.Channel) -> str:
        """Read one stream until it fails, and return the reason."""
        call = watch_pb2_grpc.WatchStub(channel).Trace(wait_for_ready=self._is_starting)
        self._silent_heartbeats = 0
        tasks = [asyncio.create_task(step) for step in (self._read(call), self._request(call), self._keep_time())]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            return done.pop().result()
        finally:
            for task in tasks:
                task.cancel()
            call.cancel()

    async def _keep_time(self) -> str:
        """Count heartbeats and not time, so that a pause of the watcher does not count against the node."""
        while self._silent_heartbeats < (_START_HEARTBEATS if self._is_starting else _TIMEOUT_HEARTBEATS):
            await asyncio.sleep(_HEARTBEAT_S)
            self._wants_response.set()
            self._silent_heartbeats += 1
            if self._subscription.is_paused(self._name):
                self._silent_heartbeats = 0
                self._release(len(self._waiters))
        return "it does not respond"

    async def _request(self, call: Any) -> str:
        subscription = self._subscription
        request = watch_pb2.TraceRequest(
            watcher=subscription.watcher,
            detail=subscription.detail,
            from_start=self._is_starting or bool(self._process),
            known_process=self._process,
            feed=f"{subscription.watcher}/{self._name}" if self._is_complete else "",
        )
        responses = 0
        with suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):
            await call.wait_for_connection()
            while True:
                waiting = len(self._waiters)
                self._responded.clear()
                self._fill(request)
                await call.write(request)
                await self._responded.wait()
                self._wants_response.clear()
                responses += 1
                is_measuring_clock = self.clock.error_us > 0 and responses < _CLOCK_SAMPLES
                request = watch_pb2.TraceRequest()
                if is_measuring_clock and not self.is_frozen:
                    continue
                subscription.clock_error_us = max(subscription.clock_error_us, self.clock.error_us)
                self._release(waiting)
                if not self._waiters:
                    await self._wants_response.wait()
        return await _end_of(call)

    def _fill(self, request: watch_pb2.TraceRequest) -> None:
        request.sent_us, request.position = monotonic_us(), self._position
        request.messages = self._subscription.messages
        request.orders_by_cause = self._is_complete and self._has_separate_clocks
        if self._freezes:
            request.freeze, request.note_unsynced = True, self._notes_unsynced
            self._freeze_sent_us = request.sent_us
            self._freezes = self._notes_unsynced = False

    @property
    def _has_separate_clocks(self) -> bool:
        return bool(self._subscription.clock_error_us or self.clock.error_us)

    async def _read(self, call: Any) -> str:
        with suppress(grpc.aio.AioRpcError):
            async for batch in call:
                if batch.process and (mismatch := self._mismatch(batch)):
                    return mismatch
                self._on_batch(batch)
        return await _end_of(call)

    def _mismatch(self, first: watch_pb2.TraceBatch) -> str:
        """Return why the process at the node's address cannot be followed, or an empty string."""
        if first.cluster_id != self._subscription.cluster_id:
            return f"its address now belongs to the cluster {first.cluster_id}"
        if first.node_id != self._calls.node_id(self._name):
            return f"its address now belongs to node {first.node_id}"
        if not can_watch(first.release):
            return f"it runs Fencepost {first.release}, not {__version__}"
        return ""

    def _on_batch(self, batch: watch_pb2.TraceBatch) -> None:
        received_us = monotonic_us()
        self._silent_heartbeats = 0
        if batch.request_sent_us:
            clock = self._subscription.engine_clock or self.clock
            clock.add(batch.request_sent_us, batch.request_received_us, batch.now_us, received_us)
            self._responded.set()
        received = decode_lines(batch.events)
        if batch.process and not batch.is_resumed:
            self._begin_feed(batch, received)
        events = []
        for traced in received:
            event = traced.event
            if isinstance(event, ClockAdvanced):
                self._clock_jump = ClockJump(traced.time_us, event.logical_us)
                continue
            is_new = self._replay is None or self._replay.keeps(event)
            if is_new and (wanted := self._subscription.in_scope(event)) is not None:
                events.append(Traced(self._advance_to(traced.time_us), self._name, wanted))
        self._advance_to(batch.now_us)
        self._position, self._is_exiting = batch.position, batch.is_exiting
        self.is_frozen = batch.request_sent_us == self._freeze_sent_us
        if batch.process:
            begins_with_state = events and not batch.is_resumed
            self._on_connected(batch, events[0].time_us if begins_with_state else self._merge.now_us())
        if events and self._merge.is_late(events[0]) and self._merge.recording is None:
            self._note_gap(f"events of {self._name} arrived too late to be put in order")
        self._merge.add(events)

    def _trace_time_us(self, node_us: int) -> int:
        if self._subscription.engine_clock is not None:
            return self._subscription.engine_clock.watcher_us(node_us) - self._merge.origin_us
        if self._clock_jump is None:
            return node_us - self.clock.offset_us - self._merge.origin_us
        return self._clock_jump.logical_at(node_us) - self._merge.origin_us

    def _advance_to(self, node_us: int) -> int:
        """Record that all events up to a time on the node's clock have arrived, and return that time in the trace."""
        time_us, now_us = self._trace_time_us(node_us), self._merge.now_us()
        # A new estimate of the clock must neither reorder the node's events nor date them after their arrival.
        self._complete_until_us = max(self._complete_until_us, min(time_us, now_us))
        is_logical = self._clock_jump is not None and self._complete_until_us == time_us
        if self._has_separate_clocks and not is_logical:
            self._subscription.estimated_until_us = now_us
        return self._complete_until_us

    def _begin_feed(self, first: watch_pb2.TraceBatch, events: Sequence[Traced]) -> None:
        """Handle a stream that does not resume an earlier one. It begins with the node's start or with its state."""
        self._clock_jump = None
        is_new_process = first.process != self._process
        has_restarted = is_new_process and bool(self._process)
        if has_restarted:
            self.note_process_ended()
            if self._is_exiting and self._merge.recording is not None:  # a node emits this after its streams have ended
                self._merge.add([Traced(self._complete_until_us, self._name, NodeStopped())])
        if first.is_from_start:
            self._replay = ReplayFilter(self._subscription.metadata)
            started_us = self._trace_time_us(events[0].time_us) if events else self._complete_until_us
            is_noticed_late = started_us < self._complete_until_us
            if is_noticed_late or self._has_separate_clocks:  # the process had no logical clock until now
                since_us = min(started_us, self._complete_until_us)
                self._note_gap(f"the first events of {self._name} cannot be put in order", since_us)
            return
        # The state has the time of the request. Later events of the batch are changes.
        state = KnownMetadata.of_state(traced.event for traced in events if traced.time_us <= first.request_received_us)
        self._subscription.metadata = max(self._subscription.metadata, state, key=lambda metadata: metadata.offset)
        self._replay = None
        if has_restarted or self._is_starting:
            self._note_gap(f"the start of {self._name} was missed")
        elif self.problem or self._process:
            self._note_gap(f"{self._name} was unreachable ({self.problem or 'its stream was interrupted'})")

    def _on_connected(self, first: watch_pb2.TraceBatch, time_us: int) -> None:
        if self.problem:
            has_gap = not (first.is_resumed or self._subscription.has_trace_files)
            self._emit(max(time_us, self._interrupted_us), TraceResumed(self._name, has_gap))
        is_new_process = first.process != self._process
        self._process = first.process
        self._is_connected, self._is_starting, self.problem = True, False, ""
        self._subscription.on_connected(self._name, is_new_process)

    def _emit(self, time_us: int, event: TraceInterrupted | TraceResumed) -> None:
        if self._subscription.detail != watch_pb2.DETAIL_NONE or self._subscription.has_trace_files:
            self._merge.add([Traced(time_us, LAB, event)])

    def _note_gap(self, cause: str, since_us: int | None = None) -> None:
        if self._is_complete:  # no check reads a summary
            self._merge.note_gap(cause, self._name, self._complete_until_us if since_us is None else since_us)

    def _release(self, count: int) -> None:
        released, self._waiters = self._waiters[:count], self._waiters[count:]
        for waiter in released:
            waiter.set_result(None)


def can_watch(release: str) -> bool:
    """Whether this watcher knows a node's events and fault rules, which change only with the minor version."""
    return _major_and_minor(release) == _major_and_minor(__version__)


def _major_and_minor(release: str) -> tuple[int, ...]:
    return tuple(int(part) for part in release.split(".")[:2] if part.isdecimal())


async def _end_of(call: Any) -> str:
    match await call.code():
        case grpc.StatusCode.OK:
            return "the watcher fell behind"
        case grpc.StatusCode.RESOURCE_EXHAUSTED:
            return str(await call.details())
    return "the connection failed"
