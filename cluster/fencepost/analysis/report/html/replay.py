"""The part of a report that needs the cluster's state at every event: frames, metrics and snapshots."""

from __future__ import annotations

import base64
import zlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.model import Frames
from fencepost.analysis.model.leader_gaps import LeaderGap
from fencepost.analysis.model.metrics.series import Sample
from fencepost.analysis.report.html.snapshots import Snapshot, Snapshots
from fencepost.analysis.report.player import encode_message, frame_messages
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.event import Traced, event_classes
from fencepost.base.trace.events import FollowerProgressed, RecordConsumed, RecordSent
from fencepost.base.trace.selection import select

PARTITIONS_MAX = 4

PLAYED_EVENTS_MAX = 200_000
"""How long a trace may be to be played inside the report; `fencepost ui` plays longer ones."""

_ONLY_IN_FRAMES = frozenset((RecordSent, RecordConsumed, FollowerProgressed))
"""Frequent events that no metric or snapshot depends on."""


@dataclass(frozen=True, slots=True)
class Replay:
    """`packed` is the run as the player unpacks it, or empty if the run is too long."""

    packed: str
    metric_rows: Sequence[tuple[float, Sample]]
    leader_gaps: Sequence[LeaderGap]
    snapshots: Mapping[TopicPartition, Sequence[Snapshot]]


def partitions_of(scenario: Mapping[str, Any]) -> list[TopicPartition]:
    """Return the partitions that a scenario declares."""
    topics = scenario.get("cluster", {}).get("topics", {})
    return [TopicPartition(name, at) for name, topic in topics.items() for at in range(topic.get("partitions", 1))]


class ReplayBuilder:
    """Folds a run. `head` is the result of `head_of`, and `start_us` is when the fault phase began."""

    def __init__(self, head: Mapping[str, Any], start_us: int, partitions: Sequence[TopicPartition]) -> None:
        self._frames = Frames(head["clients"])
        self._snapshots = Snapshots(self._frames.cluster, start_us, partitions)
        self._compressor = zlib.compressobj(5, wbits=zlib.MAX_WBITS | 16)
        self._chunks: list[bytes] = []
        self._has_frames = True
        self._pack({"head": head})

    def add(self, events: Iterable[Traced]) -> None:
        """Fold more events and network messages. One instant must not be split between calls."""
        for message in frame_messages(self._frames.steps(self._snapshots.observe(events))):
            self._pack(message)

    def skim(self, events: Iterable[Traced]) -> None:
        """Fold events without making frames."""
        self._has_frames = False
        self._frames.skim(self._snapshots.observe(select(events, *set(event_classes()) - _ONLY_IN_FRAMES)))

    def finish(self, result: Mapping[str, Any], end_us: int) -> Replay:
        """Return the replay of a run that ended with this result."""
        self._pack({"end": result})
        self._snapshots.finish(end_us)
        packed = base64.b64encode(b"".join(self._chunks) + self._compressor.flush()) if self._has_frames else b""
        frames = self._frames
        return Replay(packed.decode(), frames.metrics.rows, frames.cluster.leader_gaps.gaps, self._snapshots.taken)

    def _pack(self, message: Mapping[str, Any]) -> None:
        self._chunks.append(self._compressor.compress(f"{encode_message(message)}\n".encode()))
