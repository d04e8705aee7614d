"""Throughput, batching and latency in a window of a run, which leaves out its start-up and its final healing.

An acknowledgement, an append or a delivery counts if it happens in the window, whenever its record was sent. Counting
by the time of the send would include the backlog that the final healing drains.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from statistics import fmean, quantiles

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Delivery, Send
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import ConsumerPlaced, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND, to_seconds

_WARM_UP_US = US_PER_SECOND
_KEPT_UP_SHARE = 0.98

_Values = Iterator[tuple[Figure, float]]
_Append = tuple[int, ProduceAppended]
"""A batch, with the time at which a leader appended it."""


@dataclass(frozen=True, slots=True)
class OfferedLoad:
    """What a scenario says about the load to measure. Times count from `origin_us`, the start of the fault phase."""

    origin_us: int
    from_us: int | None
    """None leaves the choice to `_warm_up_us`."""
    until_us: int
    first_fault_us: int | None
    rates: Mapping[str, float | None]
    """The records per second that each built-in producer offers, or None if that is not one fixed number."""
    counts: Mapping[str, int]
    """The number of records after which a producer stops, if it does."""
    starts_us: Mapping[str, int]
    sees_appends: bool
    stated_names: Mapping[str, str] = field(default_factory=dict)
    """Each producer's name in the scenario, which its instances share."""


@dataclass(frozen=True, slots=True)
class SteadyState:
    """The figures of the window. `limits` has a sentence for each producer whose own settings limit its throughput."""

    values: Mapping[Figure, float] = field(default_factory=dict)
    limits: tuple[str, ...] = ()

    @property
    def window_text(self) -> str:
        """The window, such as `from 1s to 8s`."""
        return f"from {self.values[Figure('window_from')]:g}s to {self.values[Figure('window_until')]:g}s"


@dataclass(slots=True)
class _Writes:
    """What one producer, or all of them, achieved in the window."""

    written_us: list[int] = field(default_factory=list)
    """When each record counted as written."""
    size_bytes: float = 0
    batch_counts: list[int] = field(default_factory=list)
    latencies_us: list[int] = field(default_factory=list)

    def add(self, other: _Writes) -> None:
        self.written_us += other.written_us
        self.size_bytes += other.size_bytes
        self.batch_counts += other.batch_counts
        self.latencies_us += other.latencies_us

    def figures(self, name: str, length_s: float) -> _Values:
        yield Figure("records_per_second", name), round(len(self.written_us) / length_s, 3)
        yield Figure("bytes_per_second", name), round(self.size_bytes / length_s)
        if self.batch_counts:
            yield Figure("records_per_batch", name), round(fmean(self.batch_counts), 3)
        yield from _latencies(Figure("steady_p50", name), Figure("steady_p99", name), self.latencies_us)


@dataclass(frozen=True, slots=True)
class _ReaderStart:
    """When a reader got its first partition, and when it finished its first record."""

    assigned_us: int
    delivered_us: int

    def end_us(self, load: OfferedLoad) -> int:
        """Return when its start-up ended. Once it has a partition, a wait under a fault is not start-up."""
        if load.first_fault_us is None:
            return self.delivered_us
        return min(self.delivered_us, max(self.assigned_us, load.origin_us + load.first_fault_us))


class RecordTimes:
    """The acknowledged sends of a finished trace, and the first delivery of each record to each reader."""

    def __init__(self, trace: Sequence[Traced]) -> None:
        self.acknowledged: list[Send] = []
        self.without_acks: set[Send] = set()
        """Those that got no offset with their acknowledgement, as with acks=0."""
        self.deliveries: defaultdict[tuple[str, str], dict[Send, int]] = defaultdict(dict)
        """By a reader's name and role: when it finished each record."""
        self.starts: dict[tuple[str, str], _ReaderStart] = {}
        self._stored: dict[tuple[TopicPartition, int], Send] = {}
        self._placed_us: dict[str, int] = {}
        for traced in select(trace, ConsumerPlaced):
            if traced.event.partitions:
                self._placed_us.setdefault(traced.node, traced.time_us)
        clients = Clients()
        clients.on.ended.append(self._on_ended)
        clients.on.located.append(self._on_located)
        clients.on.delivered.append(self._on_delivered)
        clients.follow(trace)

    def _on_ended(self, send: Send) -> None:
        if send.is_acknowledged and send.count:
            self.acknowledged.append(send)
            if send.offset < 0 and not send.producer.transactional_id:
                self.without_acks.add(send)

    def _on_located(self, send: Send) -> None:
        self._stored[send.partition, send.offset] = send

    def _on_delivered(self, delivery: Delivery) -> None:
        is_read_back = delivery.record is not None and delivery.record.final
        if is_read_back or delivery.acknowledgement == "release":
            return
        consumer = delivery.consumer
        reader = (consumer.group, "group") if consumer.group else (consumer.subject, "consumer")
        if reader not in self.starts:
            self.starts[reader] = _ReaderStart(self._placed_us.get(consumer.name, delivery.time_us), delivery.time_us)
        for offset in delivery.offsets:
            if (send := self._stored.get((delivery.partition, offset))) is not None:
                self.deliveries[reader].setdefault(send, delivery.time_us)


