"""What happened to the cluster on a run's time axis: its steps, and the states of partitions, nodes and groups.

Times are seconds since the faults began. The clients' lanes are in `RunResult.delays`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from fencepost.analysis.cluster.rebalances import GroupChanges
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.outages.outage import CLIENT_KINDS, Outage, Problem
from fencepost.base.ids import INTERNAL_TOPICS

if TYPE_CHECKING:
    from fencepost.analysis.outages.delay import Delay
    from fencepost.analysis.outages.queries.explanation import Explanation

_SHORTEST_AXIS_S = 0.001


class StepLane(NamedTuple):
    """A step and the periods in which it was active. A period of an instantaneous step has no length."""

    name: str
    text: str
    periods: tuple[tuple[float, float], ...]


class LeaderChange(NamedTuple):
    """A partition's leader and the size of its ISR, or the active controller, from `start_s` until the next change."""

    start_s: float
    leader: str
    in_sync: int
    replicas: int


class Interruption(NamedTuple):
    """A period in which a partition, the controllers or a broker had a problem."""

    start_s: float
    end_s: float
    problem: Problem


class StateLane(NamedTuple):
    """A partition, the controllers or a broker. Only a partition has a `topic`, and a broker has no `leaders`."""

    name: str
    interruptions: tuple[Interruption, ...]
    topic: str = ""
    leaders: tuple[LeaderChange, ...] = ()
    is_lower_bound: bool = False
    """Whether an interruption was not over when the run ended."""

    @property
    def longest_s(self) -> float:
        """The length of its longest interruption."""
        return max((period.end_s - period.start_s for period in self.interruptions), default=0.0)

    @property
    def longest(self) -> Amount:
        """That length, which may be a lower bound."""
        return Amount(self.longest_s, self.is_lower_bound)


class Term(NamedTuple):
    """A period in which one client of a group read a partition, or none did."""

    start_s: float
    end_s: float
    reader: str | None


class OwnerLane(NamedTuple):
    """One partition of a group, until the final healing."""

    group: str
    topic: str
    partition: int
    terms: tuple[Term, ...]

    @property
    def longest(self) -> Amount:
        """The longest time for which nobody read it. It is a lower bound if nobody did at the end."""
        gaps_s = [term.end_s - term.start_s for term in self.terms if term.reader is None]
        return Amount(max(gaps_s, default=0.0), self.terms[-1].reader is None)


@dataclass(frozen=True, slots=True)
class Timeline:
    """`states` has only subjects whose state changed. Interrupted ones are first, and brokers last among those."""

    length_s: float = _SHORTEST_AXIS_S
    steps: tuple[StepLane, ...] = ()
    states: tuple[StateLane, ...] = ()
    groups: tuple[GroupChanges, ...] = ()
    owners: tuple[OwnerLane, ...] = ()
    """Only of the groups whose members changed. Sweeps and searches measure none."""


def timeline_of(explanation: Explanation, outages: Sequence[Outage], delays: Sequence[Delay], heal_us: int) -> Timeline:
    """Return the timeline of a run. It continues past the final healing for as long as anything was waiting."""
    heal_s = explanation.seconds(heal_us)
    ends_s = [outage.end_s for outage in outages] + [delay.lane.length_s for delay in delays]
    length_s = max([_SHORTEST_AXIS_S, heal_s, *ends_s])
    states = [*_partitions(explanation, outages, length_s), *_nodes(explanation, outages, length_s)]
    cut_short = {outage.name for outage in outages if outage.is_lower_bound and outage.kind not in CLIENT_KINDS}
    states = sorted((lane._replace(is_lower_bound=lane.name in cut_short) for lane in states), key=lane_rank)
    return Timeline(length_s, tuple(_steps(explanation, heal_s)), tuple(states))


def lane_rank(lane: StateLane) -> tuple[bool, bool, bool, float]:
    """Return the sort key of `Timeline.states`."""
    is_broker = any(period.problem == "unavailable" for period in lane.interruptions)
    return not lane.interruptions, is_broker, lane.topic in INTERNAL_TOPICS, -lane.longest_s


def _steps(explanation: Explanation, heal_s: float) -> Iterator[StepLane]:
    texts: dict[str, dict[str, None]] = {}
    periods: dict[str, list[tuple[float, float]]] = {}
    for step in explanation.steps:
        start_s = explanation.seconds(step.fired_us)
        end_s = heal_s if step.ended_us is None else explanation.seconds(step.ended_us)
        if end_s >= 0:  # a running cluster also has the steps from before its mark
            texts.setdefault(step.name, {})[step.text] = None
            periods.setdefault(step.name, []).append((max(start_s, 0.0), end_s))
    for name, own_periods in periods.items():
        yield StepLane(name, "; ".join(texts[name]), tuple(own_periods))


def _partitions(explanation: Explanation, outages: Sequence[Outage], length_s: float) -> Iterator[StateLane]:
    """Of the internal topics, only a partition that had an outage and coordinates a client gets a lane."""
    with_outage = {outage.name for outage in outages if outage.kind == "partition"}
    coordinators = {key for key in explanation.coordinators() if str(key) in with_outage}
    cluster = explanation.tracker.cluster
    for key in sorted(cluster.unreadable):
        if key.topic in INTERNAL_TOPICS and key not in coordinators:
            continue
        interruptions = tuple(
            Interruption(explanation.seconds(period.began_us), explanation.seconds(period.ended_us), problem)
            for problem, period in explanation.problems_of(key)
            if not period.is_handover
        )
        leaders = tuple(
            LeaderChange(max(0.0, explanation.seconds(time_us)), leader, in_sync, replicas)
            for time_us, leader, in_sync, replicas in cluster.leaders[key]
            if explanation.seconds(time_us) < length_s
        )
        if interruptions or len(leaders) > 1:
            yield StateLane(str(key), interruptions, key.topic, leaders)


def _nodes(explanation: Explanation, outages: Sequence[Outage], length_s: float) -> Iterator[StateLane]:
    by_name: dict[str, list[Interruption]] = {}
    for outage in outages:
        if outage.kind in ("controllers", "broker"):
            by_name.setdefault(outage.name, []).append(Interruption(outage.start_s, outage.end_s, outage.problem))
    active = tuple(
        LeaderChange(max(0.0, explanation.seconds(time_us)), name, 0, 0)
        for time_us, name in explanation.tracker.cluster.active_controllers.values()
        if explanation.seconds(time_us) < length_s
    )
    for name, interruptions in by_name.items():
        is_quorum = interruptions[0].problem == "inactive"
        yield StateLane(name, tuple(interruptions), leaders=active if is_quorum else ())
