"""Collects each client's latencies and throughput for the report. Times are seconds, and latencies milliseconds."""

from __future__ import annotations

from collections import defaultdict

from msgspec import Struct, field

from fencepost.analysis.model.handlers import Handlers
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


class _Seen(Struct):
    """One client's records, with trace times. The records of a batch share their times, so they are counted."""

    sent: int = 0
    pending: dict[str, int] = field(default_factory=dict)
    """When each unacknowledged value was sent."""
    acked: defaultdict[tuple[int, int | None], int] = field(default_factory=lambda: defaultdict(int))
    """By the times of acknowledging and sending."""
    consumed: defaultdict[int, int] = field(default_factory=lambda: defaultdict(int))
    failed_us: list[int] = field(default_factory=list)
    unknown_us: list[int] = field(default_factory=list)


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
        seen.acked[traced.time_us, seen.pending.pop(event.value, None)] += 1

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        if not event.final:
            self._seen[traced.node].consumed[traced.time_us] += 1


def _points(name: str, seen: _Seen, clock: RunClock) -> ClientPoints:
    client = ClientPoints(name, sent=seen.sent, consumed=sum(seen.consumed.values()))
    client.failed_s += map(clock.seconds, seen.failed_us)
    client.unknown_s += map(clock.seconds, seen.unknown_us)
    for (time_us, sent_us), records in seen.acked.items():
        at_s = clock.seconds(time_us)
        _count(client.acked_per_second, at_s, records)
        if sent_us is not None:
            client.latencies += [(at_s, (time_us - sent_us) / 1000)] * records
    for time_us, records in seen.consumed.items():
        _count(client.consumed_per_second, clock.seconds(time_us), records)
    return client


def _count(per_second: dict[int, int], at_s: float, records: int) -> None:
    per_second[int(at_s)] = per_second.get(int(at_s), 0) + records
