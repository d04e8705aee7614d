"""The link rules of a live process, and the queue in which a message waits for its link.

Each process delays what it sends; what it receives was delayed by the sender.

A cut link buffers messages, as TCP does, and delivers them when it is healed. A lost message is sent again after a
retransmission timeout, so that on a stream a loss is a delay.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Protocol
from weakref import WeakKeyDictionary

from fencepost.base.fault_hits import HitCounter
from fencepost.base.ports import Rng, SilentTracer, Tracer
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.messages import MessageLost
from fencepost.runtime.idle_timer import IdleTimer, WatchedConnection
from fencepost.runtime.links import (
    MESSAGE_APIS,
    LinkRule,
    LinkVerdict,
    discarding_rule,
    idle_rules,
    rules_naming,
    verdict_for,
)
from fencepost.runtime.live.tracing.logical_clocks import LogicalClocks
from fencepost.runtime.live.tracing.message_capture import MessageCapture

_RETRANSMISSION_S = 0.2  # Linux's TCP_RTO_MIN; it doubles with every further loss
_RETRANSMISSIONS_MAX = 6
_QUEUE_LENGTH_MAX = 1000
_REORDER_DELAY_S_MAX = 0.05  # the maximum delay of a reordered message
_HEADER_BYTES = 66  # what Ethernet, IP and TCP add to a message; it counts against a bandwidth


class Watcher(Protocol):
    """A listener for rule changes."""

    def rules_changed(self) -> None:
        """Re-evaluate the rules."""


class LinkTable:
    """The link rules of this process. Check `active` first on hot paths: it is False when there are none."""

    def __init__(self, name: str, rng: Rng, tracer: Tracer | None = None, hits: HitCounter | None = None) -> None:
        self.hits = hits or HitCounter()
        self.disk_wait_s: Callable[[], float] = lambda: 0.0
        self.name = name
        self.emit: Callable[[TraceEvent], None] = (tracer or SilentTracer()).emit
        self.capture = MessageCapture(name, self.verdict)
        self.clocks = LogicalClocks()
        self.active = False
        self._rng = rng
        self._rules: tuple[LinkRule, ...] = ()
        self._waiting: dict[asyncio.Future[None], None] = {}
        self._busy_until_s: dict[tuple[str, str], float] = {}
        # Weak, so that the table does not keep closed connections alive.
        self._watchers: WeakKeyDictionary[Watcher, None] = WeakKeyDictionary()

    def replace(self, rules: Iterable[LinkRule]) -> None:
        """Replace all rules; messages that wait are evaluated again."""
        self._rules = tuple(rules)
        self.active = bool(self._rules)
        for rule in self._rules:
            if rule.fault:
                self.hits.track(rule.fault)
        for waiter in self._waiting:
            if not waiter.done():
                waiter.set_result(None)
        for watcher in list(self._watchers):
            watcher.rules_changed()

    def watch(self, watcher: Watcher) -> None:
        """Notify a watcher of every rule change until it is garbage collected."""
        self._watchers[watcher] = None

    def names(self, peer: str) -> bool:
        """Whether any rule applies to this peer."""
        return any(rule.covers(peer, self.name) or rule.covers(self.name, peer) for rule in self._rules)

    def blackholes(self, client: str, node: str) -> dict[str, bool]:
        """Return the blackhole faults of the connections from `client` to `node`: `stays_silent` by fault ID."""
        rules = (rule for rule in self._rules if rule.silences_at_once and rule.covers(client, node))
        return {rule.fault: rule.stays_silent for rule in rules}

    def idle_rules(self, client: str, node: str) -> dict[str, LinkRule]:
        """Return the rules that silence the idle connections from `client` to `node`, by fault ID."""
        return idle_rules(self._rules, client, node)

    def has_reset(self, silenced_by: Mapping[str, bool]) -> bool:
        """Whether the `blackholes` that silenced a connection have all ended, and one of them resets it."""
        is_active = any(rule.fault in silenced_by for rule in self._rules)
        return not is_active and not all(silenced_by.values())

    def verdict(self, source: str, target: str, api: str | None) -> LinkVerdict:
        """Return the combined effect of all rules on one message."""
        return verdict_for(self._rules, source, target, api)

    def singles_out(self, source: str, target: str, name: str) -> bool:
        """Whether a rule names this kind of Raft message."""
        return bool(rules_naming(self._rules, source, target, name))

    def discards(self, source: str, target: str, name: str, message: Any) -> bool:
        """Decide at random whether a Raft message of this kind is discarded."""
        rule = discarding_rule(rules_naming(self._rules, source, target, name), self._rng)
        if rule is None:
            return False
        self.hits.add(rule.fault, (source, target))
        self.emit(MessageLost(target, name, False))
        self.capture.on_discard(target, name, message, rule.fault)
        return True

    def due_s(self, source: str, target: str, api: str | None, size_bytes: int = 0, *, is_reply: bool = False) -> float:
        """Return when, on the loop's clock, a message that is sent now arrives unless the link is cut."""
        verdict = self.verdict(source, target, api)
        is_lost = verdict.stops
        delay_s = verdict.delay_ms(self._rng) / 1000 + (self.disk_wait_s() if verdict.waits_for_disk else 0.0)
        verdict.count(self.hits, source, target)
        timeout_s = _RETRANSMISSION_S
        for _ in range(_RETRANSMISSIONS_MAX):
            if self._rng.random() >= verdict.drop_rate:
                break
            is_lost = True
            delay_s += timeout_s
            timeout_s *= 2
        if timeout_s > _RETRANSMISSION_S:
            verdict.count(self.hits, source, target, "drop")
        if is_lost and api is not None and source == self.name:
            self.emit(MessageLost(target, api, is_reply))
        now_s = asyncio.get_running_loop().time()
        if verdict.bandwidth:
            begin_s = max(self._busy_until_s.get((source, target), 0.0), now_s)
            end_s = self._busy_until_s[source, target] = begin_s + (size_bytes + _HEADER_BYTES) / verdict.bandwidth
            delay_s += end_s - now_s
        return now_s + delay_s

    def is_duplicated(self, source: str, target: str, api: str | None) -> bool:
        """Decide at random whether an independent message is duplicated."""
        verdict = self.verdict(source, target, api)
        if self._rng.random() >= verdict.duplicate_rate:
            return False
        verdict.count(self.hits, source, target, "duplicate")
        return True

    def reorder_delay_s(self, source: str, target: str, api: str | None) -> float:
        """Draw the delay that lets later messages overtake an independent message."""
        verdict = self.verdict(source, target, api)
        if self._rng.random() >= verdict.reorder_rate:
            return 0.0
        verdict.count(self.hits, source, target, "reorder")
        return _REORDER_DELAY_S_MAX * self._rng.random()

    async def arrive(self, source: str, target: str, api: str | None, due_s: float) -> None:
        """Wait until `due_s`, longer if the link is blocked then, or only until no rule covers the link."""
        loop = asyncio.get_running_loop()
        while self.active:
            verdict = self.verdict(source, target, api)
            cut = verdict.stops
            left_s = due_s - loop.time() if verdict.rules else 0.0
            if not cut and left_s <= 0:
                return
            changed: asyncio.Future[None] = loop.create_future()
            self._waiting[changed] = None
            try:
                with suppress(TimeoutError):
                    await asyncio.wait_for(changed, None if cut else left_s)
            finally:
                del self._waiting[changed]

    async def carry(
        self, source: str, target: str, api: str | None, size_bytes: int = 0, *, is_reply: bool = False
    ) -> None:
        """Wait until a message that is sent now arrives."""
        await self.arrive(source, target, api, self.due_s(source, target, api, size_bytes, is_reply=is_reply))


