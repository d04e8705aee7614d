"""Measures `delay(PRODUCER -> READER)`: the wait of each record from its first send to the end of its chain.

A record has one of these states:

    arrived   A reader at the end has finished a copy. The first such time ends its wait.
    waiting   It or a copy is in a producer, or in a log ahead of its next reader. Its wait counts until now.
    dropped   It was acknowledged, and every copy is lost or was passed over. Its wait has no end.

A record that was never acknowledged, and has not arrived, has no wait here. Its producer may have given up on it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Literal, NamedTuple

from fencepost.analysis.clients.journeys import Journeys, Path
from fencepost.analysis.clients.model import Send
from fencepost.analysis.outages.queries.limits import Longest, nearest_rank
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import WHOLE_RUN, Window
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import Traced


@dataclass(frozen=True, slots=True)
class Chain:
    """The built-in clients between a producer and a reader. `producers`, `copiers` and `readers` are instances."""

    source: str
    end: str
    """The name of a group, or else of a consumer."""
    is_end_group: bool
    producers: frozenset[str]
    copiers: frozenset[str]
    readers: frozenset[str]

    @property
    def end_text(self) -> str:
        """Its end as a sentence names it."""
        return f"group {shown(self.end)}" if self.is_end_group else shown(self.end)


class ChainWait(NamedTuple):
    """The wait of one record. `path` leads to the copy that arrived, or else to the furthest one."""

    state: Literal["arrived", "waiting", "dropped"]
    path: Path
    ended_us: int

    @property
    def began_us(self) -> int:
        """When its producer was called."""
        return self.path[0].called_us

    @property
    def length_us(self) -> int:
        """A lower bound, unless it has arrived."""
        return self.ended_us - self.began_us


class ChainWaits:
    """The waits through the chains of one run. They are measured again if its trace has grown."""

    def __init__(self, trace: Sequence[Traced], tracker: OutageTracker) -> None:
        self._trace, self._tracker = trace, tracker
        self._journeys, self._measured_events = Journeys(()), 0
        self._waits: dict[Chain, list[ChainWait]] = {}

    @property
    def journeys(self) -> Journeys:
        """What became of the records so far."""
        if self._measured_events != len(self._trace):
            self._journeys, self._measured_events = Journeys(self._trace), len(self._trace)
            self._waits.clear()
        return self._journeys

    def waits(self, chain: Chain, window: Window) -> list[ChainWait]:
        """Return the waits that a window includes, in the order of their sends."""
        journeys = self.journeys
        if chain not in self._waits:
            self._waits[chain] = list(_Measurement(journeys, self._tracker, chain).waits())
        return [wait for wait in self._waits[chain] if window.includes(wait.began_us, wait.ended_us, OUTAGE_US)]

    def delay(self, chain: Chain, window: Window, fraction: float | None) -> Longest:
        """Return the longest wait in a window, or a quantile, to which probes do not count."""
        waits = self.waits(chain, window)
        if not waits:
            reason = f"no record of {shown(chain.source)} reached {chain.end_text}"
            return Longest(0, reason, is_missing=window != WHOLE_RUN)
        if fraction is not None:
            waits_counted = [wait for wait in waits if not wait.path[0].is_probe] or waits
            length_us = nearest_rank(sorted(wait.length_us for wait in waits_counted), fraction)
        else:
            length_us = max(wait.length_us for wait in waits)
        if any(wait.state == "waiting" for wait in waits):
            reason = f"records of {shown(chain.source)} were still on their way to {chain.end_text}"
            return Longest(length_us, reason, is_open=True)
        return Longest(length_us)

    def last_stored(self, wait: ChainWait) -> Send:
        """Return the furthest record on a path that the final read found, or else its origin."""
        stored = (send for send in reversed(wait.path) if self.journeys.final_offsets(send))
        return next(stored, wait.path[0])

    def late_reader(self, chain: Chain, send: Send) -> Reader | None:
        """Return a reader of a chain that had no committed offset, and so began after a record."""
        readers = (reader for reader in _readers_of(self._tracker, chain) if send.partition in reader.positions)
        late = (one for one in readers if one.positions[send.partition].delays.has_started_beyond(send.offset))
        return next(late, None) if send.offset >= 0 else None


def _readers_of(tracker: OutageTracker, chain: Chain) -> list[Reader]:
    """Return the groups and consumers of a chain that have started, including those of its copiers."""
    names = chain.copiers | chain.readers
    return [reader for reader in tracker.reads.readers() if not names.isdisjoint(reader.names)]


class _Measurement:
    def __init__(self, journeys: Journeys, tracker: OutageTracker, chain: Chain) -> None:
        self._journeys, self._tracker, self._chain = journeys, tracker, chain
        self._readers = _readers_of(tracker, chain)
        self._until_us = tracker.clients_until_us(tracker.state.now_us)

    def waits(self) -> Iterator[ChainWait]:
        chain = self._chain
        for origin in self._journeys.sends:
            if origin.producer.name not in chain.producers:
                continue
            arrivals = self._journeys.arrivals(origin, chain.copiers, chain.readers)
            if first := min(arrivals, key=attrgetter("time_us"), default=None):
                yield ChainWait("arrived", first.path, first.time_us)
            elif not origin.has_failed:
                yield self._without_arrival(list(self._journeys.paths(origin, chain.copiers)))

    def _without_arrival(self, paths: Sequence[Path]) -> ChainWait:
        if waiting := [path for path in paths if self._is_waiting(path[-1])]:
            return ChainWait("waiting", waiting[-1], max(self._until_us, waiting[-1][-1].called_us))
        return ChainWait("dropped", paths[-1], self._dropped_us(paths[-1][-1]))

    def _is_waiting(self, send: Send) -> bool:
        """Whether a record is in its producer, or may yet be given to its next reader."""
        if not send.outcome:
            return True
        offsets, readers = self._offsets(send), self._next_readers(send)
        if offsets and not readers:  # none has started
            return True
        return any(self._may_get(reader, send, offset) for reader in readers for offset in offsets)

    def _may_get(self, reader: Reader, send: Send, offset: int) -> bool:
        if reader.finishes_out_of_order:
            return bool(self._tracker.waiting_for(reader, self._until_us).count)
        return reader.positions[send.partition].offset <= offset

    def _offsets(self, send: Send) -> set[int]:
        """Return where the log has a record. Until the final read, that is where a client last saw it."""
        if send.partition.topic in self._journeys.read_back:
            return self._journeys.final_offsets(send)
        return {send.offset} if send.offset >= 0 else set()

    def _next_readers(self, send: Send) -> list[Reader]:
        return [reader for reader in self._readers if send.partition in reader.positions]

    def _dropped_us(self, send: Send) -> int:
        """Return when the furthest copy of a record failed, or its readers had passed its offset."""
        if send.has_failed:
            return send.ended_us
        positions = (reader.positions[send.partition] for reader in self._next_readers(send))
        passed_us = [position.delays.passed_us(send.offset) or self._until_us for position in positions]
        return max([send.ended_us, *passed_us])
