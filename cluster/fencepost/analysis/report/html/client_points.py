"""Collects each client's latencies and throughput for the report. Times are seconds, and latencies milliseconds."""

from __future__ import annotations

from array import array
from collections import defaultdict
from itertools import groupby

from msgspec import Struct, field

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Delivery, Send
from fencepost.analysis.report.run_clock import RunClock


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
        self.acked_us, self.consumed_us, self.failed_us, self.unknown_us = (array("q") for _ in range(4))
        self.sent_us = array("q")
        """For each of `acked_us`."""


class ClientPointFold:
    """Follows the sends that clients report, and the records that workloads consume before the final read-back.

    Probes are left out, as in the result's counts.
    """

    def __init__(self, clients: Clients) -> None:
        self._seen: defaultdict[str, _Seen] = defaultdict(_Seen)
        clients.on.called.append(self._on_called)
        clients.on.ended.append(self._on_ended)
        clients.on.withdrawn.append(self._on_withdrawn)
        clients.on.delivered.append(self._on_delivered)

    def points(self, clock: RunClock) -> tuple[ClientPoints, ...]:
        """Return the points of each active client, sorted by name."""
        return tuple(_points(name, self._seen[name], clock) for name in sorted(self._seen))

    def _on_called(self, send: Send) -> None:
        if send.count and not send.is_probe:
            self._seen[send.producer.subject].sent += 1

    def _on_ended(self, send: Send) -> None:
        if send.count and send.producer.source != "brokers" and not send.is_probe:
            seen = self._seen[send.producer.subject]
            if send.outcome == "acknowledged":
                seen.acked_us.append(send.ended_us - send.late_us)
                seen.sent_us.append(send.called_us)
            else:
                (seen.failed_us if send.outcome == "failed" else seen.unknown_us).append(send.ended_us)

    def _on_withdrawn(self, send: Send) -> None:
        seen = self._seen[send.producer.subject]
        seen.sent -= 1
        seen.failed_us.remove(send.ended_us)

    def _on_delivered(self, delivery: Delivery) -> None:
        if delivery.record is not None and not delivery.record.final and not delivery.is_probe:
            self._seen[delivery.consumer.name].consumed_us.append(delivery.time_us)


def _points(name: str, seen: _Seen, clock: RunClock) -> ClientPoints:
    client = ClientPoints(name, sent=seen.sent, consumed=len(seen.consumed_us))
    client.failed_s += map(clock.seconds, seen.failed_us)
    client.unknown_s += map(clock.seconds, seen.unknown_us)
    for (time_us, sent_us), batch in groupby(zip(seen.acked_us, seen.sent_us, strict=True)):
        at_s, records = clock.seconds(time_us), len(list(batch))
        _count(client.acked_per_second, at_s, records)
        client.latencies += [(at_s, (time_us - sent_us) / 1000)] * records
    for time_us, poll in groupby(seen.consumed_us):
        _count(client.consumed_per_second, clock.seconds(time_us), len(list(poll)))
    return client


def _count(per_second: dict[int, int], at_s: float, records: int) -> None:
    per_second[int(at_s)] = per_second.get(int(at_s), 0) + records