class ClientConnection:
    """Follows the blackhole faults of one client connection. It aborts the transport once such a fault is healed."""

    def __init__(self, table: LinkTable, client: str, node: str, transport: asyncio.WriteTransport) -> None:
        self._table = table
        self._ends = (client, node)
        self._transport = transport
        self._older = table.blackholes(client, node)  # a connection opened after the fault works
        self.silenced_by: dict[str, bool] = {}
        self._idle_timers: dict[str, IdleTimer] = {}
        table.hits.see(client)
        table.watch(self)
        self._update_idle_timers()

    def rules_changed(self) -> None:
        """Start dropping messages under a new blackhole fault, and reset the connection when it is healed."""
        self._table.hits.see(self._ends[0])
        for fault, stays_silent in self._table.blackholes(*self._ends).items():
            if fault not in self._older:
                self.silenced_by[fault] = stays_silent
        self._update_idle_timers()
        if self._table.has_reset(self.silenced_by):
            self._transport.abort()

    def _update_idle_timers(self) -> None:
        """Keep one timer for each fault with `idle`. The connection is a hit of that fault, even if it stays busy."""
        rules = self._table.idle_rules(*self._ends)
        for fault in self._idle_timers.keys() - rules.keys():
            self._idle_timers.pop(fault).cancel()
        for fault, rule in rules.items():
            if fault not in self._idle_timers and self._is_open():
                watched = WatchedConnection(*self._ends, self._is_open, self._silence, self._table.emit)
                self._idle_timers[fault] = IdleTimer(rule, watched, asyncio.get_running_loop())
                self._table.hits.add(fault, self._ends)

    def _is_open(self) -> bool:
        return not self._transport.is_closing()

    def _silence(self, rule: LinkRule) -> None:
        self.silenced_by[rule.fault] = rule.stays_silent

    def admit(self, sender: str) -> bool:
        """Record that one end sends data. Return False if a blackhole drops it, which counts as a hit."""
        for timer in self._idle_timers.values():
            timer.on_data(is_request=sender == self._ends[0])
        for fault in self.silenced_by:
            self._table.hits.add(fault, self._ends)
        return not self.silenced_by


