"""The lags that grow under a fault although no client waits: a follower's, and that of a group that cannot commit."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.units import US_PER_SECOND

_COMMIT_INTERVAL_US = 5 * US_PER_SECOND
"""Kafka's default of auto.commit.interval.ms."""


def growing_lags(tracker: OutageTracker, now_us: int) -> Iterator[UnfinishedWait]:
    """Yield a wait for each such lag. This reads the present state, so call it at the time in question.

    A follower's lag grows if it is out of sync. A group's grows if it has not committed since a second after the latest
    fault, although it had read beyond its committed offset more than a commit interval ago.
    """
    state, fault_us = tracker.state, tracker.last_fault_us()
    if fault_us is None:
        return
    period = Period(fault_us, now_us)
    for key in filter(state.replica_lag, state.partitions):
        in_sync = set(state.isr(key)) - unnoticed.in_isr(state, key)
        for name in state.replicas(key):
            if name not in in_sync:
                yield UnfinishedWait("broker", name, period, lagging_in=str(key))
    due_us = now_us - _COMMIT_INTERVAL_US - OUTAGE_US
    for reader in tracker.reads.readers():
        has_committed_under_fault = tracker.last_commit_us.get(reader.name, 0) > period.began_us + OUTAGE_US
        if reader.kind != "group" or has_committed_under_fault:
            continue
        for key, lag in state.group_lags(reader.name).items():
            position, committed = reader.positions.get(key), state.groups[reader.name].committed.get(key)
            if lag and position and committed is not None and position.offset_at(due_us) > committed:
                yield UnfinishedWait("group", reader.name, period, lagging_in=str(key))
