"""The geometry of a result's lanes, which draw the terminal's values. Places are percentages of the axis."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from math import ceil
from typing import NamedTuple

from fencepost.analysis.outages.delay import Delay, Lane
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, waited_longest_at_startup
from fencepost.analysis.report.harm import arrival_text
from fencepost.analysis.report.lanes import PROBLEM_NAMES, partitions_label
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.time_axis import TimeAxis, load_lanes
from fencepost.analysis.report.timeline import Interruption, OwnerLane, StateLane, StepLane

_STEPS_MAX, _STATES_MAX, _CLIENTS_MAX, _OWNERS_MAX = 12, 6, 12, 12
_HEIGHT_PX_MIN, _HEIGHT_PX_MAX = 26, 96
_TICK_STEPS_S = (1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 1200, 3600)
_TICKS_MAX = 8


class Tick(NamedTuple):
    """An axis label."""

    place: float
    label: str


class Box(NamedTuple):
    """A labelled period. `tone` is step, calm, reduced or harm."""

    left: float
    width: float
    tone: str
    text: str


class BoxRow(NamedTuple):
    """A step, whose `caption` may be wider than its boxes, or a partition, a broker or the controllers."""

    name: str
    boxes: Sequence[Box]
    caption: str = ""
    longest: str = ""


class Curve(NamedTuple):
    """One run's waits and failed sends, as SVG paths. The baseline is at y = 0, and y counts pixels upwards."""

    waits: str
    failures: str
    longest: str
    failed: str
    is_harm: bool
    unknown: int


class ClientRow(NamedTuple):
    """A client with one curve, in a list as in saved summaries. All rows of a chart have the same scale."""

    name: str
    verb: str
    note: str
    height_px: int
    curves: Sequence[Curve]


class LaneChart(NamedTuple):
    """`hidden` counts the lanes that are left out. If time `is_compressed`, that begins at two thirds of the axis."""

    ticks: Sequence[Tick]
    boxes: Sequence[BoxRow]
    clients: Sequence[ClientRow]
    is_compressed: bool
    hidden: int = 0


def lane_chart(result: RunResult) -> LaneChart:
    """Return the lanes of one run."""
    timeline, axis = result.timeline, TimeAxis.of(result)
    steps = [_step_row(step, axis) for step in timeline.steps[:_STEPS_MAX]]
    states = [_state_row(lane, axis) for lane in timeline.states[:_STATES_MAX]]
    delays = sorted(result.delays[:_CLIENTS_MAX], key=lambda delay: delay.kind != "producer")
    clients = list(_client_rows(delays, axis))
    hidden = len(timeline.steps) + len(timeline.states) + len(result.delays) - len([*steps, *states, *clients])
    owners = list(_owner_rows(timeline.owners, axis))
    hidden += len(owners[_OWNERS_MAX:])
    boxes = [*steps, *(_step_row(load, axis) for load in load_lanes(result)), *states, *owners[:_OWNERS_MAX]]
    return LaneChart(time_ticks(axis), boxes, clients, axis.is_compressed, hidden)


def time_ticks(axis: TimeAxis) -> tuple[Tick, ...]:
    """Return ticks at round numbers of seconds. A compressed part has one at each of its ends instead."""
    linear_s = axis.duration_s / axis.share_min if axis.is_compressed else axis.length_s
    step = next((step for step in _TICK_STEPS_S if linear_s / step <= _TICKS_MAX), _TICK_STEPS_S[-1])
    labels: dict[float, str] = {at_s: f"{at_s} s" for at_s in range(0, ceil(linear_s), step)}
    if axis.is_compressed:
        labels = {at_s: label for at_s, label in labels.items() if at_s + step / 2 < axis.duration_s}
        labels |= {at_s: wait_text(at_s) for at_s in (axis.duration_s, axis.length_s)}
    return tuple(Tick(round(axis.percent(at_s), 3), label) for at_s, label in labels.items())


def _box(start_s: float, end_s: float, axis: TimeAxis, tone: str, text: str) -> Box:
    left, right = axis.percent(start_s), axis.percent(end_s)
    return Box(round(min(left, 99.5), 3), round(right - left, 3), tone, text)


def _step_row(step: StepLane, axis: TimeAxis) -> BoxRow:
    return BoxRow(step.name, [_box(*period, axis, "step", "") for period in step.periods], step.text)


