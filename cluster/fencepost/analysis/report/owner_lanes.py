"""Who read each partition of a group over time, for the groups whose members changed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from fencepost.analysis.account import faults
from fencepost.analysis.account.of_group import Ownership, ownerships
from fencepost.analysis.account.reason import between
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.cluster.entities import ObservedGroup, parse_partitions
from fencepost.analysis.report.timeline import OwnerLane, Term

_SHORTEST_GAP_US = 100_000
"""A shorter one is only the requests of a rebalance."""


def owner_lanes(run: IndexedRun, groups: Iterable[ObservedGroup], end_us: int) -> Iterator[OwnerLane]:
    """Yield a lane for each partition. Apache Kafka has none, because it does not show when a member gives one up."""
    for group in groups if run.is_traced else ():
        changes, stable_us = group.rebalances.changes(group.name), group.rebalances.first_stable_us
        if changes is None or stable_us is None:
            continue
        owners = ownerships(run, group.name)
        clients = {owner.client for of_partition in owners.values() for owner in of_partition}
        has_restart = any(between(faults.processes(run, client), stable_us, end_us - 1) for client in clients)
        if not (changes.rebalances or has_restart):
            continue
        for key in sorted(parse_partitions(owners)):
            readers = [reader for reader in _readers(run, owners[str(key)], end_us) if reader[0] < end_us]
            if terms := tuple(_terms(run, readers, stable_us, end_us)):
                yield OwnerLane(group.name, key.topic, key.partition, terms)


def _readers(run: IndexedRun, owners: Sequence[Ownership], end_us: int) -> Iterator[tuple[int, str | None]]:
    """Yield when a partition's reader changes. It has none while its owner is paused, or after its process ends."""
    ends_us = [*(owner.time_us for owner in owners[1:]), end_us]
    for owner, until_us in zip(owners, ends_us, strict=True):
        yield owner.time_us, None if owner.is_over else owner.client
        if owner.is_over:
            continue
        for change in between(faults.processes(run, owner.client), owner.time_us, until_us - 1):
            state = change.event.state
            yield change.time_us, owner.client if state == "resumed" else None
            if state not in ("paused", "resumed"):
                break


def _terms(run: IndexedRun, readers: Sequence[tuple[int, str | None]], stable_us: int, end_us: int) -> Iterator[Term]:
    """Yield the periods with one reader or none, without the gaps that are short or part of the start-up."""
    previous = [(0, None), *readers]
    starts = [now for before, now in zip(previous, readers, strict=False) if now[1] != before[1]]
    ends_us = [*(time_us for time_us, _ in starts[1:]), end_us]
    for (start_us, reader), until_us in zip(starts, ends_us, strict=False):
        is_notable_gap = start_us >= stable_us and until_us - start_us >= _SHORTEST_GAP_US
        if until_us > run.zero_us and (reader is not None or is_notable_gap):
            yield Term(max(0.0, run.seconds(start_us)), run.seconds(until_us), reader)
