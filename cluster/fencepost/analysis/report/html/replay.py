"""The part of a report that needs the cluster's state at every event: frames, metrics and snapshots."""

from __future__ import annotations

import base64
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.model import ClusterState, Frames
from fencepost.analysis.model.folds.frame import FrameBuilder
from fencepost.analysis.model.folds.metrics import MetricFold
from fencepost.analysis.model.leader_gaps import LeaderGap
from fencepost.analysis.model.metrics.series import Sample
from fencepost.analysis.report.html.snapshots import Snapshot, Snapshots
from fencepost.analysis.report.player import encode_message, frame_messages
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.event import Traced, event_classes
from fencepost.base.trace.events import FollowerProgressed, PhaseBegan, RecordConsumed, RecordSent
from fencepost.base.trace.selection import select

PARTITIONS_MAX = 4

PLAYED_EVENTS_MAX = 200_000
"""The maximum trace length that is embedded in the report's player. `fencepost ui` plays longer ones."""

_ONLY_IN_FRAMES = frozenset((RecordSent, RecordConsumed, FollowerProgressed))
"""Frequent events that no metric or snapshot depends on."""

_NEVER = 2**63


@dataclass(frozen=True, slots=True)
class Replay:
    """The folded run. `packed` is in the player's format, or empty if the run is too long."""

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
        self._pack({"head": head})

    def add(self, events: Iterable[Traced]) -> None:
        """Fold more events and network messages. One instant must not be split between calls."""
        for message in frame_messages(self._frames.steps(self._snapshots.observe(events))):
            self._pack(message)

    def finish(self, result: Mapping[str, Any], end_us: int) -> Replay:
        """Return the replay of a run that ended with this result."""
        self._pack({"end": result})
        self._snapshots.finish(end_us)
        packed = base64.b64encode(b"".join(self._chunks) + self._compressor.flush())
        frames = self._frames
        return Replay(packed.decode(), frames.metrics.rows, frames.cluster.leader_gaps.gaps, self._snapshots.taken)

    def _pack(self, message: Mapping[str, Any]) -> None:
        self._chunks.append(self._compressor.compress(f"{encode_message(message)}\n".encode()))


class StateSampler:
    """Builds a replay without frames, from a cluster state that another fold keeps up to date."""

    def __init__(self, cluster: ClusterState, partitions: Sequence[TopicPartition], start_us: int = _NEVER) -> None:
        self._cluster = cluster
        self._metrics = MetricFold(FrameBuilder((), cluster))
        self._snapshots = Snapshots(cluster, start_us, partitions)

    @property
    def start_us(self) -> int | None:
        """The start time of the fault phase, or None before it begins."""
        return None if self._snapshots.start_us == _NEVER else self._snapshots.start_us

    def observe(self, events: Iterable[Traced]) -> Iterator[Traced]:
        """Pass events on to the fold, which must apply each one before it takes the next."""
        metrics = self._metrics
        for traced in self._snapshots.observe(events):
            if traced.time_us > metrics.due_us:
                metrics.advance(traced.time_us)
            yield traced
            event = traced.event
            if type(event) not in _ONLY_IN_FRAMES:
                metrics.on_event(traced)
                if type(event) is PhaseBegan and event.phase == "faults":
                    self._snapshots.start_us = traced.time_us

    def finish(self, end_us: int) -> Replay:
        """Take the final snapshots and return the replay."""
        self._snapshots.finish(end_us)
        return Replay("", self._metrics.rows, self._cluster.leader_gaps.gaps, self._snapshots.taken)


def replay_without_frames(trace: Iterable[Traced], clock: RunClock, partitions: Sequence[TopicPartition]) -> Replay:
    """Fold a trace that is too long to be played."""
    cluster = ClusterState()
    sampler = StateSampler(cluster, partitions, clock.start_us)
    for traced in sampler.observe(select(trace, *set(event_classes()) - _ONLY_IN_FRAMES)):
        cluster.apply(traced)
    return sampler.finish(clock.end_us)