def steady_state(load: OfferedLoad, trace: Sequence[Traced], times: RecordTimes) -> SteadyState:
    """Measure the built-in producers, and the readers of their records."""
    sends = [send for send in times.acknowledged if send.producer.name in load.rates]
    from_us = _warm_up_us(load, sends) if load.from_us is None else load.from_us
    window_us = range(load.origin_us + from_us, load.origin_us + load.until_us)
    if not window_us or not load.rates:
        return SteadyState()
    length_s = len(window_us) / US_PER_SECOND
    values = {
        Figure("window_from"): to_seconds(from_us),
        Figure("window_until"): to_seconds(load.until_us),
    }
    appends: defaultdict[str, list[_Append]] = defaultdict(list)
    for traced in select(trace, ProduceAppended):
        if traced.time_us in window_us:
            appends[traced.event.client].append((traced.time_us, traced.event))
    by_producer: dict[str, list[Send]] = {name: [] for name in load.rates}
    for send in sends:
        by_producer[send.producer.name].append(send)
    total, limits = _Writes(), {}
    for name, own_sends in by_producer.items():
        writes = _writes(own_sends, appends[name], window_us, times.without_acks if load.sees_appends else set())
        values.update(writes.figures(name, length_s))
        total.add(writes)
        if len(own_sends) == load.counts.get(name) and own_sends[-1].ended_us < window_us.stop:
            limits[name] = "the count of {} limits its throughput: it finished before the measured period did"
        elif load.starts_us[name] > from_us:
            limits[name] = "the late start of {} limits its throughput: set measure/from to a later time"
        elif _keeps_up(sorted(writes.written_us), load.rates[name], window_us):
            limits[name] = "the offered rate of {} limits its throughput: raise it, or use rate: max"
    values.update(total.figures("", length_s))
    values.update(_of_readers(load, times, window_us))
    sentences = (limit.format(shown(load.stated_names.get(name, name))) for name, limit in limits.items())
    return SteadyState(values, tuple(dict.fromkeys(sentences)))


def median_and_p99_ms(times_us: Sequence[int]) -> tuple[float, float]:
    """Return two quantiles of at least one time."""
    if len(times_us) == 1:  # quantiles() needs two data points
        return times_us[0] / 1000, times_us[0] / 1000
    parts = quantiles([time_us / 1000 for time_us in times_us], n=100, method="inclusive")
    return round(parts[49], 3), round(parts[98], 3)


def _warm_up_us(load: OfferedLoad, sends: Sequence[Send]) -> int:
    """Return a second, or twice the time to the first acknowledgement if that is longer, but at most half of the run.

    The records that queued up while a producer connected need time to drain. A wait under a fault is not start-up.
    """
    first_us = sends[0].ended_us - load.origin_us if sends else 0
    is_under_fault = load.first_fault_us is not None and load.first_fault_us < first_us
    return min(max(_WARM_UP_US, 0 if is_under_fault else 2 * first_us), load.until_us // 2)


def _writes(sends: Sequence[Send], appends: Sequence[_Append], window_us: range, without_acks: set[Send]) -> _Writes:
    """A send with acks=0 succeeds even if it never arrives, so the leaders' appends count in its place."""
    writes = _Writes(batch_counts=[batch.count for _, batch in appends])
    for send in sends:
        if send.ended_us in window_us:
            writes.latencies_us.append(send.ended_us - send.called_us)
            if send not in without_acks:
                writes.written_us.append(send.ended_us)
                writes.size_bytes += send.record.size if send.record else 0
    if sizes := [send.record.size for send in sends if send.record and send in without_acks]:
        arrived_us = [time_us for time_us, batch in appends if batch.acks == 0 for _ in range(batch.count)]
        writes.written_us += arrived_us
        writes.size_bytes += len(arrived_us) * fmean(sizes)
    return writes


def _keeps_up(written_us: Sequence[int], rate: float | None, window_us: range) -> bool:
    """Whether records were written at the offered rate throughout the window.

    The window's edges fall between batches, so the rate is measured from its first write to its last. Neither edge may
    be further from a write than two writes are from each other.
    """
    if rate is None or len(written_us) < 2:
        return False
    first_us, last_us = written_us[0], written_us[-1]
    offered = int(_KEPT_UP_SHARE * rate * (last_us - first_us) / US_PER_SECOND)
    has_offered_rate = sum(time_us > first_us for time_us in written_us) >= offered
    longest_gap_us = max(later_us - earlier_us for earlier_us, later_us in pairwise(written_us))
    edge_gap_us = max(first_us - window_us.start, window_us.stop - last_us)
    spans_window = edge_gap_us <= longest_gap_us + (1 - _KEPT_UP_SHARE) * len(window_us)
    return has_offered_rate and spans_window


def _of_readers(load: OfferedLoad, times: RecordTimes, window_us: range) -> _Values:
    all_us = []
    for reader, deliveries in times.deliveries.items():
        started_us, own_us = times.starts[reader].end_us(load), []
        for send, time_us in deliveries.items():
            is_initial_backlog = send.is_acknowledged and send.ended_us <= started_us
            if time_us in window_us and not is_initial_backlog:
                own_us.append(time_us - send.called_us)
        yield from _latencies(Figure("end_to_end_p50", *reader), Figure("end_to_end_p99", *reader), own_us)
        all_us += own_us
    yield from _latencies(Figure("end_to_end_p50"), Figure("end_to_end_p99"), all_us)


def _latencies(median: Figure, p99: Figure, times_us: Sequence[int]) -> _Values:
    if times_us:
        yield from zip((median, p99), median_and_p99_ms(times_us), strict=True)
