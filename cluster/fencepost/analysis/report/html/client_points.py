"""Collects each client's latencies and throughput for the report. Times are seconds, and latencies milliseconds."""

from __future__ import annotations

from array import array
from collections import defaultdict
from itertools import groupby

from msgspec import Struct, field

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)


class ClientPoints(Struct):
    """One client's data points. `latencies` are pairs of acknowledgement time and latency in milliseconds."""

    name: str
    latencies: list[tuple[float, float]] = field(default_factory=list)
    failed_s: list[float] = field(default_factory=list)
    unknown_s: list[float] = field(default_factory=list)
    acked_per_second: dict[int, int] = field(default_factory=dict)
    consumed_per_second: dict[int, int] = field(default_factory=dict)
    sent: int = 0
    consumed: int = 0

    @property
    def is_producer(self) -> bool:
        """Whether the client sent any record."""
        return self.sent > 0


class _Seen:
    """One client's records, with trace times. The arrays exist beside the checks, when memory use is at its peak."""

    def __init__(self) -> None:
        self.sent = 0
        self.pending: dict[str, int] = {}
        """When each unacknowledged value was sent."""
        self.acked_us, self.consumed_us, self.failed_us, self.unknown_us = (array("q") for _ in range(4))
        self.sent_us = array("q")
        """For each of `acked_us`; -1 if it is unknown."""


class ClientPointFold:
    """Follows the records of the built-in clients. The final read-back is excluded."""

    def __init__(self) -> None:
        self._seen: defaultdict[str, _Seen] = defaultdict(_Seen)

    @property
    def handlers(self) -> Handlers:
        return {
            RecordSent.kind: self._on_sent,
            RecordAcknowledged.kind: self._on_acknowledged,
            RecordFailed.kind: lambda traced, _: self._seen[traced.node].failed_us.append(traced.time_us),
            RecordUnknown.kind: lambda traced, _: self._seen[traced.node].unknown_us.append(traced.time_us),
            RecordConsumed.kind: self._on_consumed,
        }

    def points(self, clock: RunClock) -> tuple[ClientPoints, ...]:
        """Return the points of each active client, sorted by name."""
        return tuple(_points(name, self._seen[name], clock) for name in sorted(self._seen))

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        seen = self._seen[traced.node]
        seen.sent += 1
        seen.pending[event.value] = traced.time_us

    def _on_acknowledged(self, traced: Traced, event: RecordAcknowledged) -> None:
        seen = self._seen[traced.node]
        seen.acked_us.append(traced.time_us)
        seen.sent_us.append(seen.pending.pop(event.value, -1))

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        if not event.final:
            self._seen[traced.node].consumed_us.append(traced.time_us)


def _points(name: str, seen: _Seen, clock: RunClock) -> ClientPoints:
    client = ClientPoints(name, sent=seen.sent, consumed=len(seen.consumed_us))
    client.failed_s += map(clock.seconds, seen.failed_us)
    client.unknown_s += map(clock.seconds, seen.unknown_us)
    for (time_us, sent_us), batch in groupby(zip(seen.acked_us, seen.sent_us, strict=True)):
        at_s, records = clock.seconds(time_us), len(list(batch))
        _count(client.acked_per_second, at_s, records)
        if sent_us >= 0:
            client.latencies += [(at_s, (time_us - sent_us) / 1000)] * records
    for time_us, poll in groupby(seen.consumed_us):
        _count(client.consumed_per_second, clock.seconds(time_us), len(list(poll)))
    return client


def _count(per_second: dict[int, int], at_s: float, records: int) -> None:
    per_second[int(at_s)] = per_second.get(int(at_s), 0) + records
