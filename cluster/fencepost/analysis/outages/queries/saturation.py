"""Which brokers ran at full capacity, and whether a run's load was still too high when its duration ended."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.trace.capacity import HANDLERS, INBOUND, OUTBOUND, CapacityAwaited, LoadMeasured
from fencepost.base.trace.event import Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND

MEASUREMENT_US_MAX = 1_250_000
"""A broker measures its load every second. A longer interval includes a pause, which is not a lack of capacity."""

_SATURATED_PERCENT = 98
_RESOURCES = {HANDLERS: "request handlers", INBOUND: "inbound bandwidth", OUTBOUND: "outbound bandwidth"}


def _busy_percent(load: LoadMeasured, resource: str) -> int:
    """Return how much of one resource was in use."""
    return {HANDLERS: 100 - load.idle_percent, INBOUND: load.inbound_percent, OUTBOUND: load.outbound_percent}[resource]


def saturations(trace: Sequence[Traced], since_us: int, start_us: int) -> Iterator[str]:
    """Yield a sentence for each resource that was fully used. Times count from `start_us`."""
    by_resource: dict[tuple[str, str], list[Traced[CapacityAwaited]]] = {}
    for sample in _saturated(trace):
        if sample.time_us >= since_us:
            by_resource.setdefault((sample.node, sample.event.resource), []).append(sample)
    for (broker, resource), samples in by_resource.items():
        total = duration_text(sum(sample.event.interval_us for sample in samples) / US_PER_SECOND)
        first_s = max(0, samples[0].time_us - samples[0].event.interval_us - start_us) / US_PER_SECOND
        last_s = (samples[-1].time_us - start_us) / US_PER_SECOND
        yield f"{broker} used all of its {_RESOURCES[resource]} for {total} (between {first_s:.1f}s and {last_s:.1f}s)"


def overloads_at(tracker: OutageTracker, trace: Sequence[Traced], end_us: int) -> Iterator[UnfinishedWait]:
    """Yield a wait for each partition and client of a broker that was saturated just before a time.

    Their queues were growing, even if no record was late yet.
    """
    state, period = tracker.state, Period(end_us - OUTAGE_US, end_us)
    for sample in _saturated(trace):
        if period.began_us < sample.time_us <= end_us + MEASUREMENT_US_MAX:
            overload = f"{sample.node} was still using all of its {_RESOURCES[sample.event.resource]}"
            wait_of = partial(UnfinishedWait, period=period, overload=overload)
            keys = [key for key in state.partitions if sample.node in state.replicas(key)]
            topics = {key.topic for key in keys}
            yield wait_of("broker", sample.node)
            yield from (wait_of("partition", str(key), aliases=(key.topic,)) for key in keys)
            for producer in tracker.sends.producers.values():
                if producer.topics & topics:
                    yield wait_of("producer", producer.name, aliases=producer.names)
            for reader in tracker.reads.readers():
                if reader.topics & topics:
                    yield wait_of(reader.kind, reader.name, aliases=reader.names)


def _saturated(trace: Sequence[Traced]) -> Iterator[Traced[CapacityAwaited]]:
    """Yield the intervals in which a client waited for a resource that was fully used.

    One request can fill a short interval, so those of less than half a second do not count.
    """
    loads: dict[str, LoadMeasured] = {}
    for traced in select(trace, LoadMeasured, CapacityAwaited):
        match event := traced.event:
            case LoadMeasured():
                loads[traced.node] = event
            case CapacityAwaited() if traced.node in loads and OUTAGE_US / 2 <= event.interval_us <= MEASUREMENT_US_MAX:
                if _busy_percent(loads[traced.node], event.resource) >= _SATURATED_PERCENT:
                    yield Traced(traced.time_us, traced.node, event)
