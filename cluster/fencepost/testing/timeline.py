"""The faults and notable cluster events that the report of a failed test lists."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable
from itertools import groupby
from typing import NamedTuple

from fencepost.analysis.cluster.event_text import NOTABLE, phrase
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.wording import count
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import is_internal_topic
from fencepost.base.trace.events import (
    BatchAppended,
    FollowerProgressed,
    HighWatermarkAdvanced,
    PartitionRoleChanged,
    RaftRoleChanged,
    RaftVoted,
    StepEnded,
    StepFired,
    Traced,
)
from fencepost.base.trace.faults import FaultHits
from fencepost.base.units import US_PER_SECOND

_ROUTINE = {BatchAppended, FollowerProgressed, HighWatermarkAdvanced}  # frequent, and never notable
_KEPT_MAX = 20_000
_EVENTS_SHOWN_MAX = 40


class TimelineEntry(NamedTuple):
    """One line of a timeline."""

    time_us: int
    text: str


class NotableEvents:
    """Collects notable events from a trace. Faults have their own buffer, so that other events cannot evict them."""

    def __init__(self, node_name: Callable[[int], str]) -> None:
        self._node_name = node_name
        self._fault_ids: set[str] = set()
        self._faults: deque[TimelineEntry] = deque(maxlen=_KEPT_MAX)
        self._internal_elections: deque[TimelineEntry] = deque(maxlen=_KEPT_MAX)
        self._events: deque[TimelineEntry] = deque(maxlen=_KEPT_MAX)

    def on_event(self, traced: Traced) -> None:
        """Record an event if it is notable."""
        event = traced.event
        if type(event) in _ROUTINE:
            return
        if isinstance(event, FaultHits):
            if event.final and not event.hits:
                self._faults.append(TimelineEntry(traced.time_us, describe_miss(event)))
            return
        if isinstance(event, PartitionRoleChanged) and event.role == "leader" and is_internal_topic(event.topic):
            self._internal_elections.append(TimelineEntry(traced.time_us, event.topic))
        described = phrase(event, self._node_name)
        if described is None or described.weight < NOTABLE or isinstance(event, RaftRoleChanged | RaftVoted):
            return
        entry = TimelineEntry(traced.time_us, f"{described.subject or traced.node} {described}")
        if isinstance(event, StepFired) and event.action in BY_VERB:
            self._fault_ids.add(event.step)
        if not isinstance(event, StepFired | StepEnded):
            self._events.append(entry)
        elif event.step in self._fault_ids:
            self._faults.append(entry)

    def fault_lines(self, since_us: int) -> list[str]:
        """Return the faults, with times relative to `since_us`."""
        return section("Faults", self._faults, since_us) or ["Faults: none"]

    def lines(self, since_us: int) -> list[str]:
        """Return the faults, then the latest events, with times relative to `since_us`."""
        return [*self.fault_lines(since_us), *self.event_lines(since_us)]

    def event_lines(self, since_us: int) -> list[str]:
        """Return the latest events, with times relative to `since_us`."""
        internal = Counter(entry.text for entry in self._internal_elections if entry.time_us >= since_us)
        shown = []
        for text, same in groupby(
            (event for event in self._events if event.time_us >= since_us), lambda event: event.text
        ):
            first, *repeats = same  # a retrying client gets the same error repeatedly
            shown.append(TimelineEntry(first.time_us, f"{text} ({len(repeats) + 1} times)") if repeats else first)
        omitted = [count(len(shown) - _EVENTS_SHOWN_MAX, "earlier event")] if len(shown) > _EVENTS_SHOWN_MAX else []
        omitted += [f"{count(number, 'leader election')} in {topic}" for topic, number in internal.items()]
        return [
            *section("Cluster events", shown[-_EVENTS_SHOWN_MAX:], since_us),
            *([f"Not shown: {', '.join(omitted)}"] if omitted else []),
        ]


def section(title: str, entries: Iterable[TimelineEntry], since_us: int) -> list[str]:
    """Format the entries from `since_us` on under a title. Returns nothing if there are none."""
    recent = (entry for entry in entries if entry.time_us >= since_us)
    lines = [f"{(entry.time_us - since_us) / US_PER_SECOND:9.3f} s  {entry.text}" for entry in recent]
    return [f"{title}:", *lines] if lines else []
