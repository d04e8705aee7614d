"""Samples Kafka's metrics, client latency and consumer lag twice a second.

metrics          [{name, unit, text, normal, scope}], most important first; `normal` is the healthy value, if there is
                 one, and `scope` separates the quorum's metrics from those of partitions
metric/NAME      the newest sample
internal/NAME    for a count of partitions, the part of it that is due to internal topics
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import islice
from typing import Any

from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.meters import quantile_ms
from fencepost.analysis.cluster.metrics.catalogue import RAFT
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge
from fencepost.analysis.cluster.metrics.series import CHARTED, MetricSampler, Sample, chart_unit
from fencepost.analysis.views.folds.frame import Frame, FrameBuilder
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.units import US_PER_SECOND

HEALTHY = {
    "OfflinePartitionsCount": 0,
    "ActiveControllerCount": 1,
    "UncleanLeaderElectionsPerSec": 0,
    "UnderMinIsrPartitionCount": 0,
    "UnderReplicatedPartitions": 0,
    "FencedBrokerCount": 0,
}
"""The metrics that operators alert on, most urgent first, with their values in a healthy cluster."""

_INTERVAL_US = US_PER_SECOND // 2
_IDLE_SAMPLES_MAX = 600
"""A live cluster can be idle for days. The rest of such a gap is not sampled."""

_CLIENTS_MAX = 20
_LAG_NAME = "Consumer lag of {}"
_BROKER_SPAN = "a request's arrival to its response. The client also waits for its batch, the network and retries"


class MetricFold:
    """Samples metrics. `rows` has (seconds, sample) pairs since the fault phase began; a live cluster has none."""

    def __init__(self, out: FrameBuilder) -> None:
        self.on_sample: Callable[[], None] | None = None
        """Adds whatever else changes with time to the frame of each sample."""
        self._out = out
        self._sampler = MetricSampler(out.cluster)
        self._start_us: int | None = None
        self._described: dict[str, dict[str, Any]] = {}
        self.has_charts = True
        """Without charts, only the lag of groups is sampled."""
        self.due_us = -1
        self.rates_from_us = 0
        """Earlier rates are unknown, because their window would count a snapshot as traffic."""
        self.rows: list[tuple[float, Sample]] = []
        out.model.subscribe(self._sampler.handlers)
        out.model.subscribe({PhaseBegan.kind: self._on_phase})
        out.model.on_forget.append(self._forget)

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "faults":
            self._start_us = self.due_us = traced.time_us

    def advance(self, now_us: int) -> list[Frame]:
        """Take the samples that are due before `now_us`, and return a frame for each one with changed values."""
        due = range(self.due_us, now_us, _INTERVAL_US) if self.due_us >= 0 else range(0)
        self.due_us = (self.due_us + len(due) * _INTERVAL_US) if self.due_us >= 0 else now_us + _INTERVAL_US
        return [frame for frame in map(self._sample, due[:_IDLE_SAMPLES_MAX]) if frame.changes]

    def _forget(self, gone: DeletedNames) -> None:
        self._remove_lags(gone.groups)

    def _remove_lags(self, groups: Iterable[str]) -> None:
        for name in map(_LAG_NAME.format, groups):
            self._described.pop(name, None)
            self._out.put(f"metric/{name}", None)
        self._put_descriptions()

    def _sample(self, now_us: int) -> Frame:
        out = self._out
        out.frame = Frame(now_us, "")
        if self.has_charts:
            self._sample_charts(now_us)
        for group in islice(out.cluster.groups, _CLIENTS_MAX):
            self._sample_lag(group)
        if self.on_sample is not None:
            self.on_sample()
        return out.frame

    def _sample_charts(self, now_us: int) -> None:
        out = self._out
        sample = self._sampler.sample(now_us)
        if all(node.static_configs is None for node in out.cluster.nodes.values()):
            # Traces of Apache Kafka and of earlier releases have no requests, so their counters would read zero.
            sample = {name: value for name, value in sample.items() if isinstance(CHARTED[name], Gauge)}
        if now_us < self.rates_from_us:
            sample = {name: None if isinstance(CHARTED[name], Counter) else value for name, value in sample.items()}
        if self._start_us is not None:
            if self.rows and self.rows[-1][1] == sample:
                sample = self.rows[-1][1]  # an idle cluster's rows share one sample
            self.rows.append(((now_us - self._start_us) / US_PER_SECOND, sample))
        for name, value in sample.items():
            if value is not None and name not in self._described:
                self._describe(name, chart_unit(CHARTED[name]), CHARTED[name].description)
            out.put(f"metric/{name}", value and round(value, 2))
        producers = [name for name in out.state.get("clients", ()) if out.state.get(f"client/{name}/writes")]
        for client in producers[:_CLIENTS_MAX]:
            self._sample_latency(client, now_us)
        for name, value in self._sampler.internal.items():
            out.put(f"internal/{name}", value or None)

    def _sample_lag(self, group: str) -> None:
        name, lag = _LAG_NAME.format(group), self._out.cluster.group_lag(group)
        is_live = self._start_us is None  # the charts of a run also show its past
        if is_live and self._out.cluster.groups[group].is_deleted:
            if name in self._described:
                self._remove_lags([group])
            return
        if lag is not None and name not in self._described:
            self._describe(name, "records", "Records beyond the group's committed offsets. It drops at each commit.")
        self._out.put(f"metric/{name}", lag)

    def _sample_latency(self, client: str, now_us: int) -> None:
        out, is_external = self._out, self._out.is_external(client)
        name = f"Broker time for {client}'s writes" if is_external else f"Produce latency of {client}"
        timer = out.cluster.observed[client].latency if is_external else out.cluster.client(client).latency
        if name not in self._described:
            span = _BROKER_SPAN if is_external else "send() to its outcome"
            self._describe(name, "ms", f"The 99th percentile over the last second or two, from {span}.")
        value = quantile_ms([timer], 0.99, now_us - US_PER_SECOND)
        out.put(f"metric/{name}", value and round(value, 2))

    def _describe(self, name: str, unit: str, text: str) -> None:
        self._described[name] = {"name": name, "unit": unit, "text": text, "normal": HEALTHY.get(name)}
        if name in CHARTED and CHARTED[name].group == RAFT:
            self._described[name]["scope"] = "metadata quorum"
        self._put_descriptions()

    def _put_descriptions(self) -> None:
        order = dict.fromkeys([*HEALTHY, *(name for name in self._described if name not in CHARTED), *CHARTED])
        self._out.put("metrics", [self._described[name] for name in order if name in self._described])
