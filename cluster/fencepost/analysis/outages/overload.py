"""Finds the brokers whose limited capacity an outage waited for.

A busy broker alone proves nothing. Brokers measure how long each client and follower waited for their handlers and
network card, and only those waits count.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.outages.clues import Clue
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.saturation import MEASUREMENT_US_MAX, busy_percent
from fencepost.analysis.outages.thresholds import DEGRADED_LATENCY_US, OUTAGE_US
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.capacity import HANDLERS, CapacityAwaited, CapacityLifted, LoadMeasured, fetcher_name
from fencepost.base.trace.event import Traced
from fencepost.base.trace.events import PartitionMetadataApplied
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND


class _Sample(NamedTuple):
    """One measurement of one resource. `partitions` is its broker's metadata at the time."""

    period: Period
    broker: str
    resource: str
    waited_us: dict[str, int]
    load: LoadMeasured
    partitions: dict[TopicPartition, PartitionMetadataApplied]


class Overloads:
    """The measurements of one trace. Each clue names its broker."""

    def __init__(self, trace: Sequence[Traced], state: ClusterView) -> None:
        self._state = state
        self._lifts = list(select(trace, CapacityLifted))
        self._samples = list(_samples(trace)) if any(select(trace, LoadMeasured)) else []
        self._followers = {fetcher_name(node_id): name for node_id, name in state.names.items()}

    def of_client(
        self, period: Period, names: Collection[str], keys: Sequence[TopicPartition], *, needs_followers: bool
    ) -> list[Clue]:
        """Return a client's waits at the leaders of its partitions, and those of the in-sync followers."""

        def peers(sample: _Sample) -> Iterator[str]:
            if not keys or any(key.partition < 0 for key in keys):  # it has no metadata, which any broker can give
                yield from names
            for partition in filter(None, map(sample.partitions.get, keys)):
                if self._state.name(partition.leader) == sample.broker:
                    yield from names
                if needs_followers:
                    yield from self._fetchers(sample, partition, partition.isr)

        return self._clues(period, peers)

    def of_partition(self, period: Period, key: TopicPartition) -> list[Clue]:
        """Return the waits of the followers that a partition's outage names as missing or behind."""
        nodes = {node for _, reason in period.reasons for node in reason.nodes}

        def peers(sample: _Sample) -> Iterator[str]:
            if partition := sample.partitions.get(key):
                missing = [one for one in partition.replicas if self._state.name(one) in nodes]
                yield from self._fetchers(sample, partition, missing)

        return self._clues(period, peers)

    def _fetchers(self, sample: _Sample, partition: PartitionMetadataApplied, replicas: Sequence[int]) -> list[str]:
        """A follower's fetch uses the capacity of the leader, and its own."""
        name, leader = self._state.name, partition.leader
        return [fetcher_name(one) for one in replicas if one != leader and sample.broker in (name(leader), name(one))]

    def _clues(self, period: Period, peers: Callable[[_Sample], Iterator[str]]) -> list[Clue]:
        found: defaultdict[tuple[str, str], list[_Sample]] = defaultdict(list)
        totals_us: defaultdict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        for sample in (one for one in self._samples if one.period.overlap_us(period) > 0):
            # Of a measurement at either end, count only the wait that must have been within the period.
            outside_us = sample.period.length_us - sample.period.overlap_us(period)
            waits = Counter({peer: sample.waited_us.get(peer, 0) - outside_us for peer in peers(sample)})
            totals_us[sample.broker, sample.resource] += +waits
            if max(waits.values(), default=0) >= DEGRADED_LATENCY_US:  # quick retries do not prolong an overload
                found[sample.broker, sample.resource].append(sample)
        clues = []
        for (broker, resource), samples in found.items():
            ((peer, waited_us),) = totals_us[broker, resource].most_common(1)
            if waited_us < OUTAGE_US / 2:
                continue
            began_us, ended_us = max(period.began_us, samples[0].period.began_us), samples[-1].period.ended_us
            text = _text(samples, self._name(peer), waited_us)
            clues.append(Clue(began_us, "cluster", text, broker=broker, lasted_us=ended_us - began_us))
            clues += [
                Clue(one.time_us, "recovery", f"{broker}'s capacity is no longer limited", one.event, broker=broker)
                for one in self._lifts
                if one.node == broker and began_us < one.time_us <= min(period.ended_us, ended_us + OUTAGE_US)
            ]
        return clues

    def _name(self, peer: str) -> str:
        return f"follower {self._followers[peer]}" if peer in self._followers else shown(peer)


def _samples(trace: Sequence[Traced]) -> Iterator[_Sample]:
    loads: dict[str, LoadMeasured] = {}
    partitions: defaultdict[str, dict[TopicPartition, PartitionMetadataApplied]] = defaultdict(dict)
    copies: dict[str, dict[TopicPartition, PartitionMetadataApplied]] = {}
    for traced in select(trace, LoadMeasured, CapacityAwaited, PartitionMetadataApplied):
        node = traced.node
        match event := traced.event:
            case PartitionMetadataApplied():
                partitions[node][TopicPartition(event.topic, event.partition)] = event
                copies.pop(node, None)
            case LoadMeasured():
                loads[node] = event
            case CapacityAwaited() if node in loads and event.interval_us <= MEASUREMENT_US_MAX:
                if node not in copies:
                    copies[node] = dict(partitions[node])
                period = Period(traced.time_us - event.interval_us, traced.time_us)
                waited_us = dict(zip(event.peers, event.waited_us, strict=True))
                yield _Sample(period, node, event.resource, waited_us, loads[node], copies[node])


def _text(samples: Sequence[_Sample], peer: str, waited_us: int) -> str:
    loads, resource = [one.load for one in samples], samples[0].resource
    start = f"{peer} waits {duration_text(waited_us / US_PER_SECOND)} for {samples[0].broker}'s"
    busy = max(busy_percent(one, resource) for one in loads)
    if resource == HANDLERS:
        longest = duration_text(max(one.queue_us for one in loads) / US_PER_SECOND)
        queued = max(one.queued for one in loads)
        return f"{start} request handlers (peak: {busy}% busy, {queued:,} queued, queue time {longest})"
    return f"{start} network card (peak: {busy}% of its {resource} bandwidth)"