def _state_row(lane: StateLane, axis: TimeAxis) -> BoxRow:
    """The boxes do not overlap: a problem interrupts the box of the leader, and that of a milder problem."""
    periods = []
    ends_s = [*(state.start_s for state in lane.leaders[1:]), axis.length_s]
    for state, end_s in zip(lane.leaders, ends_s, strict=False):
        tone = "calm" if state.in_sync >= state.replicas else "reduced"
        text = f"{state.leader} leads, {state.in_sync} in sync" if lane.topic else f"{state.leader} is active"
        periods += [(*part, tone, text) for part in _outside(state.start_s, end_s, lane.interruptions)]
    more_severe: list[Interruption] = []
    for problem, name in reversed(PROBLEM_NAMES.items()):
        of_problem = [period for period in lane.interruptions if period.problem == problem]
        for start_s, end_s, _ in of_problem:
            periods += [(*part, "harm", name) for part in _outside(start_s, end_s, more_severe)]
        more_severe += of_problem
    boxes = [_box(start_s, end_s, axis, tone, text) for start_s, end_s, tone, text in periods]
    longest = lane.longest.text(wait_text) if lane.longest_s else ""
    return BoxRow(lane.name, boxes, longest=longest)


def _owner_rows(lanes: Sequence[OwnerLane], axis: TimeAxis) -> Iterator[BoxRow]:
    """Partitions with the same history share a row."""
    alike: dict[object, list[OwnerLane]] = {}
    for lane in lanes:
        alike.setdefault((lane.group, lane.topic, lane.terms), []).append(lane)
    for together in alike.values():
        lane, boxes = together[0], []
        for start_s, end_s, reader in lane.terms:
            tone, text = ("harm", "nobody reads it") if reader is None else ("calm", f"{reader} reads")
            boxes.append(_box(start_s, end_s, axis, tone, text))
        longest = lane.longest.text(wait_text) if lane.longest.value else ""
        yield BoxRow(f"{lane.group}: {partitions_label(together)}", boxes, longest=longest)


def _outside(start_s: float, end_s: float, gaps: Sequence[Interruption]) -> Iterator[tuple[float, float]]:
    """Yield the parts of a period that no gap covers."""
    for gap_start_s, gap_end_s, _ in (*sorted(gaps), (end_s, end_s, "")):
        if start_s < min(gap_start_s, end_s):
            yield start_s, min(gap_start_s, end_s)
        start_s = max(start_s, gap_end_s)


def _client_rows(delays: Sequence[Delay], axis: TimeAxis) -> Iterator[ClientRow]:
    px_per_s = _HEIGHT_PX_MAX / max([3 * NOTABLE_WAIT_S, *(delay.longest_s or 0 for delay in delays)])
    for delay in delays:
        note = "longest omits the start-up" if waited_longest_at_startup(delay) else ""
        if delay.source == "brokers":
            note = "only the brokers' times are known"
        yield ClientRow(
            delay.name,
            "writes" if delay.kind == "producer" else "reads",
            arrival_text(delay) if delay.arrived is not None else note,
            max(_HEIGHT_PX_MIN, round((delay.longest_s or 0) * px_per_s) + 2),
            [_curve(delay, axis, px_per_s)],
        )


def _curve(delay: Delay, axis: TimeAxis, px_per_s: float) -> Curve:
    errors = enumerate(zip_longest(delay.lane.failed, delay.lane.unknown))
    errors_s = (delay.lane.time_at(index + 0.5) for index, counts in errors if any(counts))
    failures = "".join(f"M{axis.percent(time_s):.2f} 0v12" for time_s in errors_s)
    longest = "–" if delay.longest_s is None else delay.longest_after_startup.text(wait_text)
    failed = f"{delay.certainly_failed:,}" if delay.kind == "producer" else ""
    waits = _outline(delay.lane, axis, px_per_s)
    return Curve(waits, failures, longest, failed, bool(delay.unusual_s), delay.unknown)


def _outline(lane: Lane, axis: TimeAxis, px_per_s: float) -> str:
    """Return a path through the age at the end of each cell. It drops to the baseline where nothing waited."""
    heights = [round((waited_s or 0) * px_per_s, 1) for waited_s in lane.waited_s]
    points = ["M0 0"]
    for index, (before, height, after) in enumerate(zip([0.0, *heights], heights, [*heights[1:], None], strict=False)):
        if height < before:
            points.append(f"V{height:g}")
        if not before == height == after:
            points.append(f"L{axis.percent(lane.time_at(index + 1)):.2f} {height:g}")
    return "".join(points) + "V0"
