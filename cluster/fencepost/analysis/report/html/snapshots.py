"""Chooses the instants at which the report shows a partition's replicas. The web UI's renderer draws them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from msgspec import Struct, msgpack

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.event_text import shown_state
from fencepost.analysis.cluster.wording import span
from fencepost.analysis.views.copies import alone_ranges, doomed_ranges
from fencepost.analysis.views.folds.partitions import metadata_keys, replica_keys
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.events import (
    LogTruncated,
    NodeFaulted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    PhaseBegan,
    Traced,
)
from fencepost.base.units import US_PER_SECOND

SNAPSHOTS_MAX = 9
_MERGE_S = 0.25
_ISR, _NODE, _LEADER, _REMOVAL, _END = range(5)
"""Snapshot priorities. Snapshots with the lowest priority are dropped first."""

_KINDS = frozenset(event.kind for event in (LogTruncated, PartitionRoleChanged, PartitionMetadataApplied, NodeFaulted))

_Cut = tuple[str, list[Any]]
"""A node, and the value of its replica's key `cut`."""

_Reason = tuple[str, int, _Cut | None]
"""A caption, a priority, and the records that a replica removes."""


class PartitionSnapshot(Struct, frozen=True):
    """A partition at one instant. `state` has the keys of `analysis.views.folds.partitions`."""

    at_s: float
    captions: tuple[str, ...]
    priority: int
    state: dict[str, Any]


class _Taken(Struct, frozen=True):
    """A snapshot that is stored compactly, because most partitions are never shown."""

    at_s: float
    captions: tuple[str, ...]
    priority: int
    values: bytes
    """MessagePack of the values, grouped by the prefix of their keys."""

    def expanded(self) -> PartitionSnapshot:
        groups = msgpack.decode(self.values).items()
        state = {f"{prefix}/{name}": value for prefix, values in groups for name, value in values.items()}
        return PartitionSnapshot(self.at_s, self.captions, self.priority, state)


class Snapshots:
    """Follows a model, and takes snapshots of partitions from the fault phase on."""

    def __init__(self, model: TraceModel, partitions: Sequence[TopicPartition]) -> None:
        self._cluster, self._acknowledgements = model.state, model.ledger.acknowledgements
        self._start_us, self._has_begun = 0, False
        self._partitions = dict.fromkeys(partitions)
        self._taken: defaultdict[TopicPartition, list[_Taken]] = defaultdict(list)
        self._due: list[tuple[TopicPartition, _Reason]] = []
        model.subscribe_first(dict.fromkeys(_KINDS, self._before))
        model.subscribe({**dict.fromkeys(_KINDS, self._after), PhaseBegan.kind: self._on_phase})

    def finish(self, key: TopicPartition, end_us: int) -> list[PartitionSnapshot]:
        """Take the last snapshot of a partition, and return them all."""
        if not self._has_begun:
            return []
        self._take(key, end_us, "end of the run", _END, None)
        return [snapshot.expanded() for snapshot in self._taken[key]]

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        self._drop_earlier(traced.time_us)
        self._has_begun |= event.phase == "faults"

    def _drop_earlier(self, now_us: int) -> None:
        """Until the fault phase, keep only the snapshots of this instant, in which it may still begin."""
        if not self._has_begun and now_us != self._start_us:
            self._start_us = now_us
            self._taken.clear()

    def _before(self, traced: Traced, event: object) -> None:
        self._drop_earlier(traced.time_us)
        self._due = [(key, reason) for key in self._affected(event) for reason in self._reasons(key, traced)]

    def _after(self, traced: Traced, event: object) -> None:
        for key, reason in self._due:
            self._take(key, traced.time_us, *reason)

    def _affected(self, event: Any) -> Iterable[TopicPartition]:
        if isinstance(event, NodeFaulted):
            return self._partitions
        key = partition_key(event.topic, event.partition)
        return (key,) if key in self._partitions else ()

    def _reasons(self, key: TopicPartition, traced: Traced) -> Iterator[_Reason]:
        """Yield each reason to show an event that is about to be applied."""
        cluster, node, event = self._cluster, traced.node, traced.event
        if isinstance(event, NodeFaulted) and event.target in cluster.replicas(key):
            yield f"{event.target} {shown_state(event)}", _NODE, None
        elif isinstance(event, PartitionMetadataApplied):
            previous = cluster.metadata(key)
            if (
                previous
                and previous.metadata_offset < event.metadata_offset
                and sorted(previous.isr) != sorted(event.isr)
            ):
                yield f"ISR is {', '.join(cluster.named(event.isr)) or 'empty'}", _ISR, None
        elif isinstance(event, LogTruncated | PartitionRoleChanged):
            end = event.to_offset if isinstance(event, LogTruncated) else event.log_end_offset
            replica = cluster.replica(node, key)
            if replica is not None and end < replica.log.end:
                verb, cause = (
                    ("truncates", "truncation") if isinstance(event, LogTruncated) else ("restarts without", "disk")
                )
                removed = node, [end, replica.log.end, replica.log.epoch_at(end), cause]
                yield f"{node} {verb} {span(end, replica.log.end)}", _REMOVAL, removed
            if isinstance(event, PartitionRoleChanged) and event.role == "leader":
                yield f"{node} begins leader epoch {event.leader_epoch} from offset {end}", _LEADER, None

    def _take(self, key: TopicPartition, time_us: int, caption: str, priority: int, cut: _Cut | None) -> None:
        at_s, taken, captions = (time_us - self._start_us) / US_PER_SECOND, self._taken[key], [caption]
        if self._cluster.metadata(key) is None:
            return
        # A removal is never merged into the next snapshot, where new records may already have reused its offsets.
        if taken and at_s - taken[-1].at_s < _MERGE_S and priority != _END and taken[-1].priority != _REMOVAL:
            last = taken.pop()
            at_s, captions, priority = last.at_s, [*last.captions, caption], max(priority, last.priority)
        values = self._values(key)
        if cut is not None:
            values[f"replica/{key}/{cut[0]}"]["cut"] = cut[1]
        taken.append(_Taken(at_s, tuple(dict.fromkeys(captions)), priority, msgpack.encode(values)))
        if len(taken) > SNAPSHOTS_MAX:
            taken.remove(min(taken, key=lambda snapshot: snapshot.priority))

    def _values(self, key: TopicPartition) -> dict[str, dict[str, Any]]:
        cluster, partition = self._cluster, self._cluster.partitions[key]
        leader = cluster.acting_leader(key)
        missing = self._acknowledgements.lost(key) if leader else []
        lost = [[first, end, epoch, end - first] for epoch, first, end in missing]
        values = {f"partition/{key}": {**metadata_keys(cluster, partition), "lost": lost}}
        only, doomed = alone_ranges(partition, self._acknowledgements), doomed_ranges(partition, leader)
        for node, replica in partition.replicas.items():
            values[f"replica/{key}/{node}"] = replica_keys(replica) | {
                "only": only.get(node),
                "doomed": doomed.get(node),
            }
            values[f"node/{node}"] = {"state": cluster.node(node).state}
        return values
