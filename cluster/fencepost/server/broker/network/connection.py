"""One client connection: framing, request order, back-pressure and the queue of response slots.

As in Kafka, a request begins only when the one before it has finished. So an acks=all producer completes one request
per replication round trip.

The safeguards make one exception, which keeps pipelined producers fast: a Produce request may begin once the Produce
request before it has appended, while that waits for followers. For example, of Produce, Produce, ListOffsets on one
connection, both batches are appended at once, but ListOffsets begins only after both have their responses. The
exception ends while followers are slow.

The connection stops serving while too many responses or bytes are pending, while the socket is full, and while the
client is throttled. An idle connection is closed, even in the middle of a request. Only a few requests are served in
one iteration of the event loop, so that one client cannot starve the others.

On a broker with a stated capacity, a request first waits for the network card and for a handler, and its response waits
for the network card. Kafka mutes the connection meanwhile, so it executes the request even if the client has gone.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from typing import cast

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.limits import (
    CONNECTION_BYTES_PENDING_MAX,
    CONNECTION_REPLIES_PENDING_MAX,
    CONNECTION_REQUESTS_PER_TURN,
)
from fencepost.base.own_clients import OPERATOR
from fencepost.base.ports import Buffer
from fencepost.base.security.listeners import Listener
from fencepost.protocol.capture.message import DELIVERED, HELD
from fencepost.protocol.wire import FrameBuffer, MalformedMessage
from fencepost.server.broker.client_trace import ConnectionTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.network.injected_errors import retriable_errors, topics_of_parts
from fencepost.server.broker.network.injected_faults import delay_request
from fencepost.server.broker.network.router import api_name, serve_frame
from fencepost.server.broker.requests.request import ResponseSlot
from fencepost.server.broker.security.sasl import AuthenticationError
from fencepost.server.request_faults import RequestFaults, RequestVerdict

log = logging.getLogger(__name__)

_PRODUCE = b"\0\0"
"""The API key with which a Produce frame starts."""

_SASL_APIS = ("SaslHandshake", "SaslAuthenticate")

_PIPELINED_WAIT_S_MAX = 0.1
"""With the safeguards, Produce requests overlap while responses take less than this."""

_JOINED_BYTES_MAX = 64 * 1024
"""Chunks are joined up to this size, because a copy is cheaper than another packet. Larger ones are not copied."""


class KafkaConnection(asyncio.BufferedProtocol):
    """The broker's side of one connection."""

    # Without slots, CPython looks attributes up more slowly once an object has 30 of them.
    __slots__ = (
        "_budget", "_capacity", "_context", "_frames", "_has_yielded", "_holds", "_idle_s", "_idle_timer", "_is_closed",
        "_is_delayed", "_is_queued", "_last_active_s", "_last_wait_s", "_limited_slot", "_listener", "_loop", "_next",
        "_observer", "_on_closed", "_on_opened", "_overlaps_produce", "_peer", "_pending_bytes", "_reading_paused",
        "_send_scheduled", "_serving", "_slots", "_transfer", "_transport", "_waiting_since_s", "_writing_paused",
        "client_host", "on_disconnect", "trace",
    )  # fmt: skip

    trace: ConnectionTrace
    _loop: asyncio.AbstractEventLoop  # before Python 3.12, looking it up takes a system call

    def __init__(
        self,
        context: BrokerContext,
        on_closed: Callable[[KafkaConnection], None],
        listener: Listener | None = None,
        on_opened: Callable[[KafkaConnection], None] = lambda _: None,
    ) -> None:
        """`listener` is None for a plaintext main listener without an authorizer, whose clients share one context."""
        self._context = context
        self._observer = None if context.request_faults is None else context.request_faults.observer
        self._listener = listener
        self._on_opened = on_opened
        self._on_closed = on_closed
        self._frames = FrameBuffer(context.configs.integer("socket.request.max.bytes"))
        self._slots: deque[ResponseSlot] = deque()
        self._pending_bytes = 0
        self._transport: asyncio.Transport | None = None
        self._peer = "a client"
        self.client_host = ""
        self.on_disconnect: Callable[[], None] | None = None
        self._serving = False
        self._budget = 0  # requests that may still be served in this loop iteration
        self._has_yielded = False
        self._send_scheduled = False
        self._reading_paused = False
        self._writing_paused = False
        self._holds = 0  # held by time-sliced requests and by quota throttling
        self._is_closed = False
        self._is_delayed = False  # an injected fault or a full request queue is delaying the first request
        self._capacity = context.capacity
        self._is_queued = False  # a request is waiting for the broker's capacity
        self._limited_slot: ResponseSlot | None = None  # its slot, until the response has passed the network card
        self._transfer: asyncio.Future[None] | None = None
        self._next: memoryview | None = None  # a request that waits for earlier ones to finish
        self._idle_s = context.configs.integer("connections.max.idle.ms") / 1000
        self._last_active_s = 0.0  # the time of the last read or write
        self._waiting_since_s = 0.0  # when the first pending request began, or the Produce before it finished
        self._last_wait_s = 0.0
        self._overlaps_produce = context.configs.flag(SAFEGUARDS)
        self._idle_timer: asyncio.TimerHandle | None = None

    # --- asyncio callbacks ---------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Identify the client, and start the idle timer."""
        transport = cast(asyncio.Transport, transport)  # not isinstance: uvloop has its own classes
        self._transport = transport
        self._on_opened(self)
        peer = transport.get_extra_info("peername")
        self._peer = str(peer)
        self.client_host = f"/{peer[0]}" if isinstance(peer, tuple) else ""
        rejection = ""
        if self._listener is not None:
            try:
                self._context = self._context.for_caller(
                    self._listener, self.client_host.lstrip("/"), transport.get_extra_info("peercert")
                )
            except AuthenticationError as error:
                rejection = str(error)
        host, port = peer[:2] if isinstance(peer, tuple) else ("", 0)
        own_end = transport.get_extra_info("sockname")
        broker_address = own_end[:2] if isinstance(own_end, tuple) else ("", 0)
        self.trace = ConnectionTrace(self._context.statistics, self._context.caller, host, port, broker_address)
        loop = self._loop = asyncio.get_running_loop()
        self._last_active_s = loop.time()
        if self._idle_s >= 0:  # as in Kafka, a negative value disables the timeout
            self._idle_timer = loop.call_later(self._idle_s, self._close_if_idle)
        if rejection:
            log.warning("closing the connection of %s: %s", self._peer, rejection)
            self.close(rejection)

    def get_buffer(self, sizehint: int) -> memoryview:
        """Return the free part of the receive buffer."""
        return self._frames.room()

    def buffer_updated(self, nbytes: int) -> None:
        """Serve the requests that are now complete."""
        if self._is_closed:
            return
        self._last_active_s = self._loop.time()
        self._frames.received(nbytes)
        self._serve()

    def pause_writing(self) -> None:
        """Stop sending responses and serving requests, because the client reads too slowly."""
        self._writing_paused = True

    def resume_writing(self) -> None:
        """Resume, because the client has caught up."""
        self._writing_paused = False
        self._send()
        self._serve()

    def connection_lost(self, exc: Exception | None) -> None:
        """Cancel the client's pending requests, once a queued one has been executed."""
        self._transport = None
        if self._is_closed or not self._is_queued:
            self._mark_closed("")
            self._on_closed(self)

    # --- called by response slots and the listener ---------------------------------------------

    def request_kept(self, size_bytes: int) -> None:
        """Account for a request that stays in memory until its slot is filled."""
        self._pending_bytes += size_bytes

    def slot_filled(self, grown_bytes: int) -> None:
        """Schedule a send. Responses that become ready in one loop iteration are written together."""
        if self._is_closed:
            return
        self._pending_bytes += grown_bytes
        if not self._serving and not self._send_scheduled:
            self._send_scheduled = True
            self._loop.call_soon(self._send_now)

    def close_on_error(self, reason: str) -> None:
        """Log the reason, send the responses that are ready, and close."""
        if self._is_closed:
            return
        log.warning("closing the connection of %s: %s", self._peer, reason)
        self._send()
        self.close(reason)

    def report_blocked(self, frame: bytes, outcome: str, fault: str, *, is_response: bool) -> None:
        """Pass a message that a fault stops or delays to the capture, if there is one."""
        faults = self._context.request_faults
        if faults is not None and faults.on_blocked is not None and self._transport is not None:
            faults.on_blocked(self._transport, frame, outcome, fault, is_response=is_response)

    def mute(self, duration_ms: int) -> None:
        """Stop serving requests for this long."""
        if self._is_closed:
            return
        self._holds += 1
        self._loop.call_later(duration_ms / 1000, self._release_hold)
        if not self._serving:
            self._pause_or_resume_reading()

    def hold(self) -> Callable[[], None]:
        """Stop serving requests until the returned function is called. Frames already returned stay valid."""
        self._holds += 1
        self._frames.detach_buffer()
        return self._release_hold

    def _release_hold(self) -> None:
        self._holds -= 1
        if not self._is_closed:
            self._serve()

    def close(self, reason: str = "the broker is shutting down") -> None:
        """Close once the transport has flushed what was written."""
        self._mark_closed(reason)
        if self._transport is not None:
            self._transport.close()

    def _close_if_idle(self) -> None:
        """Close an idle connection, or set the timer again. Requests only update a timestamp, which is cheaper."""
        due_s = self._last_active_s + self._idle_s
        if due_s > self._loop.time():
            self._idle_timer = self._loop.call_at(due_s, self._close_if_idle)
        else:
            log.info("closing the connection of %s: it was idle for %g s", self._peer, self._idle_s)
            self.close("idle for connections.max.idle.ms")

    # --- serving and sending -------------------------------------------------------------------

    @property
    def _may_serve(self) -> bool:
        return (
            not self._is_closed
            and not self._is_delayed
            and not self._writing_paused
            and not self._holds
            and len(self._slots) < CONNECTION_REPLIES_PENDING_MAX
            and self._pending_bytes < CONNECTION_BYTES_PENDING_MAX
            and (self._next is None or self._may_begin(self._next))
        )

    def _may_begin(self, frame: memoryview) -> bool:
        """Whether a request can begin without overtaking an earlier one."""
        if self._is_queued or self._limited_slot is not None:
            return False
        slots = self._slots
        may_overlap = self._overlaps_produce and slots and slots[-1].is_appended and frame[:2] == _PRODUCE
        if may_overlap and not self._is_replication_slow():
            return True
        return all(slot.chunks is not None for slot in slots)

    def _is_replication_slow(self) -> bool:
        """Whether the previous or the current wait for followers is long."""
        return max(self._last_wait_s, self._loop.time() - self._waiting_since_s) >= _PIPELINED_WAIT_S_MAX

    def _serve(self) -> None:
        """Serve buffered requests, up to the limits on pending responses and on requests per loop iteration.

        Sending responses frees capacity, so this sends first and loops. It must not leave a servable request in the
        buffer: the client may send no more bytes, and nothing else would trigger this again.
        """
        # A send may free capacity while a request is being served. The loop below handles that.
        if self._serving or self._has_yielded:
            return
        if self._slots:
            self._send()
        self._budget = CONNECTION_REQUESTS_PER_TURN
        while self._serve_frames():
            self._send()
            if not self._may_serve:
                break
            if not self._budget:
                self._has_yielded = True
                self._loop.call_soon(self._resume_serving)
                break
        else:
            self._send()
            if not self._reading_paused and not self._writing_paused:
                return  # the buffer is empty, and no limit was reached
        self._pause_or_resume_reading()

    def _resume_serving(self) -> None:
        self._has_yielded = False
        self._serve()

    def _serve_frames(self) -> bool:
        """Serve frames until a limit is reached. Return whether more may be buffered."""
        self._serving = True
        try:
            while self._budget and self._may_serve:
                frame, self._next = self._next, None
                if frame is None:
                    frame = self._frames.next_frame()
                if frame is None:
                    return False
                if (self._slots or self._is_queued) and not self._may_begin(frame):
                    self._next = memoryview(bytearray(frame))  # the receive buffer is reused meanwhile
                    break
                self.trace.request_began_s = self._loop.time()
                if not self._slots:
                    self._waiting_since_s = self.trace.request_began_s
                self._budget -= 1
                if self._observer is not None and self._observer.tracer.enabled:
                    self._observer.on_request(self._transport, frame)
                self._serve_one(frame)
        except MalformedMessage as error:
            self.close_on_error(str(error))
        finally:
            self._serving = False
        return True

    def _serve_one(self, frame: memoryview) -> None:
        faults = self._context.request_faults
        verdict = None
        if faults is not None and faults.active:
            verdict = faults.verdict_for(
                *api_name(frame),
                self.client_host,
                lambda: topics_of_parts(self._context, frame),
                lambda: retriable_errors(self._context, frame),
            )
            if verdict is not None and self._delay_for_fault(faults, verdict, frame):
                return
        if not (self._capacity.is_limited and self._enqueue(frame, verdict)):
            self._dispatch(frame, verdict)

    def _delay_for_fault(self, faults: RequestFaults, verdict: RequestVerdict, frame: memoryview) -> bool:
        """Delay a request, and all later ones, if a fault requires it. Return whether it does."""
        kept = memoryview(bytearray(frame))  # the receive buffer is reused meanwhile

        def resume() -> None:
            self._is_delayed = False
            if self._is_closed:
                return
            if verdict.delay_ms:
                self.report_blocked(bytes(kept), DELIVERED, verdict.delaying_fault, is_response=False)
            try:
                if verdict.holds:
                    self._serve_one(kept)  # evaluate it again: the active faults have changed
                elif not (self._capacity.is_limited and self._enqueue(kept, verdict)):
                    self._dispatch(kept, verdict)
            except MalformedMessage as error:
                self.close_on_error(str(error))
            self._serve()

        if verdict.holds:
            self.report_blocked(bytes(kept), HELD, verdict.holds[0], is_response=False)
        elif verdict.delay_ms:
            self.report_blocked(bytes(kept), HELD, verdict.delaying_fault, is_response=False)
        self._is_delayed = delay_request(faults, verdict, resume)
        return self._is_delayed

    def _enqueue(self, frame: memoryview, verdict: RequestVerdict | None) -> bool:
        """Make a request wait for the broker's capacity, and return whether it does. Logins need no handler."""
        login = self._context.caller.login
        if login is not None and login.takes_tokens:
            return False
        client, api = api_name(frame)
        if client == OPERATOR or api in _SASL_APIS:
            return False
        self._is_queued = True
        self._is_delayed = self._capacity.handlers.is_full  # this stops reading from the socket
        self._context.spawn(self._serve_queued(memoryview(bytearray(frame)), verdict, client or "", api))
        return True

    async def _serve_queued(self, frame: memoryview, verdict: RequestVerdict | None, client: str, api: str) -> None:
        self.trace.request_began_s = await self._capacity.admit(client, api, len(frame), is_client=True)
        self._is_queued = self._is_delayed = False
        if not self._is_closed:
            self._serving = True
            try:
                self._dispatch(frame, verdict)
            except MalformedMessage as error:
                self.close_on_error(str(error))
            self._serving = False
        if self._transport is None:
            self.connection_lost(None)
        elif not self._is_closed:
            self._limited_slot = self._slots[-1]
            self._serve()

    def _transmit(self, slot: ResponseSlot) -> None:
        if self._transfer is None:
            self._transfer = self._capacity.send(self.trace.client or "", slot.size_bytes)
            self._transfer.add_done_callback(self._on_transmitted)

    def _on_transmitted(self, _transfer: asyncio.Future[None]) -> None:
        self._limited_slot = self._transfer = None
        self._send()
        if self._transport is not None and not self._transport.is_closing():  # a failed write ends the connection
            self._serve()

    def _dispatch(self, frame: memoryview, verdict: RequestVerdict | None) -> None:
        try:
            serve_frame(self._context, self, frame, self._slots.append, verdict)
        except MalformedMessage:
            raise
        except Exception as error:  # noqa: BLE001 - a bug in one handler must not take the broker down
            # The loop's handler logs the exception. In a simulation, it fails the run.
            self._loop.call_exception_handler(
                {"message": f"a request of {self._peer} could not be served", "exception": error, "protocol": self}
            )
            self.close_on_error("its handler failed")

    def _send_now(self) -> None:
        self._send_scheduled = False
        self._send()
        if self._reading_paused:
            self._serve()

    def _send(self) -> None:
        """Write the responses that are ready, up to the first that is not."""
        transport, slots = self._transport, self._slots
        if not slots or self._is_closed or transport is None:
            return
        self._last_active_s = self._loop.time()
        chunks: list[Buffer] = []
        chunks_bytes = 0
        while slots and not self._writing_paused:
            ready = slots[0].chunks
            if ready is None:
                break
            if slots[0] is self._limited_slot:
                self._transmit(slots[0])
                break
            slot = slots.popleft()
            if slot.is_appended and self._last_active_s > self._waiting_since_s:
                self._last_wait_s = self._last_active_s - self._waiting_since_s
                self._waiting_since_s = self._last_active_s
            if slot.trace is not None:
                slot.trace.finish(self._last_active_s, responded=bool(ready))
            if self._observer is not None and self._observer.tracer.enabled:
                self._observer.on_response(transport, ready)
            size_bytes = slot.size_bytes
            self._pending_bytes -= size_bytes
            chunks += ready
            chunks_bytes += size_bytes
            if chunks_bytes >= _JOINED_BYTES_MAX:
                _write(transport, chunks)  # this may call pause_writing
                chunks, chunks_bytes = [], 0
        if chunks:
            _write_if_open(transport, b"".join(chunks))

    def _pause_or_resume_reading(self) -> None:
        transport = self._transport
        may_read = self._may_serve and not self._has_yielded  # reading ahead would grow the buffer without bound
        if self._is_closed or transport is None or may_read != self._reading_paused:
            return
        self._reading_paused = not self._reading_paused
        if self._reading_paused:
            transport.pause_reading()
        else:
            transport.resume_reading()

    def _mark_closed(self, reason: str) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        self._next = None
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        if self._transfer is not None:
            self._transfer.cancel()
        self._frames.release()
        slots, self._slots = self._slots, deque()
        for slot in slots:
            slot.abandon()
            if slot.trace is not None:
                slot.trace.finish(self._loop.time(), responded=False)
        self.trace.closed(reason)
        if self.on_disconnect is not None:
            self.on_disconnect()


def _write(transport: asyncio.Transport, chunks: Sequence[Buffer]) -> None:
    """Write chunks in few calls, without copying large ones."""
    small: list[Buffer] = []
    small_bytes = 0
    for chunk in chunks:
        if small_bytes + len(chunk) <= _JOINED_BYTES_MAX:
            small.append(chunk)
            small_bytes += len(chunk)
            continue
        if small:
            _write_if_open(transport, b"".join(small))
            small, small_bytes = [], 0
        if len(chunk) > _JOINED_BYTES_MAX:
            _write_if_open(transport, chunk)
        else:
            small, small_bytes = [chunk], len(chunk)
    if small:
        _write_if_open(transport, small[0] if len(small) == 1 else b"".join(small))


def _write_if_open(transport: asyncio.Transport, content: Buffer) -> None:
    """After a reset, `connection_lost` follows only in the next iteration. Until then, uvloop raises on a write."""
    try:
        transport.write(content)
    except RuntimeError:
        if not transport.is_closing():
            raise
