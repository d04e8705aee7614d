"""consumers-below-high-watermark: consumers receive only committed records.

A record above the high watermark is not fully replicated and may be truncated, so consumers must not see it. The check
uses the highest high watermark that any leader had reported at the time.
"""

from __future__ import annotations

from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import FETCHED
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import HighWatermarkAdvanced, PartitionRoleChanged, RecordConsumed, Traced


class ConsumersBelowHighWatermark(Invariant):
    """Every consumed offset is below a high watermark that a leader had reached."""

    name = "consumers-below-high-watermark"
    subject = FETCHED
    kinds = (HighWatermarkAdvanced.kind, RecordConsumed.kind, RecordsFetched.kind, PartitionRoleChanged.kind)

    def __init__(self) -> None:
        super().__init__()
        self._high_watermarks: dict[TopicPartition, int] = {}

    def on_event(self, traced: Traced) -> None:
        """Track the leaders' high watermarks, and check each consumed offset against them."""
        event = traced.event
        if isinstance(event, RecordConsumed):
            self._check(traced, partition_key(event.topic, event.partition), traced.node, event.offset, event.value)
        elif isinstance(event, (HighWatermarkAdvanced, PartitionRoleChanged)):  # a log may be older than the trace
            partition = partition_key(event.topic, event.partition)
            if event.role == "leader" and event.high_watermark > self._high_watermarks.get(partition, 0):
                self._high_watermarks[partition] = event.high_watermark
        elif isinstance(event, RecordsFetched):
            self._check(traced, partition_key(event.topic, event.partition), event.client, event.last_offset, "")

    def _check(self, traced: Traced, partition: TopicPartition, client: str, offset: int, value: str) -> None:
        high_watermark = self._high_watermarks.get(partition, 0)
        if offset >= high_watermark:
            message = f"{client} received {partition}@{offset} under a high watermark of {high_watermark}"
            self.violated(Violation(traced.time_us, message, partition, offset, value))
