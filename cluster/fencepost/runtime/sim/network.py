"""The simulated network: message timing, and how connections are opened, blocked and reset.

Streams are reliable, so packet loss shows as a retransmission delay. A cut link buffers messages and delivers them soon
after it is healed. That holds even if the sender was killed meanwhile, because its kernel keeps sending. Only a power
loss discards them. A powered-off machine does not respond, and after a reboot it resets its old connections.

Responses to clients are the exception. The other backends apply faults to them at the broker, so a response that a
fault has held, dropped or delayed ends with the broker's process.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from contextvars import Context
from functools import partial
from random import Random
from typing import Any

from msgspec import Struct

from fencepost.base.fault_hits import HitCounter
from fencepost.base.trace.event import TraceEvent
from fencepost.runtime.idle_timer import IdleTimer, WatchedConnection
from fencepost.runtime.links import (
    MESSAGE_APIS,
    VANISHED_PEER_S,
    Effect,
    LinkRule,
    LinkVerdict,
    SingleMessageRule,
    idle_rules,
    verdict_for,
)
from fencepost.runtime.sim.handles import SimHandle
from fencepost.runtime.sim.loop import SimLoop
from fencepost.runtime.sim.machines import Machine, Process
from fencepost.runtime.sim.recording import StepRecorder

RETRANSMIT_S = 0.2
"""The first retransmission's delay (Linux's minimum); it doubles with each loss in a row."""

RETRANSMIT_S_MAX = 120.0
"""The maximum retransmission delay, as on Linux."""

REORDER_DELAY_S_MAX = 0.05
"""The maximum delay of a reordered message."""

HEADER_BYTES = 66
"""What Ethernet, IP and TCP add to a message; it counts against a bandwidth."""

LOOPBACK_S = 20e-6
"""Latency from a machine to itself."""


class Latency(Struct, frozen=True):
    """The latency of every link: `base_s` plus up to `jitter_s`, in seconds."""

    base_s: float = 250e-6
    jitter_s: float = 100e-6


class Link:
    """One direction between two machines. It has its own RNG, so that an extra message does not affect other links."""

    __slots__ = ("base_s", "busy_until", "dice", "jitter_s", "random", "rules", "source", "stalled", "target")

    def __init__(self, source: str, target: str, latency: Latency, seed: str) -> None:
        is_loopback = source == target
        self.source = source
        self.target = target
        self.base_s = LOOPBACK_S if is_loopback else latency.base_s
        self.jitter_s = 0.0 if is_loopback else latency.jitter_s
        self.dice = Random(f"{seed}/link/{source}/{target}")
        self.random = self.dice.random
        self.rules: tuple[LinkRule, ...] = ()
        self.stalled: list[Pipe] = []
        self.busy_until = 0.0  # when the queued bytes have been sent, under a bandwidth limit


class BufferedMessage(Struct, frozen=True):
    """A buffered message: its delivery callback, and the sender's power loss count when it was sent."""

    deliver: Callable[..., None]
    arguments: tuple[Any, ...]
    power_losses: int


