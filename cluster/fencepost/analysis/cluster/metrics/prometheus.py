"""Formats the metrics in Prometheus's text exposition format."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.cluster.cluster_view import FORGOTTEN_TOPICS
from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge, Metric
from fencepost.analysis.cluster.metrics.gauges import reporting
from fencepost.analysis.cluster.state import ClusterState

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_QUANTILES = ("0.50", "0.75", "0.95", "0.98", "0.99", "0.999")
_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})

_Samples = Iterator[tuple[dict[str, str], float]]


def prometheus_text(state: ClusterState, now_us: int, node: str | None = None) -> str:
    """Return the metrics of the whole cluster, or of one node. Raises LookupError if that node is unknown or down."""
    if node is not None and node not in state.nodes:
        raise LookupError(f"unknown node {node!r}; the nodes are {', '.join(state.nodes)}")
    if node is not None and not state.nodes[node].is_up:
        raise LookupError(f"{node} is down or paused")
    unreachable = {name for name, observed in state.nodes.items() if observed.state == "unreachable"}
    if node in unreachable:
        raise LookupError(f"{node} is unreachable")
    lines = []
    for metric in METRICS.values():
        name = metric.prometheus_name
        lines.append(f"# HELP {name} {metric.description}")
        lines.append(f"# TYPE {name} {'counter' if isinstance(metric, Counter) else 'gauge'}")
        for labels, value in samples(metric, state, now_us):
            is_scraped = node in (None, labels.get("node")) and labels.get("node") not in unreachable
            if is_scraped and not _is_about_deleted(state, labels):
                pairs = ",".join(f'{label}="{text.translate(_ESCAPES)}"' for label, text in labels.items())
                lines.append(f"{name}{{{pairs}}} {value}")
    return "\n".join(lines) + "\n"


def _is_about_deleted(state: ClusterState, labels: dict[str, str]) -> bool:
    topic, group = labels.get("topic", ""), state.groups.get(labels.get("consumergroup", ""))
    is_topic_deleted = topic == FORGOTTEN_TOPICS or state.incarnations.is_deleted(topic)
    return is_topic_deleted or (group is not None and group.is_deleted)


def samples(metric: Metric, state: ClusterState, now_us: int) -> _Samples:
    """Yield the labels and the value of each series that a scrape returns."""
    if isinstance(metric, Gauge):
        for values, value in metric.read(state, now_us):
            yield dict(zip(metric.labels, values, strict=True)), value
    elif isinstance(metric, Counter):
        yield from _counts(metric, state)
    else:
        for node, request in state.timers[metric.name]:
            if state.nodes[node].is_up:
                for quantile in _QUANTILES:
                    labels = {"node": node, "request": request, "quantile": quantile}
                    yield labels, metric.value(state, now_us, labels) or 0


def _counts(metric: Counter, state: ClusterState) -> _Samples:
    """Counters restart with their process. A node's total exists from the start, so that `increase` sees 0 to 1."""
    totals = dict.fromkeys((node.name for node in reporting(state, metric.role)), 0)
    for values, meter in state.meters[metric.name].items():
        if metric.role == "controller":
            totals = {node: count + meter.count for node, count in totals.items()}
        elif values[0] in totals:
            count = meter.count - meter.before_restart
            totals[values[0]] += count
            if len(values) > 1:
                yield dict(zip(metric.labels, values, strict=True)), count
    if "request" not in metric.labels:  # Kafka has a total over topics, but none over APIs
        yield from (({"node": node}, count) for node, count in totals.items())
