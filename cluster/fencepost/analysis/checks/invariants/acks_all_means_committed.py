"""acks-all-means-committed: with acks=all, a record is acknowledged only after it is committed.

The leader responds once its high watermark has passed the record, that is, once every in-sync replica has it. A record
that is acknowledged earlier can be lost in an election.
"""

from __future__ import annotations

from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import ACKNOWLEDGED_BY_ALL
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import HighWatermarkAdvanced, RecordAcknowledged, Traced


class AcksAllMeansCommitted(Invariant):
    """Compare each acknowledgement with the true high watermark."""

    name = "acks-all-means-committed"
    subject = ACKNOWLEDGED_BY_ALL
    kinds = (RecordAcknowledged.kind, HighWatermarkAdvanced.kind, ProduceCompleted.kind)

    def __init__(self) -> None:
        super().__init__()
        self._highest: dict[tuple[str, int], int] = {}

    def on_event(self, traced: Traced) -> None:
        """Track the high watermark, and check each acknowledgement against it."""
        event = traced.event
        assert isinstance(event, (RecordAcknowledged, HighWatermarkAdvanced, ProduceCompleted))
        key = (event.topic, event.partition)
        # Use the highest high watermark so far: a response may be in flight when an unclean election lowers it.
        end = self._highest.get(key, 0)
        if isinstance(event, HighWatermarkAdvanced):
            if event.role == "leader":
                self._highest[key] = max(end, event.high_watermark)
            return
        if isinstance(event, ProduceCompleted):
            client, offset, value = event.client, event.base_offset + event.count - 1, ""
            # A workload reports its own acknowledgements, but they do not say which `acks` it had at the time.
            is_reported = client in self.setting.clients and self.setting.client(client).acks == "all"
            applies = event.is_acknowledged and event.acks == -1 and not is_reported
        else:
            client, offset, value = traced.node, event.offset, event.value
            applies = self.setting.client(client).acks == "all"
        if applies and offset >= end:
            where = TopicPartition(*key)
            message = f"{value or 'a batch'} was acknowledged to {client} at {where}@{offset}, committed to @{end}"
            self.violated(Violation(traced.time_us, message, where, offset, value))
