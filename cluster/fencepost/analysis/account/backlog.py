"""What built the backlog behind which a record waits."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property
from itertools import product

from fencepost.analysis.account import faults
from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.reason import Now, Reason, between, last_by
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import RecordSent, Traced, TraceEvent
from fencepost.base.units import US_PER_SECOND


class Backlog:
    """The records of a partition that some clients had yet to finish when a wait began.

    `finishes` are the kinds of event with which they finish one: an acknowledgement, or a read.
    """

    def __init__(
        self, partition: Partition, clients: Sequence[str], finishes: tuple[type[TraceEvent], ...], start_us: int
    ) -> None:
        self._partition, self._clients, self._finishes, self._start_us = partition, clients, finishes, start_us
        self._causes: dict[bool, list[Reason]] = {}

    def causes(self, *, has_quota: bool) -> list[Reason]:
        """Return the interruptions since the clients last finished a record promptly."""
        if has_quota not in self._causes:
            since_us = self._beginning_us(has_quota=has_quota)
            self._causes[has_quota] = _interruptions(self._partition, self._clients, since_us, self._start_us)
        return self._causes[has_quota]

    def overload(self, reader: str, time_us: int, owned: Sequence[str]) -> list[Reason]:
        """Return the load that a reader cannot keep up with. `owned` are its partitions in a consumer group."""
        run, own = self._partition.run, self._partition.names[0]
        if not (work_us := run.workload(reader, time_us).work_us):
            return []
        capacity, (rates, evidence) = US_PER_SECOND / work_us, self._write_rates
        behind = (own,) if rates[own] > capacity else tuple(name for name in owned if rates[name])
        if (rate := sum(rates[name] for name in behind)) <= capacity:
            return []
        if len(behind) == 1 and owned:
            detail = f"{_per_second(rate)}, and {shown(reader)} can process {_per_second(capacity)}"
            return [Reason("hot-partition", reader, partitions=behind, detail=detail, evidence=evidence)]
        detail = f"{_per_second(rate)}, and can process {_per_second(capacity)}"
        return [Reason("overloaded", reader, partitions=behind, detail=detail, evidence=evidence)]

    @cached_property
    def _write_rates(self) -> tuple[defaultdict[str, float], tuple[Traced[RecordSent], ...]]:
        """The records per second of each partition while the backlog grew, and the last send of that time."""
        run = self._partition.run
        since_us = max(run.zero_us, self._beginning_us(has_quota=False))
        own = between(run.of(RecordSent, partition=self._partition.key), since_us, self._start_us + 1000)
        rates: defaultdict[str, float] = defaultdict(float)
        if own and (length_us := own[-1].time_us - own[0].time_us) >= OUTAGE_US:  # a burst has no rate
            for sent in between(run.all(RecordSent), own[0].time_us + 1, own[-1].time_us):
                rates[str(TopicPartition(sent.event.topic, sent.event.partition))] += US_PER_SECOND / length_us
        return rates, tuple(own[-1:])

    def _beginning_us(self, *, has_quota: bool) -> int:
        """A quota limits the average of a window, so a backlog that was cleared within that window still counts."""
        partition, run, then = self._partition, self._partition.run, Now(self._start_us, 0)
        sends_us: defaultdict[str, dict[str, int]] = defaultdict(dict)  # by topic and value
        for sent in then.past(run.all(RecordSent)):
            sends_us[sent.event.topic][sent.event.value] = sent.time_us
        prompt_us, late = 0, []
        for finish in then.past(run.all(*self._finishes)):
            sent_us = sends_us[finish.event.topic].get(finish.event.value)
            if sent_us is None or finish.node not in self._clients:
                continue
            if finish.time_us - sent_us >= OUTAGE_US:
                late.append((sent_us, finish.time_us))
            elif (finish.event.topic, finish.event.partition) == partition.key:
                prompt_us = finish.time_us
        if not has_quota:
            return prompt_us
        counted_us = prompt_us - _quota_window_us(run, partition.leader(then), self._start_us)
        return min([prompt_us, *(sent_us for sent_us, finished_us in late if finished_us >= counted_us)])


def _per_second(rate: float) -> str:
    return f"{rate:,.0f} records/s" if rate >= 10 else f"{rate:.2g} records/s"


def _quota_window_us(run: IndexedRun, broker: str, time_us: int) -> int:
    configs = run.broker_configs(broker, time_us, "quota.window.num", "quota.window.size.seconds")
    samples, sample_s = (int(config.value) for config in configs) if configs else (0, 0)
    return samples * sample_s * US_PER_SECOND


def _interruptions(partition: Partition, clients: Sequence[str], since_us: int, until_us: int) -> list[Reason]:
    run, then, state = partition.run, Now(until_us, 0), last_by(partition.states, since_us)
    leaders = sorted({partition.leader(Now(since_us, 0)), partition.leader(then)} - {""})
    producers = sorted({sent.node for sent in then.past(run.of(RecordSent, partition=partition.key), since_us)})
    in_sync = run.named(state.event.isr) if state else ()
    causes = [event for name in (*clients, *leaders) for event in faults.last_absence(run, then, name, since_us)]
    for peer, leader in product((*clients, *producers, *in_sync), leaders):
        causes += faults.past_faults(run, then, peer, leader, since_us)
    for change in between(partition.states, since_us, until_us):
        if blocked := partition.min_isr_wait(Now(change.time_us, 0)):
            causes += blocked.causes
    return causes
