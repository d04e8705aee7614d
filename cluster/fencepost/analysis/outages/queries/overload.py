"""How long a client or follower waited for a broker's request handlers or network card, as the brokers measured it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.related_events import RelatedEvent
from fencepost.analysis.outages.queries.saturation import busy_percent, capacity_waits
from fencepost.analysis.outages.thresholds import DEGRADED_LATENCY_US, OUTAGE_US
from fencepost.base.plain_text import shown
from fencepost.base.trace.capacity import HANDLERS, LoadMeasured, fetcher_name
from fencepost.base.trace.event import Traced
from fencepost.base.units import US_PER_SECOND

_TOTAL_US_MIN = OUTAGE_US // 2


class _Sample(NamedTuple):
    """One peer's wait for one resource of a broker, within one measurement."""

    period: Period
    broker: str
    resource: str
    waited_us: int
    load: LoadMeasured


class Overloads:
    """The measurements of one trace, by the client or broker that waited."""

    def __init__(self, trace: Sequence[Traced], state: ClusterView) -> None:
        followers = {fetcher_name(node_id): name for node_id, name in state.names.items()}
        self._followers = set(followers.values())
        self._samples: defaultdict[str, list[_Sample]] = defaultdict(list)
        for wait, load in capacity_waits(trace):
            period = Period(wait.time_us - wait.event.interval_us, wait.time_us)
            for peer, waited_us in zip(wait.event.peers, wait.event.waited_us, strict=True):
                sample = _Sample(period, wait.node, wait.event.resource, waited_us, load)
                self._samples[followers.get(peer, peer)].append(sample)

    def waits(self, names: Collection[str], period: Period) -> Iterator[RelatedEvent]:
        """Yield an event for each resource that one of these clients or followers waited for in a period.

        A resource is a broker's request handlers or network card. Brokers report the waits for it once per measurement
        interval. An interval with less than `DEGRADED_LATENCY_US` of waiting is ignored, and the others must add up to
        half a second.
        """
        for name in names:
            by_resource: defaultdict[tuple[str, str], list[_Sample]] = defaultdict(list)
            for sample in self._samples.get(name, ()):
                # An interval may lie partly outside the period. Assume that as much of its wait as possible did too.
                outside_period_us = sample.period.length_us - sample.period.overlap_us(period)
                waited_us = sample.waited_us - outside_period_us
                if waited_us >= DEGRADED_LATENCY_US:  # or else quick retries would make an overload look longer
                    by_resource[sample.broker, sample.resource].append(sample._replace(waited_us=waited_us))
            for samples in by_resource.values():
                if (total_us := sum(sample.waited_us for sample in samples)) >= _TOTAL_US_MIN:
                    subject = f"follower {name}" if name in self._followers else shown(name)
                    began_us = max(period.began_us, samples[0].period.began_us)
                    yield RelatedEvent(began_us, "cluster", _text(subject, samples, total_us), lasted_us=total_us)


def _text(subject: str, samples: Sequence[_Sample], waited_us: int) -> str:
    """Describe a client's total wait for one resource of a broker, with that resource's peak load."""
    loads, resource = [sample.load for sample in samples], samples[0].resource
    start = f"{subject} waits {duration_text(waited_us / US_PER_SECOND)} for {samples[0].broker}'s"
    busy = max(busy_percent(load, resource) for load in loads)
    if resource == HANDLERS:
        longest = duration_text(max(load.queue_us for load in loads) / US_PER_SECOND)
        queued = max(load.queued for load in loads)
        return f"{start} request handlers (peak: {busy}% busy, {queued:,} queued, queue time {longest})"
    return f"{start} network card (peak: {busy}% of its {resource} bandwidth)"
