"""Records what any tool does to topics and to groups' offsets, as the steps that repeat it.

A scenario's logs have other offsets than the cluster's, so a step counts from the start or the end of its log.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.base.ids import TopicPartition, is_internal_topic
from fencepost.base.trace.events import LogStartMoved, PartitionMetadataApplied, TopicDeleted, Traced
from fencepost.base.trace.groups import OffsetCommitted, OffsetRemoved
from fencepost.base.trace.shares import ShareStateReset
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.experiment.recording import ExperimentRecording, ObservedOperation
from fencepost.lab.experiment.traffic import TrafficObserver


class OperationObserver:
    """Subscribes itself, and adds to a recording. `origin_s` is time zero of the trace."""

    def __init__(
        self, model: TraceModel, recording: ExperimentRecording, origin_s: float, traffic: TrafficObserver
    ) -> None:
        self._cluster = model.state
        self._recording = recording
        self._origin_s = origin_s
        self._traffic = traffic
        self._sizes = Counter(key.topic for key in filter(self._cluster.metadata, self._cluster.partitions))
        """The number of partitions of each topic."""
        self._growth: tuple[int, ObservedOperation] | None = None
        """The metadata offset and the step of the latest partitions. Each of them has an event of its own."""
        model.subscribe(
            {
                PartitionMetadataApplied.kind: self._on_partition,
                TopicDeleted.kind: self._on_topic_deleted,
                LogStartMoved.kind: self._on_log_start,
                OffsetCommitted.kind: self._on_committed,
                OffsetRemoved.kind: self._on_offset_removed,
                ShareStateReset.kind: self._on_share_reset,
            }
        )

    def _on_partition(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        topic, before = event.topic, self._sizes[event.topic]
        if event.partition < before or self._cluster.incarnations.is_of_deleted_topic(traced):
            return
        self._sizes[topic] = size = event.partition + 1
        offset, latest = self._growth or (0, None)
        if latest is not None and latest.topic == topic and event.metadata_offset == offset:
            latest.arguments["total" if latest.verb == "add-partitions" else "partitions"] = size
        elif before:
            latest = self._add(traced, "add-partitions", {"topic": topic, "total": size})
        else:
            arguments = {"topic": topic, "partitions": size, "replication-factor": len(event.replicas)}
            latest = self._add(traced, "create-topic", arguments)
        self._growth = event.metadata_offset, latest

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        if self._cluster.incarnations.is_first_report(traced) and self._sizes.pop(event.topic, 0):
            self._growth = None
            self._add(traced, "delete-topic", {"topic": event.topic})

    def _on_log_start(self, traced: Traced, event: LogStartMoved) -> None:
        key = TopicPartition(event.topic, event.partition)
        if event.reason == "delete-records" and (leader := self._cluster.replica(traced.node, key)):
            kept = leader.high_watermark - event.log_start_offset
            self._add(traced, "delete-records", {"partition": str(key), **({"keep": kept} if kept > 0 else {})})

    def _on_committed(self, traced: Traced, event: OffsetCommitted) -> None:
        is_by_member = event.generation >= 0
        if is_by_member or self._traffic.is_manual_commit(event):
            return
        partition = self._cluster.partitions.get(TopicPartition(event.topic, event.partition))
        if partition is None or (leader := self._cluster.acting_leader(partition.key)) is None:
            return
        arguments = {"group": event.group, "topic": event.topic, "partition": event.partition, "to": "latest"}
        if event.offset <= leader.log_start_offset:
            arguments["to"] = "earliest"
        elif event.offset < leader.high_watermark:
            arguments["lag"] = leader.high_watermark - event.offset
        self._add(traced, "reset-offsets", arguments)

    def _on_offset_removed(self, traced: Traced, event: OffsetRemoved) -> None:
        if event.reason in ("deleted", "group-deleted"):
            self._add(traced, "delete-offsets", {"group": event.group})

    def _on_share_reset(self, traced: Traced, event: ShareStateReset) -> None:
        self._add(traced, "reset-share-group", {"group": event.group})

    def _add(self, traced: Traced[Any], verb: str, arguments: dict[str, Any]) -> ObservedOperation:
        at_s = self._origin_s + traced.time_us / US_PER_SECOND
        operation = ObservedOperation(at_s, traced.event.topic, verb, arguments)
        if not is_internal_topic(operation.topic):
            self._recording.operations.append(operation)
        return operation
