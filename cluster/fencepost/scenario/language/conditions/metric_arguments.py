"""Parses the arguments of `metric(NAME, ...)`. A misspelled label would silently read 0, so each is checked."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence

from fencepost.analysis.cluster.entities import request_label
from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.metrics.definition import LatencyMetric, Metric
from fencepost.base.errors import ErrorCode
from fencepost.base.manual import manual_page
from fencepost.base.trace.capacity import FOLLOWER_FETCH
from fencepost.lab.faults.api_names import kafka_names
from fencepost.lab.selectors import SelectorError, check_partition, did_you_mean

ERROR_NAMES = tuple(code.name for code in ErrorCode if code is not ErrorCode.NONE)

_PERCENTILE = re.compile(r"p(\d\d?(?:\.\d+)?|100)")
_NAMED_QUANTILES = {"median": 0.5, "p999": 0.999, "max": 1.0}


def parse_quantile(text: str) -> float | None:
    """Return the fraction that `p99`, `p99.9`, `median` or `max` stands for; None for any other text."""
    match = _PERCENTILE.fullmatch(text)
    return _NAMED_QUANTILES.get(text) if match is None else float(match[1]) / 100


def parse_metric(
    arguments: Sequence[str], nodes: Collection[str], topics: Mapping[str, int]
) -> tuple[Metric, dict[str, str]]:
    """Return a metric and the label values that select its series. Raises SelectorError."""
    name, *filters = arguments
    metric = METRICS.get(name) or next((metric for metric in METRICS.values() if metric.prometheus_name == name), None)
    if metric is None:
        hint = did_you_mean(name, METRICS) or f"; {manual_page('reference/metrics.md')} lists them"
        raise SelectorError(f"unknown metric {name!r}{hint}")
    selection: dict[str, str] = {}
    for text in filters:
        labels = _labels(metric, text, nodes, topics)
        if repeated := [label for label in labels if label in selection]:
            raise SelectorError(f"metric({name}) takes one {repeated[0]}, and {text!r} is a second one")
        selection |= labels
    return metric, selection


def _labels(metric: Metric, text: str, nodes: Collection[str], topics: Mapping[str, int]) -> dict[str, str]:
    """Read `label=value`, or a bare value whose label is evident."""
    if text.startswith("group:"):
        text = f"consumergroup={text.removeprefix('group:')}"
    label, value = map(str.strip, text.split("=", 1)) if "=" in text else ("", text)
    if label and label not in metric.labels:
        raise SelectorError(f"{metric.name} has no label {label!r}; its labels are {', '.join(metric.labels)}")
    if label == "consumergroup" or (label == "partition" and value.isdecimal()):
        return {label: value}
    choices_by_label: dict[str, Collection[str]] = {"node": nodes, "topic": topics, "error": ERROR_NAMES}
    if "request" in metric.labels:
        of_followers = (FOLLOWER_FETCH,) if metric.name == "RequestQueueTimeMs" else ()
        choices_by_label["request"] = (*kafka_names(), "FetchConsumer", *of_followers)
    choices = {
        name: values for name, values in choices_by_label.items() if name in metric.labels and label in ("", name)
    }
    for name, values in choices.items():
        if value in values:
            return {name: request_label(metric.name, value) if name == "request" else value}
    if isinstance(metric, LatencyMetric) and (fraction := parse_quantile(text)) is not None:
        return {"quantile": str(fraction)}
    if "partition" in metric.labels and value.rpartition("-")[2].isdecimal():
        partition = check_partition(value, topics)
        return {"topic": partition.topic, "partition": str(partition.partition)}
    hint = did_you_mean(value, (choice for values in choices.values() for choice in values))
    raise SelectorError(f"{value!r} is not a known {label or ' or '.join(metric.labels)} of {metric.name}{hint}")
