"""Periods without service, on the trace's clock, and arithmetic on them."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.outages.thresholds import HANDOVER_US
from fencepost.base.ids import TopicPartition

_ending = attrgetter("ended_us", "is_open", "is_interrupted", "resumed_us")
"""Of two periods that end together, the one after which service did not resume counts as the later."""


class OutageState(NamedTuple):
    """A state of the cluster that prevents service, and the nodes that are missing in it.

    With `needs_controller`, a controller could end the state.
    """

    text: str = ""
    """Only for a state that has no account, such as a fenced broker or an open transaction."""
    nodes: tuple[str, ...] = ()
    needs_controller: bool = False
    ineligible: tuple[str, ...] = ()
    """Those of the nodes whose return would not end the state, because they cannot be elected."""


class Period(Struct, frozen=True):
    """A time without service. If it `is_open`, service had not resumed at `ended_us`.

    For a client, `partition` is what it waited for, and `clients` are the members that owned that partition.
    """

    began_us: int
    ended_us: int
    is_open: bool = False
    partition: TopicPartition | None = None
    clients: tuple[str, ...] = ()
    reasons: tuple[tuple[int, OutageState], ...] = ()
    """For the cluster: each state that prevented service, with the time at which it began."""
    recovery: str = ""
    """Describes the state in which service resumed."""
    is_interrupted: bool = False
    """The client stopped running in the fault phase, while it still waited."""
    resumed_us: int = 0
    """If it ends with a failed send: when the next one succeeded. The remedy lies between the two."""
    isr: tuple[str, ...] = ()
    """The replicas with which a partition resumed its service."""
    ready_us: int = 0
    """For a reader: when the first record became ready for it. Until then, that record was on its way to the log."""

    @property
    def length_us(self) -> int:
        """How long it lasted."""
        return self.ended_us - self.began_us

    @property
    def is_handover(self) -> bool:
        """Whether it ended as quickly as a planned leader change. It then counts in figures, but is not mentioned."""
        return not self.is_open and self.length_us < HANDOVER_US

    def until_resumed(self) -> Period:
        """Return the period in which to look for causes and remedies.

        One that ends with a failed send is extended to the next successful send, because the remedy lies in between.
        """
        return replace(self, ended_us=max(self.ended_us, self.resumed_us))

    def overlap_us(self, other: Period) -> int:
        """Return the time that two periods share. It is negative if they are apart."""
        return min(self.ended_us, other.ended_us) - max(self.began_us, other.began_us)

    def count_of(self, times_us: Sequence[int]) -> int:
        """Return how many of these sorted times are inside."""
        return bisect_left(times_us, self.ended_us) - bisect_left(times_us, self.began_us)

    def those_of(self, times_us: Sequence[int]) -> Sequence[int]:
        """Return those of these sorted times that are inside."""
        return times_us[bisect_left(times_us, self.began_us) : bisect_left(times_us, self.ended_us)]

    def split_at(self, times_us: Sequence[int], shortest_us: int) -> Iterator[Period]:
        """Yield its parts between these sorted times of service, if they last at least `shortest_us`."""
        began_us = self.began_us
        index, end = bisect_right(times_us, began_us), bisect_left(times_us, self.ended_us)
        while index < end:
            if times_us[index] - began_us >= shortest_us:
                yield Period(began_us, times_us[index], partition=self.partition)
            else:  # skip the times that are too close to leave room for a part
                index = bisect_left(times_us, began_us + shortest_us, index, end) - 1
            began_us = times_us[index]
            index += 1
        if self.ended_us - began_us >= shortest_us:
            yield replace(self, began_us=began_us)


def union(periods: Iterable[Period]) -> list[Period]:
    """Join the periods that overlap. Two that only touch stay apart, because there was service between them.

    A joined period has the reasons of all its parts. It ends like the part that ends last, from which it takes the
    description of the recovery and the ISR at that time, if that part has them.
    """
    joined: list[Period] = []
    for period in sorted(periods, key=attrgetter("began_us")):
        if joined and period.began_us < joined[-1].ended_us:
            first = joined[-1]
            last = max(first, period, key=_ending)
            reasons, recovery = tuple(sorted(first.reasons + period.reasons)), last.recovery or first.recovery
            joined[-1] = replace(
                last, began_us=first.began_us, reasons=reasons, recovery=recovery, isr=last.isr or first.isr
            )
        else:
            joined.append(period)
    return joined


def simultaneous(periods: Iterable[Period]) -> list[list[Period]]:
    """Group a client's waits for several partitions, so that those at about the same time become one outage.

    The first wait of each group is its longest, and covers at least half of each of the others. Waits are not simply
    joined where they overlap. That would turn a chain of short waits into one long outage, although no record waited
    for that long.
    """
    groups: list[list[Period]] = []  # in the order in which their longest periods began
    starts_us: list[int] = []
    for period in sorted(periods, key=lambda period: -period.length_us):
        index = bisect_right(starts_us, period.began_us)
        groups_just_before_and_after = groups[max(0, index - 1) : index + 1]
        for neighbor in groups_just_before_and_after:
            covers_half = 2 * neighbor[0].overlap_us(period) >= period.length_us
            if covers_half:
                neighbor.append(period)
                break
        else:
            groups.insert(index, [period])
            starts_us.insert(index, period.began_us)
    return groups
