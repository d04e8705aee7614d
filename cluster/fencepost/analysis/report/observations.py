"""Chooses the events that a result lists under its lanes: what clients saw, and the states of the cluster.

Steps have lanes, and obstacles and failed sends have sentences, so none of those is listed again.
"""

from __future__ import annotations

from itertools import zip_longest

from fencepost.analysis.outages.outage import Outage, OutageEvent
from fencepost.analysis.report.result import RunResult


def ranked_events(result: RunResult) -> list[OutageEvent]:
    """Return the events of each subject's longest outage. Subjects take turns, so that a prefix covers several."""
    with_lane = {lane.name for lane in result.timeline.states}
    longest: dict[tuple[str, str], Outage] = {}
    for outage in result.outages:
        if not outage.is_internal or outage.name in with_lane:
            longest.setdefault((outage.kind, outage.topic or outage.name), outage)
    by_text: dict[str, OutageEvent] = {}
    for turn in zip_longest(*map(_ranked, longest.values())):
        for event in filter(None, turn):
            by_text.setdefault(event.text.removesuffix(f" ({event.count:,} times)"), event)
    return list(by_text.values())


def _ranked(outage: Outage) -> list[OutageEvent]:
    """The longest states come first, then the most frequent errors."""
    events = [event for event in outage.events if _is_listed(event)]
    return sorted(events, key=lambda event: (-event.lasted_s, -event.count))


def _is_listed(event: OutageEvent) -> bool:
    return event.kind != "fault" and event.obstacle is None and not event.is_failed_send


def in_order(events: list[OutageEvent]) -> list[OutageEvent]:
    """Sort events by time."""
    return sorted(events, key=lambda event: event.at_s)
