"""Collects each client's latencies and throughput for the report. Times are seconds, and latencies milliseconds."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import groupby
from operator import attrgetter
from typing import Any

from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.selection import select


@dataclass(slots=True)
class ClientPoints:
    """One client. `latencies` are (when it was acknowledged, milliseconds since it was sent)."""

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
        """Whether it sent anything."""
        return self.sent > 0


def client_points(trace: Iterable[Traced], clock: RunClock) -> tuple[ClientPoints, ...]:
    """Return every client that did something, by name; what reads back at the end is no client."""
    clients: dict[str, ClientPoints] = {}
    pending: dict[tuple[str, str], int] = {}
    events = select(trace, RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown, RecordConsumed)
    for (time_us, name, kind), group in groupby(events, attrgetter("time_us", "node", "event.kind")):
        records: Iterable[Any] = map(attrgetter("event"), group)
        values = [one.value for one in records if not (kind == RecordConsumed.kind and one.final)]
        if not values:
            continue
        client, at_s = clients.get(name) or clients.setdefault(name, ClientPoints(name)), clock.seconds(time_us)
        if kind == RecordSent.kind:
            client.sent += len(values)
            pending.update({(name, value): time_us for value in values})
        elif kind == RecordAcknowledged.kind:
            _count(client.acked_per_second, at_s, len(values))
            for sent_us, same in groupby(pending.pop((name, value), None) for value in values):
                if sent_us is not None:
                    client.latencies += [(at_s, (time_us - sent_us) / 1000)] * len(list(same))
        elif kind == RecordConsumed.kind:
            client.consumed += len(values)
            _count(client.consumed_per_second, at_s, len(values))
        else:
            (client.failed_s if kind == RecordFailed.kind else client.unknown_s).extend([at_s] * len(values))
    return tuple(clients[name] for name in sorted(clients))


def _count(per_second: dict[int, int], at_s: float, records: int) -> None:
    per_second[int(at_s)] = per_second.get(int(at_s), 0) + records
