"""An injected fault, and its report of what it has affected."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE
from fencepost.base.fault_hits import Hits
from fencepost.base.trace.faults import FaultHits
from fencepost.lab.faults.instances import Rollout
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import Rules
from fencepost.lab.quantities import seconds_text
from fencepost.lab.targets import damage

DOWN = tuple(kind.verb for kind in CATALOGUE if kind.takes_down)
"""The verbs that take a node down."""

NEED_EFFECT = (*(kind.verb for kind in CATALOGUE if kind.interrupts_process), "bit-rot", "expire-timer")
"""Verbs that must change one of their targets. Starting or resuming what already runs omits no fault."""

NEED_RUNNING_NODE = ("clock", "disconnect")
"""A node uses its clock and its network all the time, so these hit each target that runs while they are active."""


@dataclass(slots=True)
class FaultRecord:
    """An injected fault. `targets` are those that it still affects; `hits` is None if it does not count them."""

    fault_id: str
    order: ResolvedFault
    targets: tuple[str, ...]
    non_clients: tuple[str, ...]
    now_us: Callable[[], int]
    began_us: int = 0
    ended_us: int | None = None
    rules: Rules = field(default_factory=Rules)
    hits: Hits | None = None
    has_hit: bool = False
    reached: dict[str, bool] = field(default_factory=dict)
    """The targets whose process or files it has acted on, and whether that changed them."""
    out_of_sync: str = ""
    """The broker at which a rolling restart stopped, because it did not rejoin in time."""
    rollout: Rollout = field(default_factory=Rollout)
    replaced: list[str] = field(default_factory=list)
    """The instances whose replacements a surge has started, and that it has yet to stop."""
    shutdowns: list[asyncio.Task[None]] = field(default_factory=list)
    """The shutdowns of replaced instances, which run beside the rest of the rollout."""
    spent: asyncio.Event = field(default_factory=asyncio.Event)
    flips: dict[str, tuple[damage.Flip, ...]] = field(default_factory=dict)
    origin: Mapping[str, Any] = field(default_factory=dict)
    """How and when it was requested, as JSON values, if that must outlive this process."""
    task: asyncio.Task[None] | None = None
    turn: asyncio.Lock = field(default_factory=asyncio.Lock)  # healing waits until injection has finished

    @property
    def verb(self) -> str:
        """The fault's verb in the catalogue."""
        return self.order.verb

    def report(self, *, final: bool = False) -> FaultHits:
        """Return the fault's hits so far."""
        if self.verb in NEED_EFFECT:
            reason = self._shortfall()
            return FaultHits(self.fault_id, 0 if reason else sum(self.reached.values()), final=final, reason=reason)
        if self.verb in NEED_RUNNING_NODE:
            reason = "" if self.reached else f"hit nothing: {', '.join(self.order.names)} did not run meanwhile"
            return FaultHits(self.fault_id, len(self.reached), final=final, reason=reason)
        hits = self.hits or Hits()
        if BY_VERB[self.verb].group == "disk":
            reason = "" if hits.count else f"hit no disk operation on {', '.join(self.order.names)}"
            return FaultHits(self.fault_id, hits.count, final=final, reason=reason)
        hit = tuple(name for name in hits.peers_hit if name not in self.non_clients)
        seen = tuple(name for name in hits.peers_seen | hits.peers_hit if name not in self.non_clients)
        if final and self._lasted_us < self.order.idle_us:
            reason = f"lasted {seconds_text(self._lasted_us)}, less than its idle of {seconds_text(self.order.idle_us)}"
            return FaultHits(self.fault_id, 0, clients_seen=seen, final=True, reason=reason)
        return FaultHits(self.fault_id, hits.count, hit, seen, final)

    @property
    def _lasted_us(self) -> int:
        return (self.now_us() if self.ended_us is None else self.ended_us) - self.began_us

    @property
    def is_counting(self) -> bool:
        """Whether the fault's effect accumulates while it is active, and is therefore reported when it ends."""
        return self.hits is not None or self.task is not None or self.verb in NEED_RUNNING_NODE

    @property
    def has_missed(self) -> bool:
        """Whether the fault is known to have had no effect so far."""
        return (self.is_counting or self.verb in NEED_EFFECT) and not self.report(final=True).hits

    def _shortfall(self) -> str:
        names = self.order.names
        if self.out_of_sync:
            return f"stopped, because {self.out_of_sync} was not back in sync within {self.order.seconds('rejoin'):g}s"
        if left := [name for name in names if name not in self.reached]:
            return f"did not reach {', '.join(left)}"
        if any(self.reached.values()):
            return ""
        if self.verb == "expire-timer":
            return f"found no election timer on {', '.join(names)}: only a running voter that does not lead has one"
        if self.verb == "damage":
            return f"changed no file on {', '.join(names)}"
        if self.verb == "bit-rot":
            return f"found no matching file on {', '.join(names)}"
        return f"changed nothing: {', '.join(names)} {'was' if len(names) == 1 else 'were'} not running"
