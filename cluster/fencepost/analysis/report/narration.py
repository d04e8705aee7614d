"""Lists what changes in a run: change by change while it happens, and as the full list of its moments."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter

from fencepost.analysis.moments.change import MOMENT_S, Change, Moment, Role, described, stated
from fencepost.analysis.moments.cluster import ClusterChanges, changes_between, settled
from fencepost.analysis.outages.outage import OutageEvent
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.wording import count, listed
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import LoadStopped, PhaseBegan, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND

_PARTITIONS_MAX = 3
"""One crash can change hundreds of partitions. A live run follows only the first few that change."""

_CLIENTS_MAX = 4
_TEXT_LENGTH_MAX = 400
_TIME_WIDTH = 11
_NARRATED_PHASES = ("faults", "heal", "recover")
_ALIKE_S = 1.0
"""Partitions that do the same within this time move together."""


class Narrator:
    """Turns the trace of a live run into lines for people. `clients` has a sentence about each client."""

    def __init__(self, node_ids: Mapping[str, int], clients: Sequence[str]) -> None:
        self._changes = ClusterChanges({number: name for name, number in node_ids.items()})
        self._clients = clients
        self._phase = "start"
        self._changed: list[str] = []

    def lines(self, traced: Traced) -> list[str]:
        """Return the lines about the trace's next event. Most events have none."""
        if isinstance(traced.event, PhaseBegan):
            self._phase = traced.event.phase
            if self._phase == "faults":
                self._changes.began_us = traced.time_us
                return [line for text in self._introduction() for line in wrapped(shown(text), 0, 2)]
        changes = self._changes.apply(traced)
        if not changes or self._phase not in _NARRATED_PHASES:
            return []
        text = self._text(changes)
        return timed_lines([Moment(changes[0].at_s, text)]) if text else []

    def _introduction(self) -> Iterator[str]:
        nodes = [
            f"{count(len(names), role)} ({', '.join(names)})"
            for role in ("broker", "controller")
            if (names := self._changes.nodes_with(role))
        ]
        if nodes:  # the trace of Apache Kafka has no roles
            yield f"The cluster has {listed(nodes)}."
        yield " ".join(self._clients) if len(self._clients) <= _CLIENTS_MAX else f"{len(self._clients)} clients run."

    def _text(self, changes: Sequence[Change]) -> str:
        partition = changes[0].partition
        if partition and partition not in self._changed and len(self._changed) <= _PARTITIONS_MAX:
            self._changed.append(partition)
            if len(self._changed) > _PARTITIONS_MAX:
                return "More partitions change, and are not listed here."
        is_followed = not partition or partition in self._changed[:_PARTITIONS_MAX]
        return shown(described(changes), _TEXT_LENGTH_MAX) if is_followed else ""


def moments_of(trace: Sequence[Traced], names: Mapping[int, str], start_us: int, end_us: int) -> tuple[Moment, ...]:
    """Return what changed in a finished run, from the start of its faults until the final healing at `end_us`."""
    changes = settled(changes_between(trace, names, start_us, end_us))
    for traced in select(trace, LoadStopped):
        stop_s = (traced.time_us - start_us) / US_PER_SECOND
        if any(change.at_s > stop_s + _ALIKE_S for change in changes):
            changes.append(stated(stop_s, Role.DETAIL, "The load stops, and the run goes on in overtime."))
    moments = (_moment(together) for together in _simultaneous(sorted(changes, key=attrgetter("at_s"))))
    return tuple(_with_repeats(list(repeats)) for _, repeats in groupby(moments, key=attrgetter("text")))


def _simultaneous(changes: Iterable[Change]) -> list[list[Change]]:
    moments: list[list[Change]] = []
    for change in changes:
        if moments and _belongs_to(moments[-1], change):
            moments[-1].append(change)
        else:
            moments.append([change])
    return moments


def _belongs_to(moment: Sequence[Change], change: Change) -> bool:
    """A fault shares its moment only with other faults, and a further leader has a line of its own."""
    since_s, roles = change.at_s - moment[0].at_s, (moment[-1].wording.role, change.wording.role)
    elections = (each for each in moment if each.partition == change.partition and each.is_election)
    is_successor = change.is_election and any(each.who != change.who for each in elections)
    if is_successor:
        return False
    if Role.FAULT in roles:
        return since_s <= MOMENT_S and change.wording == moment[-1].wording
    return since_s <= (_ALIKE_S if change.wording == moment[-1].wording else MOMENT_S)


def _moment(changes: Sequence[Change]) -> Moment:
    return Moment(round(changes[0].at_s, 3), shown(described(changes), _TEXT_LENGTH_MAX))


def _with_repeats(repeats: Sequence[Moment]) -> Moment:
    first, last = repeats[0], repeats[-1]
    more = f" ({len(repeats):,} times, until {last.at_s:.1f}s)" if len(repeats) > 1 else ""
    return first._replace(text=first.text + more)


def timed_lines(events: Iterable[OutageEvent | Moment]) -> list[str]:
    """Return the terminal's lines for some events."""
    return [line for event in events for line in wrapped(f"{event.at_s:5.1f}s  {event.text}", 3, _TIME_WIDTH)]