class Outbox:
    """The in-flight messages of one stream, in order. As with a socket, sending does not wait for delivery."""

    def __init__(self, table: LinkTable, source: str, target: str, api: str | None, *, is_reply: bool = False) -> None:
        self._table = table
        self._is_reply = is_reply
        self._route = (source, target, api)
        self._is_independent = api in MESSAGE_APIS
        self._queue: deque[tuple[float, Callable[[], Awaitable[None]]]] = deque()
        self._task: asyncio.Task[None] | None = None
        self._moved = asyncio.Event()
        self._failure: BaseException | None = None

    @property
    def must_wait(self) -> bool:
        """Whether a new message must go through `post`, because rules are active or earlier messages are queued."""
        return self._table.active or bool(self._queue)

    @property
    def is_empty(self) -> bool:
        """Whether no message is in flight."""
        return not self._queue

    @property
    def is_full(self) -> bool:
        return len(self._queue) > _QUEUE_LENGTH_MAX

    def capture(self, message: Any) -> None:
        """Report a gRPC message that is about to be posted, if its link is blocked."""
        _, target, api = self._route
        self._table.capture.on_rpc_send(target, api or "", message, is_response=self._is_reply)

    def post(self, deliver: Callable[[], Awaitable[None]], size_bytes: int = 0) -> None:
        """Send one message: `deliver` is awaited when it arrives. Raises what an earlier delivery raised."""
        if self._failure is not None:
            raise self._failure
        if not self._is_independent:
            self._enqueue(deliver, size_bytes)
            return
        for _ in range(2 if self._table.is_duplicated(*self._route) else 1):
            wait_s = self._table.reorder_delay_s(*self._route)
            if wait_s:
                asyncio.get_running_loop().call_later(wait_s, self._enqueue, deliver, size_bytes)
            else:
                self._enqueue(deliver, size_bytes)

    def _enqueue(self, deliver: Callable[[], Awaitable[None]], size_bytes: int) -> None:
        due_s = self._table.due_s(*self._route, size_bytes, is_reply=self._is_reply)
        self._queue.append((due_s, deliver))
        if self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._pump())

    async def room(self) -> None:
        """Wait until the queue is within its limit."""
        while self.is_full and self._failure is None:
            self._moved.clear()
            await self._moved.wait()

    async def drained(self) -> None:
        """Wait until all queued messages are delivered."""
        while self._queue and self._failure is None:
            self._moved.clear()
            await self._moved.wait()

    def close(self) -> None:
        """Discard the queued messages."""
        self._queue.clear()
        if self._task is not None:
            self._task.cancel()

    async def _pump(self) -> None:
        try:
            while self._queue:
                due_s, deliver = self._queue[0]
                await self._table.arrive(*self._route, due_s)
                await deliver()
                self._queue.popleft()
                self._moved.set()
        except Exception as error:  # noqa: BLE001 - raised to the sender on its next message
            self._failure = error
            self._queue.clear()
        finally:
            self._task = None
            self._moved.set()
