"""Follows a running cluster through the code that feeds the web UI, and keeps what the screen needs."""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.wording import first_few_text
from fencepost.base.ids import TopicPartition, is_internal_partition
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.fault_text import targets_text
from fencepost.lab.errors import LabError
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.supervisor.samples import list_samples
from fencepost.ui.live.present import ShownPartitions
from fencepost.ui.live.recordings import Recording
from fencepost.ui.live.tail import follow_cluster

RATE_SPAN_MIN_S = 1.5
"""A rate is unknown until its counter has been observed for this long."""

_RATE_SPAN_S = 5.0
_REPEAT_S = 3.0
_EVENTS_MAX = 100
_BATCHES_MAX = 200
_MARKS_SHOWN = ("isr", "fenced", "loss")
"""The marks of the timeline that no event's sentence repeats."""


@dataclass(frozen=True, slots=True)
class Event:
    """A notable event. Identical ones are counted in `repeats`, and have the time of the last one."""

    time_s: float
    text: str
    tone: str
    repeats: int = 1


class ClusterWatch(Recording):
    """Takes the messages that a browser would receive. `state` is empty until `is_open`."""

    has_charts = False

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name
        self.shown: ShownPartitions | None = None
        self.bootstrap = ""
        self.is_open = False
        self.now_us = 0
        self.samples: list[dict[str, Any]] = []
        self.events: deque[Event] = deque(maxlen=_EVENTS_MAX)
        """Oldest first."""
        self._opened_s = time.time()
        self._batches: defaultdict[str, deque[tuple[int, int, str]]] = defaultdict(lambda: deque(maxlen=_BATCHES_MAX))
        self._counts: deque[tuple[float, dict[str, int]]] = deque()

    @property
    def is_followed(self) -> bool:
        """Always true, because the screen does not disconnect."""
        return True

    async def follow_cluster(self) -> None:
        """Update the state until cancelled. Raises LabError when the cluster has stopped."""
        self.events.extend(_earlier_events(await asyncio.to_thread(send_command, self.name, "fault-history")))
        while True:
            try:
                await follow_cluster(self.name, self, self.shown)
            except LabError:
                if not self.is_open:
                    raise
            self.is_open = False  # the trace ended while this process was suspended, or the cluster restarted
            self._counts.clear()

    async def refresh_samples(self) -> None:
        """Read the sample clients, which are listed even while they are down."""
        try:
            self.samples = await asyncio.to_thread(list_samples, self.name)
        except LabError:  # `follow_cluster` reports a cluster that has stopped
            self.samples = []

    def add(self, message: Mapping[str, Any]) -> None:
        """Take one message. `state` has already changed."""
        if "head" in message:
            self.bootstrap, self._opened_s = message["head"]["bootstrap"], message["head"]["opened_ms"] / 1000
        if "state" in message:
            self.is_open, self.now_us = True, 0
        self.now_us = max(self.now_us, message.get("now", 0))
        self._add_batches(message)
        for frame in message.get("steps", ()):
            self.now_us = max(self.now_us, frame["t"])
            self._add_batches(frame)
            if (existing := frame.get("changes", {}).get("partitions")) is not None:
                for deleted in self._batches.keys() - set(existing):
                    del self._batches[deleted]
            for text, tone in _sentences(frame):
                self._add_event(self._opened_s + frame["t"] / US_PER_SECOND, text, tone)

    def describe_shown(self) -> None:
        """Complete the state before it is drawn, because other partitions may have become the worst."""
        if self.shown is not None and self.describe is not None:
            self.describe(map(TopicPartition.parse, self.shown(self.state)))

    def value_at(self, partition: str, offset: int, epoch: int | None = None) -> tuple[int, str] | None:
        """Return the offset and value of the first record in the newest batch that starts at or before `offset`."""
        for first, batch_epoch, value in reversed(self._batches.get(partition, ())):
            if first <= offset and epoch in (None, batch_epoch):
                return first, value
        return None

    def count_records(self, now_s: float) -> None:
        """Note the clients' counters, from which rates are calculated."""
        names = [*(row["client"] for row in self.state.get("connected") or ()), *(row["name"] for row in self.samples)]
        keys = [f"client/{name}/{counter}" for name in names for counter in ("acked", "read")]
        counts = {key: self.state.get(key) or 0 for key in keys}
        for client in self.state.get("connected") or ():
            counts |= {key: self.state.get(key) or 0 for key in (*client["counters"], *client["positions"].values())}
        self._counts.append((now_s, counts))
        while len(self._counts) > 2 and now_s - self._counts[1][0] >= _RATE_SPAN_S:
            self._counts.popleft()

    def rate(self, counters: Iterable[str]) -> float | None:
        """Return how fast these state keys have grown together, or None if one has not been observed long enough."""
        total = 0.0
        for key in counters:
            values = [(time_s, counts[key]) for time_s, counts in self._counts if key in counts]
            if not values or values[-1][0] - values[0][0] < RATE_SPAN_MIN_S:
                return None
            (first_s, first), (last_s, last) = values[0], values[-1]
            total += max(0, last - first) / (last_s - first_s)
        return total

    def _add_batches(self, part: Mapping[str, Any]) -> None:
        for partition, first, _, epoch, _, action, *details in part.get("records", ()):
            if action == "batch":
                self._batches[partition].append((first, epoch, details[0].get("value") or ""))

    def _add_event(self, time_s: float, text: str, tone: str) -> None:
        """A client that retries gets the same error every second, which would crowd out the other events."""
        recent = (event for event in self.events if event.text == text and time_s - event.time_s < _REPEAT_S)
        earlier = next(recent, None)
        if earlier is not None:
            self.events.remove(earlier)
        self.events.append(Event(time_s, text, tone, 1 if earlier is None else earlier.repeats + 1))


def _earlier_events(steps: list[dict[str, Any]]) -> list[Event]:
    """Describe the faults before the watch began. A cluster has no trace then, but its supervisor remembers them."""
    events = []
    for step in steps:
        text = f"{step['id']}: {step['verb']} {targets_text(step) or ', '.join(step['selectors'])}".rstrip()
        events.append(Event(step["since_ms"] / 1000, text, "lab"))
        if step["ended_ms"] is not None:
            events.append(Event(step["ended_ms"] / 1000, f"{step['id']}: healed", "lab"))
    return sorted(events, key=lambda event: event.time_s)


def _sentences(frame: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the text and tone of what is notable in a frame. One mark stands for all partitions that share its text."""
    if frame.get("weight"):
        yield frame["text"], frame["tone"]
    subjects: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    for kind, text, subject, *_ in frame.get("marks", ()):
        if kind in _MARKS_SHOWN and not is_internal_partition(subject):
            subjects[kind, text].append(subject)
    for (kind, text), names in subjects.items():
        where = first_few_text(names, 1)
        yield f"{where}: {text}" if where else text, "control" if kind == "isr" else "bad"
