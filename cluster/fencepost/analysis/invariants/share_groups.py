"""Helpers shared by the share group invariants."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.subjects import Subject
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareEvent, ShareRecordsAcknowledged, ShareRecordsAcquired

FINAL = ("accept", "reject")
"""The acknowledgements with which a member finishes a record."""


class ShareKey(NamedTuple):
    """One partition as one group consumes it. A recreated topic has another ID."""

    group: str
    topic_id: str
    partition: int


def key_of(event: ShareEvent) -> ShareKey:
    """Return the share partition of an event."""
    return ShareKey(event.group, event.topic_id, event.partition)


def offsets_of(event: ShareRecordsAcquired | ShareRecordsAcknowledged) -> range:
    """Return the offsets of an event."""
    return range(event.first_offset, event.last_offset + 1)


def violation(traced: Traced, event: ShareEvent, offset: int, problem: str) -> Violation:
    """Return a violation that concerns one record."""
    partition = TopicPartition(event.topic, event.partition)
    return Violation(traced.time_us, f"{event.group}: {partition}@{offset} {problem}", partition, offset)


def _deliveries(evidence: Evidence) -> Iterator[tuple[int, int]]:
    """Yield the time and the number of records of each delivery to a share consumer."""
    for traced in select(evidence.trace, ShareRecordsAcquired):
        yield traced.time_us, len(offsets_of(traced.event))


DELIVERIES = Subject("delivered share record", _deliveries)
