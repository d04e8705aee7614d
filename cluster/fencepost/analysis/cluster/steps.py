"""The one record of a run's steps: when each fired and ended, whether it was rejected, and what it hit.

A repeated step fires as `crash`, `crash/2` and so on. Queries take the base ID, `crash`. Their `firing` counts from 0.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import product
from math import inf

from msgspec import Struct

from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.analysis.cluster.network import Network, whole_cuts
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.trace.clients import ClientConnected, HandshakeFailed, RequestThrottled
from fencepost.base.trace.events import REFUSED, TIMED_OUT, StepEnded, StepFired, Traced, base_step
from fencepost.base.trace.faults import FaultHits, HealingBegan
from fencepost.base.trace.selection import select

_SKEW_US = 500_000
"""On real processes, steps with equal times fire and end one after the other."""


class StepExecution(Struct):
    """One execution of a step. It has no end while its fault is active, or if its action has no duration."""

    event: StepFired
    fired_us: int
    ended_us: int | None = None
    healing_us: int | None = None
    """When the healing of its fault began."""

    def spans(self, other: StepExecution) -> bool:
        """Whether it was active for as long as another one."""
        end_us, other_end_us = (inf if one.ended_us is None else one.ended_us for one in (self, other))
        return self.fired_us <= other.fired_us + _SKEW_US and other_end_us <= end_us + _SKEW_US

    def is_covered_by(self, others: Iterable[StepExecution]) -> bool:
        """Whether it cuts links, and other faults stopped all calls on them throughout. It then needs no hit.

        A cut can be written as one step for each direction. If no request passes, the second has no response to hit.
        """
        pairs = (pair for cut in whole_cuts(self.event) for pair in product(cut.sources, cut.targets))
        if not (links := [(source, target) for source, target in pairs if source != target]):
            return False
        # Each name is compared as it is written, because it is not known here which ones are clients.
        names = {name for link in links for name in link} - {ANY_CLIENT}
        network = Network((other.event for other in others if other.spans(self)), names)
        return not any(network.can_call(*link) for link in links)


class Steps:
    """The steps so far."""

    def __init__(self) -> None:
        self.executions: dict[str, StepExecution] = {}
        """By the ID of each execution, in order."""
        self.timed_out: dict[str, None] = {}
        """The steps whose condition or selector did not match in time."""
        self.refused: dict[str, str] = {}
        """The operator steps that the cluster rejected, each with its outcome."""
        self.outcomes: dict[str, str] = {}
        """By the ID of each execution that has ended or timed out."""
        self.hits: dict[str, int] = {}
        """The most hits that an execution of each step has reported so far."""
        self._by_step: dict[str, list[StepExecution]] = {}
        self._ended_us: dict[str, int] = {}
        self._handshakes: dict[str, int] = {}  # by the ID of each active `expire-certificate`
        self._throttled_us: dict[tuple[str, bool, int], int] = {}  # the last time, by client, is_produce and limit
        self._final_hits: list[tuple[int, FaultHits]] = []
        self.handlers: Handlers = {
            StepFired.kind: self._on_fired,
            HealingBegan.kind: self._on_healing,
            StepEnded.kind: self._on_ended,
            FaultHits.kind: self._on_hits,
            RequestThrottled.kind: self._on_throttled,
            HandshakeFailed.kind: self._on_handshake,
            ClientConnected.kind: self._on_handshake,
        }

    @classmethod
    def of(cls, trace: Iterable[Traced]) -> Steps:
        """Return the steps of a whole trace."""
        steps = cls()
        for traced in select(trace, StepFired, HealingBegan, StepEnded, FaultHits, HandshakeFailed, ClientConnected):
            dispatch(steps.handlers, traced)
        return steps

    def _on_fired(self, traced: Traced, event: StepFired) -> None:
        execution = self.executions[event.step] = StepExecution(event, traced.time_us)
        self._by_step.setdefault(base_step(event.step), []).append(execution)
        if event.action == "expire-certificate":
            self._handshakes[event.step] = 0

    def _on_handshake(self, traced: Traced, event: HandshakeFailed | ClientConnected) -> None:
        """Count a hit of an expired certificate, which affects only new connections."""
        for step in self._handshakes:
            self._handshakes[step] += traced.node in self.executions[step].event.targets

    def _on_throttled(self, traced: Traced, event: RequestThrottled) -> None:
        self._throttled_us[event.client, event.api == "Produce", event.limit] = traced.time_us

    def _on_hits(self, traced: Traced, event: FaultHits) -> None:
        step = base_step(event.step)
        self.hits[step] = max(event.hits, self.hits.get(step, 0))
        if event.final:
            self._final_hits.append((traced.time_us, event))

    def _on_healing(self, traced: Traced, event: HealingBegan) -> None:
        execution = self.executions.get(event.step)
        if execution is not None and execution.ended_us is None and execution.healing_us is None:
            execution.healing_us = traced.time_us

    def _on_ended(self, traced: Traced, event: StepEnded) -> None:
        time_us = traced.time_us
        if (hits := self._handshakes.pop(event.step, None)) is not None:
            reason = "" if hits else "hit nothing: no new connection needed the certificate"
            self._on_hits(traced, FaultHits(event.step, hits, final=True, reason=reason))
        self.outcomes.setdefault(event.step, event.outcome)
        if event.step in self.executions and self.executions[event.step].ended_us is None:
            self.executions[event.step].ended_us = time_us
        if event.outcome == TIMED_OUT:
            self.timed_out[base_step(event.step)] = None
            return
        self._ended_us.setdefault(base_step(event.step), time_us)
        if event.outcome.startswith(REFUSED):
            self.refused.setdefault(base_step(event.step), event.outcome)

    def execution(self, step: str, firing: int = 0) -> StepExecution | None:
        """Return an execution of a step, if it has fired."""
        executions = self._by_step.get(step, ())
        return executions[firing] if firing < len(executions) else None

    def fired_us(self, step: str, firing: int = 0) -> int | None:
        """Return when a step fired."""
        execution = self.execution(step, firing)
        return None if execution is None else execution.fired_us

    def ended_us(self, step: str, firing: int = 0) -> int | None:
        """Return when an execution of a step ended. A timeout is not an end."""
        if not firing:  # a rejected step ends without having fired
            return self._ended_us.get(step)
        execution = self.execution(step, firing)
        return None if execution is None else execution.ended_us

    def active_until_us(self, step: str, firing: int = 0) -> int | None:
        """Return until when a step's fault was in effect on every node, if that time has come."""
        execution = self.execution(step, firing)
        if execution is None or execution.healing_us is None:
            return self.ended_us(step, firing)
        return execution.healing_us

    def times_fired(self, step: str) -> int:
        """Return how often a step has fired."""
        return len(self._by_step.get(step, ()))

    def has_throttled(self, client: str | None, limit: int, since_us: int, *, is_produce: bool) -> bool:
        """Whether a quota of `limit` bytes per second has delayed a request of a client, or of any, since a time."""
        return any(
            client in (None, name) and quota == [is_produce, limit] and time_us >= since_us
            for (name, *quota), time_us in self._throttled_us.items()
        )

    def misses(self, since_us: int = 0) -> dict[str, FaultHits]:
        """Return the steps whose faults ended since a time without a hit, each with the clients that were seen."""
        totals: dict[str, FaultHits] = {}
        for event in (event for time_us, event in self._final_hits if time_us >= since_us):
            step = base_step(event.step)
            before = totals.get(step, FaultHits(step, 0))
            seen = tuple(dict.fromkeys((*before.clients_seen, *event.clients_seen)))
            totals[step] = FaultHits(step, before.hits + event.hits, clients_seen=seen, final=True, reason=event.reason)
        return {step: total for step, total in totals.items() if not (total.hits or self._is_part_of_a_cut(step))}

    def _is_part_of_a_cut(self, step: str) -> bool:
        with_hits = [one for name, one in self.executions.items() if self.hits.get(base_step(name))]
        executions = self._by_step.get(step, ())
        return bool(executions) and all(execution.is_covered_by(with_hits) for execution in executions)
