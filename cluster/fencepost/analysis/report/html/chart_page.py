"""The report's charts, as SVG paths on a plane of 1000 by 100 that stretches to any width.

Points are zero-length strokes, and overlapping ones are merged, so a chart's size does not grow with the run.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import ceil, log10

from msgspec import Struct

from fencepost.analysis.cluster.metrics.series import CHARTED, Sample, chart_unit
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.html.client_points import ClientPoints
from fencepost.analysis.report.time_axis import TimeAxis
from fencepost.analysis.views.folds.metrics import HEALTHY

WIDTH = 1000
HEIGHT = 100
_STEPS_S = (1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1200, 3600)
_TICKS_MAX = 8
_TYPICAL_RATES_SHOWN = 2


class Tick(Struct, frozen=True):
    """An axis label. `place` is its position as a percentage of the axis."""

    place: float
    label: str


class ClientPanel(Struct, frozen=True):
    """One client's charts. `latency`, `failed` and `unknown` are paths of points, and `rate` is an area.

    The rate is clipped at `rate_top`, because the burst after a stall would otherwise flatten the rest of the chart.
    """

    name: str
    summary: str
    latency: str
    latency_ticks: tuple[Tick, ...]
    failed: str
    unknown: str
    rate: str
    rate_max: int
    rate_top: int
    rate_of: str


class MetricChart(Struct, frozen=True):
    """One metric over the run. `line` has gaps where no node reported it."""

    name: str
    unit: str
    description: str
    peak: float
    line: str


def metric_charts(rows: Sequence[tuple[float, Sample]], axis: TimeAxis) -> tuple[MetricChart, ...]:
    """Return a chart for each metric that changed or was unhealthy, starting with those that operators alert on."""
    charts = []
    for name in dict.fromkeys((*HEALTHY, *CHARTED)):
        values = [sample.get(name) for _, sample in rows]
        if len({*values, HEALTHY.get(name)} - {None}) < 2:
            continue
        peak, line = max(value or 0 for value in values), []
        for (at_s, _), before, value in zip(rows, [None, *values], values, strict=False):
            x, y = round(_x(at_s, axis)), round(HEIGHT * (1 - (value or 0) / (peak or 1)))
            if value != before:
                line.append(f"M{x} {y}" if before is None else f"H{x}" if value is None else f"H{x}V{y}")
        line += [] if values[-1] is None else [f"H{WIDTH}"]
        charts.append(
            MetricChart(name, chart_unit(CHARTED[name]), CHARTED[name].description, round(peak, 2), "".join(line))
        )
    return tuple(charts)


def time_ticks(axis: TimeAxis) -> tuple[Tick, ...]:
    """Return ticks at round numbers of seconds. A compressed part has one at each of its ends instead."""
    linear_s = axis.duration_s / axis.share_min if axis.is_compressed else axis.length_s
    step = next((step for step in _STEPS_S if linear_s / step <= _TICKS_MAX), _STEPS_S[-1])
    labels: dict[float, str] = {at_s: f"{at_s} s" for at_s in range(0, ceil(linear_s), step)}
    if axis.is_compressed:
        labels = {at_s: label for at_s, label in labels.items() if at_s + step / 2 < axis.duration_s}
        labels |= {at_s: wait_text(at_s) for at_s in (axis.duration_s, axis.length_s)}
    return tuple(Tick(round(axis.percent(at_s), 3), label) for at_s, label in labels.items())


def client_panel(client: ClientPoints, axis: TimeAxis) -> ClientPanel:
    scale = _LatencyScale.of([latency for _, latency in client.latencies])
    per_second = client.acked_per_second if client.is_producer else client.consumed_per_second
    rate_max = max(per_second.values(), default=0)
    rate_top = min(rate_max, _TYPICAL_RATES_SHOWN * _middle(per_second.values()))
    return ClientPanel(
        name=client.name,
        summary=_summary(client),
        latency=_points((_x(at_s, axis), scale.y(latency)) for at_s, latency in dict.fromkeys(client.latencies)),
        latency_ticks=scale.ticks() if client.latencies else (),
        failed=_crosses(client.failed_s, axis),
        unknown=_crosses(client.unknown_s, axis),
        rate=_area(per_second, rate_top, axis),
        rate_max=rate_max,
        rate_top=rate_top,
        rate_of="acknowledged" if client.is_producer else "consumed",
    )


def _middle(rates: Iterable[int]) -> int:
    ordered = sorted(rates)
    return ordered[len(ordered) // 2] if ordered else 0


def _summary(client: ClientPoints) -> str:
    if not client.is_producer:
        return f"consumed {client.consumed}"
    parts = [f"sent {client.sent}", f"acknowledged {sum(client.acked_per_second.values())}"]
    parts += [f"failed {len(client.failed_s)}"] if client.failed_s else []
    parts += [f"unknown {len(client.unknown_s)}"] if client.unknown_s else []
    if client.latencies:
        ordered = sorted(latency for _, latency in client.latencies)
        middle, late = ordered[len(ordered) // 2], ordered[min(len(ordered) - 1, len(ordered) * 99 // 100)]
        parts.append(
            f"latency p50 {_milliseconds(middle)}, p99 {_milliseconds(late)}, max {_milliseconds(ordered[-1])}"
        )
    return " · ".join(parts)


class _LatencyScale(Struct, frozen=True):
    """A logarithmic axis over whole decades of milliseconds."""

    low: int
    high: int

    @classmethod
    def of(cls, latencies_ms: Sequence[float]) -> _LatencyScale:
        floor = max(min(latencies_ms, default=1.0), 0.01)
        ceiling = max(max(latencies_ms, default=1.0), floor)
        low = int(log10(floor) // 1)
        return cls(low, max(ceil(log10(ceiling)), low + 1))

    def y(self, latency_ms: float) -> float:
        share = (log10(max(latency_ms, 0.01)) - self.low) / (self.high - self.low)
        return HEIGHT * (1 - min(max(share, 0.0), 1.0))

    def ticks(self) -> tuple[Tick, ...]:
        powers = range(self.low, self.high + 1)
        return tuple(Tick(round(self.y(10.0**power), 2), _milliseconds(10.0**power)) for power in powers)


def _milliseconds(value_ms: float) -> str:
    if value_ms >= 1000:
        return f"{value_ms / 1000:.3g} s"
    return f"{value_ms:.3g} ms" if value_ms >= 0.1 else f"{value_ms * 1000:.3g} µs"


def _x(at_s: float, axis: TimeAxis) -> float:
    return WIDTH * min(max(axis.share(at_s), 0.0), 1.0)


def _points(places: Iterable[tuple[float, float]]) -> str:
    grid = dict.fromkeys((round(x), round(y)) for x, y in places)
    return "".join(f"M{x} {y}h0" for x, y in grid)


def _crosses(times_s: Iterable[float], axis: TimeAxis) -> str:
    """Return a full-height stroke for each time, because failed records have no latency to plot."""
    grid = dict.fromkeys(round(_x(at_s, axis)) for at_s in times_s)
    return "".join(f"M{x} 0V{HEIGHT}" for x in grid)


def _area(per_second: dict[int, int], top: int, axis: TimeAxis) -> str:
    if not top:
        return ""
    steps = [f"M0 {HEIGHT}"]
    for second in range(ceil(axis.length_s)):
        y = HEIGHT * (1 - min(per_second.get(second, 0) / top, 1.0))
        steps.append(f"V{y:.1f}H{_x(second + 1, axis):.1f}")
    return "".join((*steps, f"V{HEIGHT}Z"))