class Pipe:
    """An ordered stream of messages over one link. `api` is the RPC method that link rules may name."""

    __slots__ = (
        "api",
        "last_arrival",
        "link",
        "loop",
        "network",
        "receiver",
        "sender",
        "step_label",
        "stopped_by",
        "stored",
    )

    is_capturing = False

    def __init__(self, network: SimulatedNetwork, sender: End, receiver: End, api: str | None) -> None:
        self.network = network
        self.loop = network.loop
        self.sender = sender
        self.receiver = receiver
        self.api = api
        self.link = sender.dead_link or network.link(sender.machine_name, receiver.machine_name)
        self.step_label = f"{self.link.source}>{self.link.target}" + (f"/{api}" if api else "")
        self.last_arrival = 0.0
        self.stored: list[BufferedMessage] | None = None  # set while the link is cut or a retransmission is pending
        self.stopped_by: tuple[SingleMessageRule, ...] = ()  # the rules that chose one of the stored messages

    @property
    def is_blocked(self) -> bool:
        """Whether a rule stops this pipe's messages."""
        link = self.link
        if self.stopped_by and any(rule.held and rule in link.rules for rule in self.stopped_by):
            return True
        return verdict_for(link.rules, link.source, link.target, self.api).stops

    @property
    def is_delayed(self) -> bool:
        """Whether a fault delays a message that has been sent."""
        return self.stored is not None or self.last_arrival > self.loop.now + self.link.base_s + self.link.jitter_s

    def send(self, deliver: Callable[..., None], *arguments: Any) -> None:
        """Have `deliver(*arguments)` called at the other end, after everything sent before."""
        link = self.link
        if self.stored is not None:
            self._count(verdict_for(link.rules, link.source, link.target, self.api))
            self._keep(deliver, arguments)
            return
        delay_s = link.base_s + link.random() * link.jitter_s
        if link.rules:
            verdict = verdict_for(link.rules, link.source, link.target, self.api)
            self._count(verdict)
            if verdict.stops:
                self._keep(deliver, arguments)
                link.stalled.append(self)
                return
            if verdict.drop_rate and link.random() < verdict.drop_rate:
                self._count(verdict, "drop")
                self._keep(deliver, arguments)
                self._retransmit_in(RETRANSMIT_S)
                return
            delay_s += self._fault_delay_s(verdict, arguments)
        self._schedule(delay_s, deliver, arguments)

    def send_message(self, deliver: Callable[..., None], *arguments: Any, is_independent: bool = False) -> None:
        """Send a message that a `SingleMessageRule` may stop. Later ones wait behind it, unless it is independent.

        Hot paths call `send` instead while the link has no rules and the pipe is not capturing.
        """
        rule = self.network.count_message(self) if self.network.has_single_message_rules else None
        if rule is None:
            self.send(deliver, *arguments)
        elif not is_independent:
            self.stop(rule, deliver, *arguments)
        elif self.api in MESSAGE_APIS and not rule.held:
            self.discard(rule.fault, deliver, *arguments)
        else:
            self.sender.side_lane(self).stop(rule, deliver, *arguments)

    def stop(self, rule: SingleMessageRule, deliver: Callable[..., None], *arguments: Any) -> None:
        """Buffer a message until its rule is removed, or until its retransmission if the rule drops it."""
        self.network.hits.add(rule.fault, (self.link.source, self.link.target))
        self.stopped_by += (rule,)
        if self.stored is None:
            self.stored = []
            if rule.held:
                self.link.stalled.append(self)
            else:
                self._retransmit_in(RETRANSMIT_S)
        self.send(deliver, *arguments)

    def send_unordered(self, deliver: Callable[..., None], *arguments: Any) -> None:
        """Send an independent message, which rules may duplicate or reorder."""
        link = self.link
        self.send_message(deliver, *arguments, is_independent=True)
        if not link.rules or self.stored is not None:
            return
        verdict = verdict_for(link.rules, link.source, link.target, self.api)
        if verdict.duplicate_rate and link.random() < verdict.duplicate_rate:
            self._count(verdict, "duplicate")
            self.send_message(deliver, *arguments, is_independent=True)

    def discard(self, fault: str, deliver: Callable[..., None], *arguments: Any) -> None:
        """Count a message that a fault discards, without a retransmission."""
        self.network.hits.add(fault, (self.link.source, self.link.target))

    def reorder_delay_s(self) -> float:
        """Draw the delay that lets later messages overtake an independent message."""
        link = self.link
        if not link.rules:
            return 0.0
        verdict = verdict_for(link.rules, link.source, link.target, self.api)
        if verdict.reorder_rate and link.random() < verdict.reorder_rate:
            self._count(verdict, "reorder")
            return REORDER_DELAY_S_MAX * link.random()
        return 0.0

    def _count(self, verdict: LinkVerdict, effect: Effect = "always") -> None:
        verdict.count(self.network.hits, self.link.source, self.link.target, effect)

    def _fault_delay_s(self, verdict: LinkVerdict, arguments: tuple[Any, ...]) -> float:
        """Draw a message's added delay: latency, waiting for a slow disk, and queueing for bandwidth."""
        link = self.link
        delay_s = verdict.delay_ms(link.dice) * 1e-3
        if verdict.waits_for_disk:
            delay_s += self.network.machine(link.source).faults.disk_wait_s()
        if verdict.bandwidth:
            size_bytes = len(arguments[0]) if arguments and isinstance(arguments[0], bytes) else 0
            now = self.network.loop.now
            link.busy_until = max(link.busy_until, now) + (size_bytes + HEADER_BYTES) / verdict.bandwidth
            delay_s += link.busy_until - now
        return delay_s

    def _retransmit_in(self, timeout_s: float) -> None:
        due_s = self.loop.now + timeout_s
        self.loop.call_at(due_s, self._retransmit, timeout_s, context=self.network.kernel)

    def _retransmit(self, timeout_s: float) -> None:
        """Retransmit a lost message under the current rules. Later messages have been queued behind it."""
        link = self.link
        verdict = verdict_for(link.rules, link.source, link.target, self.api)
        if self.is_blocked:
            link.stalled.append(self)
        elif verdict.drop_rate and link.random() < verdict.drop_rate:
            self._retransmit_in(min(2 * timeout_s, RETRANSMIT_S_MAX))
        else:
            for message in self._take_buffered():
                delay_s = link.base_s + self._fault_delay_s(verdict, message.arguments)
                self._schedule(delay_s, message.deliver, message.arguments)

    def _schedule(self, delay_s: float, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        self.last_arrival = max(self.last_arrival, self.loop.now + delay_s)
        self.loop.set_timer(self.last_arrival, self.arrive, (deliver, arguments), self.receiver.context)

    def arrive(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Deliver a message. A closed socket responds with a reset."""
        if self.receiver.is_open:
            deliver(*arguments)
        elif self.receiver.responds_with_reset:
            self.receiver.reset_peer()

    def heal(self, was_cut: bool) -> None:
        """Send the buffered messages if the link is no longer blocked. After a cut, they wait for a retransmission."""
        link = self.link
        if self.stored is None or self.is_blocked:
            return
        link.stalled.remove(self)
        delay_s = RETRANSMIT_S * (0.5 + link.random()) if was_cut else link.base_s
        for message in self._take_buffered():
            self._schedule(delay_s, message.deliver, message.arguments)

    def discard_delayed(self) -> None:
        """Discard what a fault still delays, because the sender has ended. Only a cut link also delays the reset."""
        link = self.link
        verdict = verdict_for(link.rules, link.source, link.target, self.api)
        if self.stored:
            self.stored.clear()
            if self.network.machine(link.source).is_powered:
                self._keep(self.receiver.was_reset, ())
        is_slowed = self.last_arrival > self.loop.now + link.base_s + link.jitter_s
        if (self.is_blocked or is_slowed) and not verdict.cut:
            self.loop.call_soon(self.receiver.was_reset, context=self.receiver.context)

    def undelivered(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Handle a message for a dead process: its machine resets the connection once it has power."""
        end = self.receiver
        if self.network.machine(end.machine_name).is_powered:
            end.reset_peer()
        else:
            self.network.machine(end.machine_name).when_booted(end.reset_peer)

    def _keep(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        message = BufferedMessage(deliver, arguments, self.network.machine(self.link.source).power_losses)
        if self.stored is None:
            self.stored = []
        self.stored.append(message)

    def _take_buffered(self) -> list[BufferedMessage]:
        """Remove and return the buffered messages, except those discarded by a power loss of the sender."""
        stored, self.stored = self.stored or [], None
        self.stopped_by = ()
        power_losses = self.network.machine(self.link.source).power_losses
        return [message for message in stored if message.power_losses == power_losses]


class End:
    """One side of a connection, as its machine's kernel sees it."""

    peer: End
    """The other side, set by `pair_with`."""

    def __init__(self, network: SimulatedNetwork, machine_name: str, process: Process | None) -> None:
        self.network = network
        self.machine_name = machine_name
        self.process: Process | None = None
        self.context = network.kernel  # the context in which incoming messages are delivered
        self.number = network.loop.next_number()
        self.is_open = True
        self.responds_with_reset = False
        self._power_losses_at_reset: int | None = None
        self.has_rejected_certificate = False
        self.serves_client = False  # whether this is the accepting side of a byte stream
        self.pings_peer = False  # whether this is the accepting side of an RPC connection
        self.dead_link: Link | None = None  # replaces the machines' link once a blackhole has silenced this side
        self.idle_timers: dict[str, IdleTimer] = {}  # by fault, and shared with the peer
        self.on_reset: Callable[[], None] | None = None
        self.carrier: Any = None  # the transport or RPC connection on this side
        self._lanes: dict[str | int | None, Pipe] = {}
        if process is not None:
            self.belong_to(process)

    def belong_to(self, process: Process) -> None:
        """Attach this end to a process, which runs its callbacks and closes it on exit."""
        self.process = process
        self.context = process.context
        self.network.opened(process, self)

    def pair_with(self, other: End) -> None:
        """Make two ends one connection."""
        self.peer = other
        other.peer = self
        other.idle_timers = self.idle_timers

    def lane(self, api: str | None) -> Pipe:
        """Return the pipe to the peer for one RPC method, or for all other traffic if `api` is None."""
        lane = self._lanes.get(api)
        if lane is None:
            lane = self._lanes[api] = self.network.make_lane(self.network, self, self.peer, api)
        return lane

    def side_lane(self, lane: Pipe) -> Pipe:
        """Return a new pipe for one message, which the later messages of `lane` can then overtake."""
        side = self.network.make_lane(self.network, self, self.peer, lane.api)
        side.last_arrival = lane.last_arrival
        self._lanes[len(self._lanes)] = side
        return side

    def silence(self, dead_link: Link, fault: str) -> None:
        """Send all later messages on a link that never heals, as hits of `fault`."""
        earlier = self.dead_link.rules if self.dead_link else ()
        dead_link.rules = (*earlier, LinkRule(dead_link.source, dead_link.target, cut=True, fault=fault))
        self.dead_link = dead_link
        for lane in self._lanes.values():
            lane.link = dead_link

    def forget(self) -> None:
        """Close this side without notifying the peer. Further messages from the peer get a reset."""
        self.is_open = False
        self.responds_with_reset = True
        self._leave_process()

    def reset(self) -> None:
        """Close this side and reset the peer."""
        if self.is_open:
            self.forget()
            self.reset_peer()

    def close(self) -> None:
        """Close this side. The peer learns of it after the messages that faults still delay, as with TCP's FIN."""
        if not self.is_open:
            return
        if self.lane(None).is_blocked:
            self.peer.on_peer_vanished()
        delayed = [lane for lane in self._lanes.values() if lane.is_delayed]
        if not delayed:
            self.reset()
            return
        self.is_open = False
        self._leave_process()

        def on_drained(lane: Pipe) -> None:
            delayed.remove(lane)
            if not delayed:
                self.peer.was_reset()

        for lane in delayed:
            lane.send(on_drained, lane)

    def on_peer_vanished(self) -> None:
        """Close this side when its pings would time out. The pings themselves are not simulated."""
        if self.pings_peer and self.is_open:
            self.network.loop.call_later(VANISHED_PEER_S, self.was_reset, context=self.context)

    def reset_peer(self) -> None:
        """Send a reset to the peer, once per boot: a power loss discards one that is still buffered."""
        power_losses = self.network.machine(self.machine_name).power_losses
        if self.peer.is_open and self._power_losses_at_reset != power_losses:
            self._power_losses_at_reset = power_losses
            self.lane(None).send(self.peer.was_reset)

    def was_reset(self) -> None:
        """Handle a reset from the peer."""
        if self.is_open:
            self.is_open = False
            self._leave_process()
            if self.on_reset is not None:
                self.on_reset()

    def _leave_process(self) -> None:
        if self.process is not None:
            self.network.closed(self.process, self)


class PortListener(Struct, frozen=True):
    """A process that accepts connections on a port: `accept` is called in the process with the new end."""

    process: Process
    accept: Callable[[End], None]


class SimulatedNetwork:
    """All machines by name, all links between them, and the rules in effect."""

    def __init__(self, loop: SimLoop, recorder: StepRecorder, seed: str, latency: Latency) -> None:
        self.loop = loop
        self.recorder = recorder
        self.kernel = Context()  # the context of callbacks that belong to no process
        self.machines: dict[str, Machine] = {}
        self.make_lane: Callable[[SimulatedNetwork, End, End, str | None], Pipe] = Pipe
        self.hits = HitCounter()
        self.on_rejected_certificate: Callable[[str], None] = lambda _machine: None
        self.emit: Callable[[str, TraceEvent], None] = lambda _machine, _event: None
        self.has_single_message_rules = False
        self._message_counts: Counter[str] = Counter()  # by fault, for those rules
        self._has_idle_rules = False
        self._blackholed: dict[str, list[End]] = {}  # by fault: the ends to reset when it is healed
        self._seed = seed
        self._latency = latency
        self._links: dict[tuple[str, str], Link] = {}
        self._rules: dict[str, tuple[LinkRule, ...]] = {}
        self._listeners: dict[str, dict[int, PortListener]] = {}  # by machine and port
        self._ends: dict[Process, dict[int, End]] = {}
        loop.on_undelivered = self._undelivered

    def machine(self, name: str) -> Machine:
        """Return a machine. Raises KeyError when there is none of that name."""
        return self.machines[name]

    def link(self, source: str, target: str) -> Link:
        """Return the link from one machine to another."""
        link = self._links.get((source, target))
        if link is None:
            link = self._links[source, target] = Link(source, target, self._latency, self._seed)
            link.rules = self._rules_for(link)
        return link

    # --- rules ---

    def injected_round_trip_s(self, machine: str, other: str) -> float:
        """Return the latency that faults add between two machines, in both directions together."""
        links = self.link(machine, other), self.link(other, machine)
        return sum(verdict_for(link.rules, link.source, link.target, None).latency_ms for link in links) / 1000

    def set_rules(self, rule_id: str, rules: Iterable[LinkRule]) -> None:
        """Set the rules with this ID, and release the messages that are no longer blocked."""
        self._rules[rule_id] = tuple(rules)
        self._apply_rules()
        for process in self._ends:
            self.hits.see(process.name)
        if rule_id not in self._blackholed and any(rule.silences_at_once for rule in self._rules[rule_id]):
            self._blackhole(rule_id)

    def count_message(self, lane: Pipe) -> SingleMessageRule | None:
        """Return the rule whose `nth` message a pipe is about to send, if any."""
        link = lane.link
        counting = {
            rule.fault: rule
            for rule in link.rules
            if isinstance(rule, SingleMessageRule) and rule.counts(link.source, link.target, lane.api)
        }
        self._message_counts.update(counting.keys())
        return next((rule for fault, rule in counting.items() if self._message_counts[fault] == rule.nth), None)

    def _blackhole(self, rule_id: str) -> None:
        """Silence the open connections that the rules cover."""
        rules = self._rules[rule_id]
        silenced: dict[End, None] = {}
        for near in self._open_ends():
            if any(rule.covers(near.machine_name, near.peer.machine_name) for rule in rules):
                silenced |= dict.fromkeys((near, near.peer))
        self._silence(list(silenced), rule_id, stays_silent=any(rule.stays_silent for rule in rules))

    def _silence(self, ends: list[End], fault: str, *, stays_silent: bool) -> None:
        """Move some ends onto links of their own, which never heal."""
        for end in ends:
            end.silence(Link(end.machine_name, end.peer.machine_name, self._latency, self._seed), fault)
        self._blackholed.setdefault(fault, []).extend(() if stays_silent else ends)

    def _update_idle_timers(self, end: End) -> None:
        """Keep one timer for each fault with `idle`. The connection is a hit of that fault, even if it stays busy."""
        client, broker = end.peer.machine_name, end.machine_name
        for fault in end.idle_timers.keys() - self._rules.keys():
            end.idle_timers.pop(fault).cancel()

        def is_open() -> bool:
            return end.is_open and end.peer.is_open

        def silence(rule: LinkRule) -> None:
            self._silence([end.peer, end], rule.fault, stays_silent=rule.stays_silent)

        rules = (rule for group in self._rules.values() for rule in group)
        for fault, rule in idle_rules(rules, client, broker).items():
            if fault not in end.idle_timers and is_open():
                watched = WatchedConnection(client, broker, is_open, silence, partial(self.emit, broker))
                end.idle_timers[fault] = IdleTimer(rule, watched, self.loop, self.kernel)
                self.hits.add(fault, (client, broker))

    def _open_ends(self) -> list[End]:
        return [end for ends in self._ends.values() for end in ends.values()]

    def clear_rules(self, rule_id: str) -> None:
        """Remove the link rules with this ID."""
        self._rules.pop(rule_id, None)
        self._message_counts.pop(rule_id, None)
        for end in self._blackholed.pop(rule_id, ()):
            self.loop.call_soon(end.was_reset, context=end.context)
        self._apply_rules()

    def clear_all_rules(self) -> None:
        """Heal every link."""
        self._rules.clear()
        self._message_counts.clear()
        self._apply_rules()

    def _rules_for(self, link: Link) -> tuple[LinkRule, ...]:
        rules = [rule for group in self._rules.values() for rule in group]
        return tuple(rule for rule in rules if rule.covers(link.source, link.target))

    def _apply_rules(self) -> None:
        rules = [rule for group in self._rules.values() for rule in group]
        self.has_single_message_rules = any(isinstance(rule, SingleMessageRule) for rule in rules)
        self._has_idle_rules = any(rule.idle_us for rule in rules)
        for link in self._links.values():
            before, link.rules = link.rules, self._rules_for(link)
            for lane in list(link.stalled):
                lane.heal(was_cut=verdict_for(before, link.source, link.target, lane.api).cut)
        for end in self._open_ends():
            if end.idle_timers or self._has_idle_rules:
                self._update_idle_timers(end)

    # --- connections ---

    def listen(self, process: Process, port: int, accept: Callable[[End], None]) -> None:
        """Accept connections on a port of the process's machine. Raises OSError when it is taken."""
        listeners = self._listeners.setdefault(process.name, {})
        if port in listeners:
            raise OSError(98, f"address already in use: {process.name}:{port}")
        listeners[port] = PortListener(process, accept)

    def stop_listening(self, process: Process, port: int) -> None:
        """Stop accepting connections on a port, and keep the open ones. Does nothing if the process has ended."""
        listeners = self._listeners.get(process.name, {})
        if port in listeners and listeners[port].process is process:
            del listeners[port]

    def opened(self, process: Process, end: End) -> None:
        """Remember an end that has to be closed when its process ends."""
        self._ends.setdefault(process, {})[end.number] = end

    def closed(self, process: Process, end: End) -> None:
        """Stop tracking a closed end. Does nothing if its process has ended."""
        self._ends.get(process, {}).pop(end.number, None)

    def dial(self, process: Process, host: str, port: int, on_open: Callable[[], None]) -> End:
        """Start connecting. The end's `on_reset` is called if the connection is refused.

        A powered-off host does not respond. Raises OSError if no machine has that name.
        """
        if host not in self.machines:
            raise OSError(-2, f"unknown host {host!r}")
        self.hits.see(process.name)
        near = End(self, process.name, process)
        far = End(self, host, None)
        near.pair_with(far)
        near.lane(None).send(self._connect_arrived, far, port, on_open)
        return near

    def _connect_arrived(self, far: End, port: int, on_open: Callable[[], None]) -> None:
        machine = self.machines[far.machine_name]
        if not machine.is_powered:  # the client keeps retrying until the machine boots
            machine.when_booted(lambda: self._connect_arrived(far, port, on_open))
            return
        listener = self._listeners.get(far.machine_name, {}).get(port)
        if listener is None:
            far.reset()
            return
        ends = (far.machine_name, far.peer.machine_name)
        if expired := [name for name in ends if self.machines[name].faults.has_expired_certificate]:
            self.on_rejected_certificate(expired[0])
            far.peer.has_rejected_certificate = True
            far.reset()
            return
        # The kernel completes the handshake, even for a process that is paused.
        far.belong_to(listener.process)
        if self._has_idle_rules:
            self._update_idle_timers(far)
        self.loop.call_soon(listener.accept, far, context=listener.process.context)
        far.lane(None).send(on_open)

    def process_ended(self, process: Process) -> None:
        """Close a process's connections. Peers get a reset unless the machine has lost power."""
        self._listeners.pop(process.name, None)
        for end in self._ends.pop(process, {}).values():
            end.is_open = False
            if not process.machine.is_powered or end.lane(None).is_blocked:
                end.peer.on_peer_vanished()
            if process.machine.is_powered:
                if end.serves_client:
                    end.lane(None).discard_delayed()
                end.reset_peer()
        for link in self._links.values():
            for lane in link.stalled:  # these include the connections that the process has closed
                end = lane.sender
                if end.serves_client and end.process is process:
                    lane.discard_delayed()

    def _undelivered(self, handle: SimHandle) -> None:
        lane = getattr(handle.callback, "__self__", None)
        if isinstance(lane, Pipe):
            lane.undelivered(*handle.arguments)
