"""The three kinds of metric, and how the series of a metric combine into one number."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from operator import itemgetter
from typing import TypeVar

from fencepost.analysis.cluster.meters import Meter, quantile_ms
from fencepost.analysis.cluster.partition_tallies import PartitionValues, total
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition

Labels = tuple[str, ...]
"""Label values, in the order of a metric's label names."""
Series = Iterable[tuple[Labels, float]]
Selection = Mapping[str, str]
"""The label values that a series must have."""

QUANTILE_WINDOW_US = 10_000_000
DEFAULT_QUANTILE = "0.99"

_T = TypeVar("_T")


@dataclass(frozen=True)
class Metric(ABC):
    """`name` is Kafka's, and `group` is the domain and type of its MBean. `kinds` are the events that change it."""

    name: str
    group: str
    unit: str
    description: str
    labels: tuple[str, ...]
    kinds: tuple[str, ...]

    @property
    def prometheus_name(self) -> str:
        """The name under the JMX exporter's usual rules."""
        group = self.group.replace("raft-metrics", "raftmetrics").replace(":type=", "_")
        name = self.name.replace("PerSec", "_total").replace("RateAndTimeMs", "RateAndTimeMs_count")
        return f"{group}_{name}".replace(".", "_").replace("-", "_").lower()

    @abstractmethod
    def value(self, state: ClusterState, now_us: int, selection: Selection) -> float | None:
        """Combine the selected series. Returns None if nothing reports the metric."""

    def _selected(self, series: Iterable[tuple[Labels, _T]], selection: Selection) -> Iterator[_T]:
        wanted = {index: selection[name] for index, name in enumerate(self.labels) if name in selection}
        if not wanted:
            return map(itemgetter(1), series)
        pick = itemgetter(*wanted)
        values = pick(wanted)
        return (item for labels, item in series if pick(labels) == values)


@dataclass(frozen=True)
class PartitionSeries:
    """Reads a gauge whose last labels are the topic and the partition. `sources` yields the labels before those."""

    sources: Callable[[ClusterState], Iterable[tuple[Labels, PartitionValues]]]

    def __call__(self, state: ClusterState, now_us: int) -> Series:
        for labels, values in self.sources(state):
            for key in values.partitions():
                if (number := values.read(key)) is not None:
                    yield (*labels, key.topic, str(key.partition)), number


def _selected_partitions(values: PartitionValues, topic: str | None, partition: str | None) -> PartitionValues:
    def read(key: TopicPartition) -> int | None:
        is_selected = topic in (None, key.topic) and partition in (None, str(key.partition))
        return values.read(key) if is_selected else None

    return values if topic is None and partition is None else values._replace(read=read)


@dataclass(frozen=True)
class Gauge(Metric):
    """A current value, which only nodes that are up report."""

    read: Callable[[ClusterState, int], Series]
    combine: Callable[[list[float]], float] = sum
    of_whole_cluster: bool = False
    """Whether each controller reports a cluster-wide value. The active controller's is used."""
    if_absent: float | None = None
    changes_with_time: bool = False
    is_charted: bool = True
    """False if the cluster-wide value is meaningless or repeats another metric."""

    def value(self, state: ClusterState, now_us: int, selection: Selection) -> float | None:
        """Combine the selected series. Returns None if nothing reports the metric."""
        active = state.active_controller()
        if self.of_whole_cluster and active is not None and state.node(active).is_up:
            selection = {"node": active, **selection}
        if isinstance(self.read, PartitionSeries):
            values = list(self._of_partitions(state, self.read, selection))
        else:
            values = list(self._selected(self.read(state, now_us), selection))
        return self.combine(values) if values else self.if_absent

    def _of_partitions(self, state: ClusterState, series: PartitionSeries, selection: Selection) -> Iterator[float]:
        """Yield numbers that combine to the value. Unless a sample is being taken, only changed partitions are read."""
        place = selection.get("topic"), selection.get("partition")
        for labels, all_values in series.sources(state):
            if any(selection.get(name, label) != label for name, label in zip(self.labels, labels, strict=False)):
                continue
            values = _selected_partitions(all_values, *place)
            if state.hosted is not None:
                yield from (number for number in map(values.read, values.partitions()) if number is not None)
            elif counts := state.tallies.numbers((self.name, labels, place), values):
                yield from [total(counts)] if self.combine is sum else counts


@dataclass(frozen=True)
class Counter(Metric):
    """Occurrences, which `ClusterState` counts under the metric's name."""

    role: str = "broker"
    """The role of the reporting nodes. Controllers count metadata records, so they all report the same number."""

    def value(self, state: ClusterState, now_us: int, selection: Selection) -> float | None:
        """Return the count since the run or test began, across restarts."""
        return self._total(state, selection, lambda meter: meter.count - meter.before_test)

    def rate(self, state: ClusterState, now_us: int, selection: Selection) -> float | None:
        """Return the recent average per second."""
        return self._total(state, selection, lambda meter: meter.rate(now_us))

    def _total(self, state: ClusterState, selection: Selection, read: Callable[[Meter], float]) -> float | None:
        selected = (node for name, node in state.nodes.items() if selection.get("node", name) == name)
        if not any(self.role in node.roles and node.static_configs is not None for node in selected):
            return None  # no such node traces what is counted, so 0 would be a guess
        meters = state.meters[self.name]
        return sum(
            map(read, meters.values() if self.role == "controller" else self._selected(meters.items(), selection))
        )


@dataclass(frozen=True)
class LatencyMetric(Metric):
    """Durations, which `ClusterState` records under the metric's name."""

    def value(self, state: ClusterState, now_us: int, selection: Selection) -> float | None:
        """Return a quantile of recent requests in milliseconds: of Produce, unless another API is selected."""
        timers = self._selected(state.timers[self.name].items(), {"request": "Produce", **selection})
        return quantile_ms(timers, float(selection.get("quantile", DEFAULT_QUANTILE)), now_us - QUANTILE_WINDOW_US)
