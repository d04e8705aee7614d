"""The HTML report of a command's runs: one file that works offline.

Each run is reduced to a `RunPage` as soon as it ends, so that its trace need not be kept until the last variant ends.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from markupsafe import Markup

from fencepost.analysis.cluster.leader_gaps import LeaderGap
from fencepost.analysis.cluster.metrics.series import Sample
from fencepost.analysis.report.harm import shown_anomalies
from fencepost.analysis.report.html import templates
from fencepost.analysis.report.html.chart_page import (
    ClientPanel,
    MetricChart,
    Tick,
    client_panel,
    metric_charts,
    time_ticks,
)
from fencepost.analysis.report.html.fault_bands import FaultBand, fault_bands
from fencepost.analysis.report.html.lamport import DiagramFocus, draw_second
from fencepost.analysis.report.html.lamport_page import PlacedDiagram, place_diagram
from fencepost.analysis.report.html.message_diagrams import run_diagram, violation_diagram
from fencepost.analysis.report.html.overview import Overview, comparison_view, overview
from fencepost.analysis.report.html.replay import PARTITIONS_MAX, Replay, ranked_partitions, replay_of
from fencepost.analysis.report.html.snapshots import PartitionSnapshot
from fencepost.analysis.report.player import (
    asset,
    import_map,
    page_shell,
    script_json,
)
from fencepost.analysis.report.result import Anomaly, RunResult, ViolationLocation
from fencepost.analysis.report.run_clock import RunClock
from fencepost.analysis.report.time_axis import TimeAxis, load_lanes, overtime_from_s
from fencepost.analysis.report.timeline import StepLane
from fencepost.analysis.scenario_defaults import expanded_clients
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.stored_names import StoredNames
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.json_objects import with_all_fields
from fencepost.base.trace.events import (
    NodeStarted,
    RecordAcknowledged,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND

if TYPE_CHECKING:
    from jinja2 import Template
    from jinja2.bccache import _MemcachedClient

DIAGRAMS_MAX = 4
_INFERRED = (
    "One second around this event ({}). No messages were recorded, so the arrows are inferred, and lead from cause "
    "to effect. Other records are counted, not drawn."
)


@dataclass(frozen=True, slots=True)
class Leaderless:
    """A period without a leader, in seconds since the faults began."""

    partition: str
    begin_s: float
    end_s: float


@dataclass(frozen=True, slots=True)
class RunPage:
    """The data that the report shows for one run."""

    name: str
    result: RunResult
    overview: Overview
    axis: TimeAxis
    load: Sequence[StepLane]
    heal_s: float
    bands: tuple[FaultBand, ...]
    gaps: tuple[Leaderless, ...]
    ticks: tuple[Tick, ...]
    clients: tuple[ClientPanel, ...]
    metric_rows: Sequence[tuple[float, Sample]]
    metrics: tuple[MetricChart, ...]
    partitions: Mapping[str, Sequence[PartitionSnapshot]]
    partitions_hidden: int
    diagrams: tuple[PlacedDiagram, ...]
    diagrams_hidden: int
    anomalies: tuple[Anomaly, ...]
    packed: str
    """The run in the player's packed format, or empty if the run is too long to embed."""
    why: str = ""
    """Trusted HTML with the results of experiments on this run, if there were any."""

    def percent(self, at_s: float) -> float:
        """Return a time's position on the run's time axis, as a percentage."""
        return round(self.axis.percent(at_s), 3)


def summarize_run(
    result: RunResult,
    scenario: Mapping[str, Any],
    trace: Sequence[Traced],
    messages: Iterable[Traced] = (),
    replay: Replay | None = None,
) -> RunPage:
    """Reduce a run to the report's data. `scenario` is resolved. Without a `replay`, the trace is folded here."""
    clock = RunClock.of(trace)
    axis = TimeAxis(clock.end_s, overtime_from_s(result))
    topics: Mapping[str, Any] = scenario.get("cluster", {}).get("topics", {})
    notes = {step["id"]: step.get("note", "") for step in scenario.get("steps", ())}
    bands = fault_bands(trace, clock, notes)
    names = {started.event.node_id: started.node for started in select(trace, NodeStarted)}
    partitions = ranked_partitions(scenario, result)
    replay = replay or replay_of(result, scenario, trace, messages)
    subjects = _subjects(result, bands)
    conversation = Conversation(trace, StoredNames.of(messages, trace), has_fields=False, accounts=result.accounts)
    diagrams = []
    for heading, about, location in subjects[:DIAGRAMS_MAX]:
        if not messages:
            focus = _subject(trace, clock, location, partitions)
            inferred = draw_second(trace, clock, focus, tuple(expanded_clients(scenario)), names)
            diagrams.append(place_diagram(inferred, heading, _INFERRED.format(about)))
        elif any(check.sightings for check in result.checks):
            diagrams.append(violation_diagram(conversation, heading, location))
        else:
            diagrams.append(run_diagram(conversation))
    return RunPage(
        name=result.variant or "as written",
        result=result,
        overview=overview(result),
        axis=axis,
        load=load_lanes(result),
        heal_s=clock.seconds(clock.heal_us),
        bands=bands,
        gaps=leaderless(replay.leader_gaps, clock, tuple(topics)),
        ticks=time_ticks(axis),
        clients=tuple(client_panel(client, axis) for client in replay.clients),
        metric_rows=replay.metric_rows,
        metrics=metric_charts(replay.metric_rows, axis),
        partitions={str(partition): taken for partition, taken in replay.snapshots.items() if taken},
        partitions_hidden=max(0, len(partitions) - PARTITIONS_MAX),
        diagrams=tuple(diagram for diagram in diagrams if diagram.rows),
        diagrams_hidden=max(0, len(subjects) - DIAGRAMS_MAX),
        anomalies=tuple(shown_anomalies(result.anomalies)),
        packed=replay.packed,
    )


