"""How often the controllers voted, and how long that took."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import NamedTuple

from fencepost.analysis.outages.periods import Period
from fencepost.base.trace.events import RaftRoleChanged, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import to_seconds


class Elections(NamedTuple):
    """`terms` counts the Raft terms that had a candidate, so a split vote adds one."""

    terms: int
    longest_s: float


def elections_of(trace: Sequence[Traced], inactive: Sequence[Period], fault_phase: Period) -> Elections:
    """Measure the election that ends each period without an active controller.

    It begins when the first voter asks for pre-votes or votes. If the candidate itself deposed a working controller,
    that request came before the period. Only the time in the fault phase counts.
    """
    terms = set()
    requests_us = []
    pre_vote_us: dict[str, int] = {}
    candidacy_us: dict[str, int] = {}
    wins_us, winning_requests_us = [], []
    for traced in select(trace, RaftRoleChanged):
        event = traced.event
        if traced.time_us < fault_phase.began_us:
            continue
        if event.role == "pre-candidate":
            requests_us.append(traced.time_us)
            pre_vote_us[traced.node] = traced.time_us
        elif event.role == "candidate":
            requests_us.append(traced.time_us)
            candidacy_us[traced.node] = pre_vote_us.pop(traced.node, traced.time_us)
            if traced.time_us < fault_phase.ended_us:
                terms.add(event.term)
        elif event.role == "leader" and traced.node in candidacy_us:
            wins_us.append(traced.time_us)
            winning_requests_us.append(candidacy_us.pop(traced.node))
        else:
            pre_vote_us.pop(traced.node, None)
    longest_us = 0
    for period in inactive:
        starts_us = requests_us[_within(requests_us, period)] + winning_requests_us[_within(wins_us, period)]
        ended_us = min(period.ended_us, fault_phase.ended_us)
        longest_us = max(longest_us, ended_us - min(starts_us, default=ended_us))
    return Elections(len(terms), to_seconds(longest_us))


def _within(times_us: Sequence[int], period: Period) -> slice:
    return slice(bisect_left(times_us, period.began_us), bisect_right(times_us, period.ended_us))
