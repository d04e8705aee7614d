"""Finds the output that copiers without transactions have lost. It was never acknowledged, so no log has lost it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from fencepost.analysis.clients.copy_names import original_name
from fencepost.base.own_clients import is_probe
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordSent, Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadStarted


class DroppedCopies(NamedTuple):
    """The acknowledged records that a group tried to copy to a topic, and that have no copy there."""

    group: str
    topic: str
    records: int
    first: RecordAcknowledged


def dropped_copies(trace: Sequence[Traced]) -> tuple[DroppedCopies, ...]:
    """Return the records of which no copy was acknowledged, or found by the final read."""
    workloads = {start.node: start.event for start in select(trace, WorkloadStarted)}
    groups = {name: own.group for name, own in workloads.items() if _may_drop_copies(own)}
    if not groups:
        return ()
    acknowledged = {traced.event.value: traced.event for traced in select(trace, RecordAcknowledged)}
    read_back = (traced.event for traced in select(trace, RecordConsumed) if traced.event.final)
    stored: list[RecordAcknowledged | RecordConsumed] = [*acknowledged.values(), *read_back]
    copied = {(original_name(event.value), event.topic) for event in stored}
    dropped: defaultdict[tuple[str, str], dict[str, RecordAcknowledged]] = defaultdict(dict)
    for sent in (sent for sent in select(trace, RecordSent) if sent.node in groups):
        name, topic = original_name(sent.event.value) or "", sent.event.topic
        if name in acknowledged and not is_probe(name) and (name, topic) not in copied:
            dropped[groups[sent.node], topic][name] = acknowledged[name]
    return tuple(DroppedCopies(*key, len(own), next(iter(own.values()))) for key, own in dropped.items())


def _may_drop_copies(workload: WorkloadStarted) -> bool:
    """A copier that waits for its sends has not committed a record without a copy, and will try it again."""
    waits_for_sends = bool(workload.transactional_id) or "commit=after" in workload.configs
    return bool(workload.reads and workload.writes) and not waits_for_sends