def leaderless(gaps: Sequence[LeaderGap], clock: RunClock, topics: Sequence[str]) -> tuple[Leaderless, ...]:
    """Return the leaderless periods of the given topics' partitions, clipped to the fault phase."""
    periods = []
    for gap in gaps:
        begin_us = max(gap.begin_us, clock.start_us)
        end_us = clock.heal_us if gap.end_us < 0 else min(gap.end_us, clock.heal_us)
        if gap.partition.topic in topics and begin_us < end_us:
            periods.append(Leaderless(str(gap.partition), clock.seconds(begin_us), clock.seconds(end_us)))
    return tuple(periods)


def render_page(
    scenario: Mapping[str, Any], runs: Sequence[RunPage], cache: _MemcachedClient | None = None, findings: str = ""
) -> str:
    """Return the HTML report for the runs of one scenario. All user-supplied text is escaped.

    `cache` stores the compiled template. `findings` is trusted HTML, which is placed above the runs.
    """
    return _compiled_template(cache).render(
        scenario=scenario,
        lesson=_lesson(scenario),
        runs=runs,
        compared=comparison_view([run.result for run in runs]) if len(runs) > 1 else None,
        incident=_incident_runs(runs),
        findings=Markup(findings),
        style=Markup(templates.source("report.css")),
        drawing_style=Markup(asset("drawing.css")),
        modules=Markup(import_map()),
        player=Markup(script_json(page_shell())),
    )


def _incident_runs(runs: Sequence[RunPage]) -> list[dict[str, Any]]:
    """Return the number and the story of an incident's first run, and then of its fix's, as far as there are any."""
    by_is_fixed: dict[bool, dict[str, Any]] = {}
    for number, run in enumerate(runs, 1):
        story = run.result.incident
        if story and run.result.target == runs[0].result.target:
            by_is_fixed.setdefault(story.is_fixed, {"number": number, "story": with_all_fields(story)})
    return [by_is_fixed[is_fixed] for is_fixed in sorted(by_is_fixed)]


def _compiled_template(cache: _MemcachedClient | None) -> Template:
    import jinja2  # noqa: PLC0415 - most importers render nothing

    environment = templates.environment()
    environment.filters.update(seconds=_seconds)
    if cache is not None:
        prefix = f"report-{jinja2.__version__}-"  # Jinja checks only the source and Python's version
        environment.bytecode_cache = jinja2.MemcachedBytecodeCache(cache, prefix)
    return environment.get_template("report.html")


def _lesson(scenario: Mapping[str, Any]) -> Mapping[str, Any] | None:
    """Return the lesson's texts with every key present, or None if the scenario has no lesson."""
    lesson = scenario.get("lesson")
    keys = ("teaches", "predict", "choices", "answer", "observe", "explains", "in-production", "read")
    return {key: lesson.get(key) for key in keys} if lesson else None


def _seconds(value: float) -> str:
    return f"{value:.3f} s"


def _subjects(result: RunResult, bands: Sequence[FaultBand]) -> list[tuple[str, str, ViolationLocation]]:
    """Return a diagram subject for each second with a violation, or for the first fault if there is no violation."""
    subjects: list[tuple[str, str, ViolationLocation]] = []
    for check in result.checks:
        groups: list[list[ViolationLocation]] = []
        for location in sorted(check.sightings, key=lambda location: location.at_s):
            if groups and location.at_s - groups[-1][0].at_s < 1.0:
                groups[-1].append(location)
            else:
                groups.append([location])
        for group in groups:
            others = f", and {len(group) - 1} more in this second" if len(group) > 1 else ""
            record = f" by {group[0].value}" if group[0].value else ""
            subjects.append((f"{check.id} is violated{record}{others}", check.statement, group[0]))
    if subjects:
        return subjects
    broken = [band for band in bands if not band.is_moment]
    severe = [band for band in broken if _is_severe(band.action)] or broken
    return [
        (f"{band.step}: {band.text}", "no check was violated", ViolationLocation(band.begin_s)) for band in severe[:1]
    ]


def _subject(
    trace: Sequence[Traced], clock: RunClock, location: ViolationLocation, partitions: Sequence[TopicPartition]
) -> DiagramFocus:
    """Return a violation's time and record. If it names no record, use the last one acknowledged before it."""
    at_us = clock.start_us + round(location.at_s * US_PER_SECOND)
    if location.partition and location.offset >= 0:
        return DiagramFocus(at_us, TopicPartition.parse(location.partition), location.offset, location.value)
    wanted = [TopicPartition.parse(location.partition)] if location.partition else list(partitions[:1])
    last: RecordAcknowledged | None = None
    for traced in select(trace, RecordAcknowledged):
        if traced.time_us > at_us:
            break
        event = traced.event
        if (event.topic, event.partition) in wanted and event.offset >= 0:
            last = event
    if last is None:
        return DiagramFocus(at_us, wanted[0] if wanted else None)
    return DiagramFocus(at_us, TopicPartition(last.topic, last.partition), last.offset, last.value)


def _is_severe(action: str) -> bool:
    """Whether a fault is preferred for a diagram over milder ones, such as a slow link."""
    kind = kind_of(action)
    return kind.interrupts_process or kind.loses_responses
