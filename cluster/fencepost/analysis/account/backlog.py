"""What built the backlog behind which a record waits."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product

from fencepost.analysis.account import faults
from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.reason import Now, Reason, between, last_by
from fencepost.analysis.account.run import Run
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.trace.events import RecordSent, TraceEvent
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

    def _beginning_us(self, *, has_quota: bool) -> int:
        """A quota limits the average of a window, so a backlog that was cleared within that window still counts."""
        partition, run, then = self._partition, self._partition.run, Now(self._start_us, 0)
        sends = {(sent.event.topic, sent.event.value): sent for sent in then.past(run.all(RecordSent))}
        prompt_us, late = 0, []
        for finish in then.past(run.all(*self._finishes)):
            sent = sends.get((finish.event.topic, finish.event.value))
            if sent is None or finish.node not in self._clients:
                continue
            if finish.time_us - sent.time_us >= OUTAGE_US:
                late.append((sent.time_us, finish.time_us))
            elif (finish.event.topic, finish.event.partition) == partition.key:
                prompt_us = finish.time_us
        if not has_quota:
            return prompt_us
        counted_us = prompt_us - _quota_window_us(run, partition.leader(then), self._start_us)
        return min([prompt_us, *(sent_us for sent_us, finished_us in late if finished_us >= counted_us)])


def _quota_window_us(run: Run, broker: str, time_us: int) -> int:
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
