"""One client connection: framing, request order, back-pressure and the queue of response slots.

As in Kafka, a request begins only when the one before it has finished. The one exception keeps pipelined producers
fast: a Produce request may begin once the Produce request before it has appended, while that waits for followers.

The connection stops serving while too many responses or bytes are pending, while the socket is full, and while the
client is throttled. An idle connection is closed, even in the middle of a request. Only a few requests are served in
one turn of the loop, so that one client cannot starve the others.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from typing import cast

from fencepost.base.limits import (
    CONNECTION_BYTES_PENDING_MAX,
    CONNECTION_REPLIES_PENDING_MAX,
    CONNECTION_REQUESTS_PER_TURN,
)
from fencepost.base.ports import Buffer
from fencepost.base.request_faults import RequestFaults, RequestVerdict
from fencepost.base.security.listeners import Listener
from fencepost.protocol.wire import FrameBuffer, MalformedMessage
from fencepost.server.broker.client_trace import ConnectionTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.network.injected_faults import hold_up
from fencepost.server.broker.network.router import api_name, serve_frame
from fencepost.server.broker.request import Slot
from fencepost.server.broker.security.sasl import AuthenticationFailed

log = logging.getLogger(__name__)

_PRODUCE = b"\0\0"
"""The API key with which a Produce frame starts."""

_JOINED_BYTES_MAX = 64 * 1024
"""Chunks are put together up to this size: one copy is cheaper than one more packet. Larger ones are not copied."""


class KafkaConnection(asyncio.BufferedProtocol):
    """The broker's side of one connection."""

    trace: ConnectionTrace
    _loop: asyncio.AbstractEventLoop  # before Python 3.12, looking it up takes a system call

    def __init__(
        self,
        context: BrokerContext,
        on_closed: Callable[[KafkaConnection], None],
        listener: Listener | None = None,
        on_opened: Callable[[KafkaConnection], None] = lambda _: None,
    ) -> None:
        """`listener` is where the client came in, unless that is the main one and lets everybody in."""
        self._context = context
        self._listener = listener
        self._on_opened = on_opened
        self._on_closed = on_closed
        self._frames = FrameBuffer(context.configs.integer("socket.request.max.bytes"))
        self._slots: deque[Slot] = deque()
        self._pending_bytes = 0
        self._transport: asyncio.Transport | None = None
        self._peer = "a client"
        self.client_host = ""
        self._serving = False
        self._turn_left = 0  # requests that may still be served in this turn
        self._awaits_turn = False
        self._send_scheduled = False
        self._reading_paused = False
        self._writing_paused = False
        self._holds = 0  # by long requests, and by quotas
        self._ended = False
        self._held_up = False  # a fault makes the first request wait
        self._next: memoryview | None = None  # a request that waits for earlier ones to finish
        self._idle_s = context.configs.integer("connections.max.idle.ms") / 1000
        self._used_s = 0.0  # when something came or went
        self._idle_timer: asyncio.TimerHandle | None = None

    # --- what the loop calls -------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Begin."""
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
            except AuthenticationFailed as error:
                rejection = str(error)
        host, port = peer[:2] if isinstance(peer, tuple) else ("", 0)
        self.trace = ConnectionTrace(self._context.statistics, self._context.caller, host, port)
        loop = self._loop = asyncio.get_running_loop()
        self._used_s = loop.time()
        if self._idle_s >= 0:  # as Kafka has it: less than 0 means for ever
            self._idle_timer = loop.call_later(self._idle_s, self._close_if_idle)
        if rejection:
            log.warning("closing the connection of %s: %s", self._peer, rejection)
            self.close(rejection)

    def get_buffer(self, sizehint: int) -> memoryview:
        """Say where the next bytes go."""
        return self._frames.room()

    def buffer_updated(self, nbytes: int) -> None:
        """Serve the requests that are complete now."""
        if self._ended:
            return
        self._used_s = self._loop.time()
        self._frames.received(nbytes)
        self._serve()

    def pause_writing(self) -> None:
        """The client reads too slowly: replies stay here, and no more requests are served."""
        self._writing_paused = True

    def resume_writing(self) -> None:
        """The client has caught up."""
        self._writing_paused = False
        self._send()
        self._serve()

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget all that was waiting for this client."""
        self._end("")
        self._transport = None
        self._on_closed(self)

    # --- what slots and the listener call ------------------------------------------------------

    def request_kept(self, size_bytes: int) -> None:
        """Take note of bytes that are in memory until their slot is filled."""
        self._pending_bytes += size_bytes

    def slot_filled(self, grown_bytes: int) -> None:
        """Send soon. Replies that become ready in one turn of the loop leave together."""
        if self._ended:
            return
        self._pending_bytes += grown_bytes
        if not self._serving and not self._send_scheduled:
            self._send_scheduled = True
            self._loop.call_soon(self._send_now)

    def refuse(self, reason: str) -> None:
        """Close after what was answered so far; the log says why."""
        if self._ended:
            return
        log.warning("closing the connection of %s: %s", self._peer, reason)
        self._send()
        self.close(reason)

    def mute(self, duration_ms: int) -> None:
        """Serve nothing more for so long."""
        if self._ended:
            return
        self._holds += 1
        self._loop.call_later(duration_ms / 1000, self._let_go)
        if not self._serving:
            self._pause_or_resume_reading()

    def hold(self) -> Callable[[], None]:
        """Serve nothing more until what is returned is called. Frames that were handed out stay as they are."""
        self._holds += 1
        self._frames.give_away()
        return self._let_go

    def _let_go(self) -> None:
        self._holds -= 1
        if not self._ended:
            self._serve()

    def close(self, reason: str = "the broker is shutting down") -> None:
        """Close after what was written so far."""
        self._end(reason)
        if self._transport is not None:
            self._transport.close()

    def _close_if_idle(self) -> None:
        """One timer for a whole connection: it only looks whether anything came or went since it was set."""
        due_s = self._used_s + self._idle_s
        if due_s > self._loop.time():
            self._idle_timer = self._loop.call_at(due_s, self._close_if_idle)
        else:
            log.info("closing the connection of %s: it was idle for %g s", self._peer, self._idle_s)
            self.close("idle for connections.max.idle.ms")

    # --- inside --------------------------------------------------------------------------------

    @property
    def _may_serve(self) -> bool:
        return (
            not self._ended
            and not self._held_up
            and not self._writing_paused
            and not self._holds
            and len(self._slots) < CONNECTION_REPLIES_PENDING_MAX
            and self._pending_bytes < CONNECTION_BYTES_PENDING_MAX
            and (self._next is None or self._may_begin(self._next))
        )

    def _may_begin(self, frame: memoryview) -> bool:
        """Whether a request can begin without overtaking an earlier one."""
        slots = self._slots
        if slots and slots[-1].is_appended and frame[:2] == _PRODUCE:
            return True
        return all(slot.chunks is not None for slot in slots)

    def _serve(self) -> None:
        """Serve what has come, as far as there is room for replies and the turn lasts.

        Replies that leave make room, also those that became ready before this and are about to be sent: nothing may
        stay behind in the buffer then, because no more bytes may come to remind of it.
        """
        # Sending a reply may make room while a request is being served: the loop below goes on.
        if self._serving or self._awaits_turn:
            return
        self._send()
        self._turn_left = CONNECTION_REQUESTS_PER_TURN
        while self._serve_frames():
            self._send()
            if not self._may_serve:
                break
            if not self._turn_left:
                self._awaits_turn = True
                self._loop.call_soon(self._take_turn)
                break
        else:
            self._send()
        self._pause_or_resume_reading()

    def _take_turn(self) -> None:
        self._awaits_turn = False
        self._serve()

    def _serve_frames(self) -> bool:
        """Serve frames while there is room for replies and the turn lasts. Returns whether there may be more."""
        self._serving = True
        try:
            while self._turn_left and self._may_serve:
                frame, self._next = self._next, None
                if frame is None:
                    frame = self._frames.next_frame()
                if frame is None:
                    return False
                if self._slots and not self._may_begin(frame):
                    self._next = memoryview(bytearray(frame))  # the receive buffer is reused meanwhile
                    break
                self.trace.request_began_s = self._loop.time()
                self._turn_left -= 1
                self._serve_one(frame)
        except MalformedMessage as error:
            self.refuse(str(error))
        finally:
            self._serving = False
        return True

    def _serve_one(self, frame: memoryview) -> None:
        faults = self._context.request_faults
        verdict = None
        if faults is not None and faults.active:
            verdict = faults.judge(*api_name(frame), self.client_host)
            if verdict is not None and self._is_held_up(faults, verdict, frame):
                return
        self._carry_out(frame, verdict)

    def _is_held_up(self, faults: RequestFaults, verdict: RequestVerdict, frame: memoryview) -> bool:
        """Whether a fault makes a request wait, and with it all that come after it."""
        kept = memoryview(bytearray(frame))  # the buffer is used again meanwhile

        def go_on() -> None:
            self._held_up = False
            if self._ended:
                return
            try:
                if verdict.holds:
                    self._serve_one(kept)  # it is checked again: what held it may be there no more
                else:
                    self._carry_out(kept, verdict)
            except MalformedMessage as error:
                self.refuse(str(error))
            self._serve()

        self._held_up = hold_up(faults, verdict, go_on)
        return self._held_up

    def _carry_out(self, frame: memoryview, verdict: RequestVerdict | None) -> None:
        try:
            serve_frame(self._context, self, frame, self._slots.append, verdict)
        except MalformedMessage:
            raise
        except Exception as error:  # noqa: BLE001 - a bug in one handler must not take the broker down
            # The loop's handler writes it to the log; in a simulation it fails the run, as a bug should.
            self._loop.call_exception_handler(
                {"message": f"a request of {self._peer} could not be served", "exception": error, "protocol": self}
            )
            self.refuse("its handler failed")

    def _send_now(self) -> None:
        self._send_scheduled = False
        self._send()
        if self._reading_paused:
            self._serve()

    def _send(self) -> None:
        """Write the replies that are ready, up to the first that is not."""
        transport, slots = self._transport, self._slots
        if not slots or self._ended or transport is None:
            return
        self._used_s = self._loop.time()
        chunks: list[Buffer] = []
        chunks_bytes = 0
        while slots and not self._writing_paused:
            ready = slots[0].chunks
            if ready is None:
                break
            slot = slots.popleft()
            if slot.trace is not None:
                slot.trace.finish(self._used_s, responded=bool(ready))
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
        may_read = self._may_serve and not self._awaits_turn  # or a buffer would grow that is served a bit at a time
        if self._ended or transport is None or may_read != self._reading_paused:
            return
        self._reading_paused = not self._reading_paused
        if self._reading_paused:
            transport.pause_reading()
        else:
            transport.resume_reading()

    def _end(self, reason: str) -> None:
        if self._ended:
            return
        self._ended = True
        self._next = None
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        self._frames.release()
        slots, self._slots = self._slots, deque()
        for slot in slots:
            slot.abandon()
            if slot.trace is not None:
                slot.trace.finish(self._loop.time(), responded=False)
        self.trace.closed(reason)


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
