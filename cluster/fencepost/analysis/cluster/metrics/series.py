"""Samples the metrics over a run, for charts and CSV."""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable, Mapping

from fencepost.analysis.cluster.changes import STATE_CHANGES
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge, LatencyMetric, Metric
from fencepost.analysis.cluster.metrics.gauges import Hosted, internal_replicas
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import NO_NODE, TopicPartition, is_internal_topic
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.events import Traced

Sample = Mapping[str, float | None]


CHARTED: Mapping[str, Metric] = {
    name: metric
    for name, metric in METRICS.items()
    if ("partition" not in metric.labels or metric.unit in ("records", "bytes"))
    and (not isinstance(metric, Gauge) or metric.is_charted)
}
"""The metrics whose cluster-wide value is meaningful and repeats no other."""

_OFFLINE = "OfflinePartitionsCount"
_REPLICA_COUNTS = (
    "UnderReplicatedPartitions",
    "UnderMinIsrPartitionCount",
    "AtMinIsrPartitionCount",
    "LeaderCount",
    "PartitionCount",
)


def chart_unit(metric: Metric) -> str:
    """Return the unit of a metric's sampled values."""
    if isinstance(metric, LatencyMetric):
        return "ms, p99 of Produce"
    return f"{metric.unit}/s" if _is_rate(metric) else metric.unit


def _is_rate(metric: Metric) -> bool:
    return metric.name.endswith("PerSec")


class MetricSampler:
    """Reads cluster-wide values from a state that the caller keeps up to date."""

    def __init__(self, state: ClusterState) -> None:
        self._state = state
        self._values: dict[str, float | None] = {}
        self._kinds: set[str] = set()
        self._hosted: dict[str, dict[TopicPartition, Hosted]] = {}
        """Each broker's replicas, which only `STATE_CHANGES` change."""
        self.internal: dict[str, float | None] = {}
        """For the counts of partitions: how much of the last sample is due to internal topics."""

    @property
    def handlers(self) -> Handlers:
        """They note the kinds of event since the last sample. Only the gauges that those can change are read again."""
        return {kind: self._on_change for metric in CHARTED.values() for kind in metric.kinds}

    def _on_change(self, traced: Traced, event: TraceEvent) -> None:
        self._kinds.add(event.kind)

    def sample(self, now_us: int) -> Sample:
        """Return the value of each charted metric; None where no node reports it."""
        if not self._kinds.isdisjoint(STATE_CHANGES):
            self._hosted = {}
        self._state.hosted = self._hosted
        for name, metric in CHARTED.items():
            is_steady = isinstance(metric, Gauge) and not metric.changes_with_time and name in self._values
            if isinstance(metric, Counter) and _is_rate(metric):
                self._values[name] = metric.rate(self._state, now_us, {})
            elif not (is_steady and self._kinds.isdisjoint(metric.kinds)):
                self._values[name] = metric.value(self._state, now_us, {})
        if not all(self._kinds.isdisjoint(CHARTED[name].kinds) for name in (_OFFLINE, *_REPLICA_COUNTS)):
            self._sample_internal(now_us)
        self._kinds.clear()
        self._state.hosted = None
        return dict(self._values)

    def _sample_internal(self, now_us: int) -> None:
        state = self._state
        state.hosted = internal_replicas(state)
        self.internal = {name: CHARTED[name].value(state, now_us, {}) for name in _REPLICA_COUNTS}
        if (active := state.active_controller()) is not None:
            beliefs = state.node(active).beliefs.values()
            self.internal[_OFFLINE] = sum(
                metadata.leader == NO_NODE and is_internal_topic(metadata.topic) for metadata in beliefs
            )


def metrics_csv(rows: Iterable[tuple[float, Sample]]) -> str:
    """Return one line per sample and one column per metric. A value that no node reported is empty."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["seconds", *CHARTED])
    writer.writerows([round(seconds, 3), *(sample.get(name) for name in CHARTED)] for seconds, sample in rows)
    return text.getvalue()
