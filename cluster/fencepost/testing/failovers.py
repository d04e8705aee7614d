"""Finds the failovers that no fault caused, such as that of a broker which a busy machine has stalled.

A broker is fenced when its heartbeats stop, and a controller is replaced when the other voters miss it. A fault can
cause that only if it affects that broker, a controller or a link between them. If one did, nothing is reported.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from itertools import permutations

from fencepost.analysis.cluster.faults import sides_of
from fencepost.base.config.configs import Configs
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace import events
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.spec import ClusterSpec
from fencepost.testing.timeline import TimelineEntry

_KEPT_MAX = 1000
_ONLY_FOR_CLIENTS = ("fail", "lose-reply")
_TIMEOUTS = ("broker.session.timeout.ms", "controller.quorum.fetch.timeout.ms", "controller.quorum.election.timeout.ms")


class UnplannedFailovers:
    """Follows a trace. `node_name` also knows the brokers that are added later."""

    def __init__(self, spec: ClusterSpec, node_name: Callable[[int], str]) -> None:
        self._profile = spec.profile
        self._controllers = frozenset(spec.controllers)
        self._node_name = node_name
        configs = Configs.of(spec.properties, spec.profile)
        # Timers that began during a fault can expire after it. They are randomized up to twice their length.
        self._aftermath_us = 2 * 1000 * sum(map(configs.integer, _TIMEOUTS))
        self._active: dict[str, set[str]] = {}  # the affected nodes, by fault
        self._affected_until_us: dict[str, int] = {}
        self._metadata_offsets: dict[int, int] = {}  # of each broker's latest fencing, which every node reports
        self._found: deque[TimelineEntry] = deque(maxlen=_KEPT_MAX)

    def on_event(self, traced: events.Traced) -> None:
        """Apply the next event."""
        now_us = traced.time_us
        match event := traced.event:
            case events.StepFired() if kind_of(event.action).is_lasting:
                self._active[event.step] = self._affected_by(event)
            case events.StepFired():
                self._affect(self._affected_by(event), now_us)
            case events.StepEnded():
                self._affect(self._active.pop(event.step, ()), now_us)
            case events.NodeFaulted(reason=""):
                self._affect([event.target], now_us)
            case events.NodeStarted() if traced.node in self._affected_until_us:  # a restart can take any time
                self._affect([traced.node], now_us)
            case events.ControllerActivated() if self._is_any_affected(self._controllers, now_us):
                self._affect([traced.node], now_us)  # it begins new sessions for the brokers
            case events.ControllerActivated():
                self._found.append(TimelineEntry(now_us, f"{traced.node} was elected as the active controller"))
            case events.BrokerStateChanged(state="fenced"):
                self._on_fenced(event, now_us)

    def since(self, since_us: int) -> list[str]:
        """Describe the failovers of a test that began at some time."""
        longer = {"fast": "steady", "steady": "kafka"}.get(self._profile)
        remedy = f" The profile {longer} tolerates longer stalls." if longer else ""
        return [
            f"{text} {(time_us - since_us) / US_PER_SECOND:.1f} s into the test, but no fault caused that. "
            f"A busy machine may have stalled a node.{remedy}"
            for time_us, text in self._found
            if time_us >= since_us
        ]

    def _on_fenced(self, event: events.BrokerStateChanged, now_us: int) -> None:
        if event.metadata_offset > self._metadata_offsets.get(event.broker, -1):
            self._metadata_offsets[event.broker] = event.metadata_offset
            broker = self._node_name(event.broker)
            if not self._is_any_affected([broker, *self._controllers], now_us):
                self._found.append(TimelineEntry(now_us, f"{broker} was fenced"))

    def _affected_by(self, fault: events.StepFired) -> set[str]:
        """Return the nodes that a fault can keep from a controller."""
        if fault.action in _ONLY_FOR_CLIENTS:
            return set()
        if fault.action in ("add-controller", "remove-controller"):
            return set(self._controllers)
        sides = sides_of(fault)
        if len(sides) < 2:
            return set(fault.targets)
        return {
            node for side, other in permutations(sides, 2) if self._controllers.intersection(other) for node in side
        }

    def _affect(self, nodes: Iterable[str], now_us: int) -> None:
        self._affected_until_us.update(dict.fromkeys(nodes, now_us + self._aftermath_us))

    def _is_any_affected(self, nodes: Iterable[str], now_us: int) -> bool:
        under_fault = {node for affected in self._active.values() for node in affected}
        return any(node in under_fault or now_us <= self._affected_until_us.get(node, -1) for node in nodes)
