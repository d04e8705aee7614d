"""The first screen of a run's report: the harm, a lane for each affected party, and the events that led there."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.outages.outage import Outage, OutageEvent, duration_text
from fencepost.analysis.report import harm
from fencepost.analysis.report.html.fault_bands import FaultBand
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import checks_text, headline
from fencepost.analysis.verdicts import BY_NAME
from fencepost.base.trace.events import base_step

_LANES_MAX = 6
_EVENTS_MAX = 10
_SUGGESTED_LIMITS_S = (10, 5, 2, 1)


class Lane(NamedTuple):
    """A row of the time chart. `tone` is cause, harm or calm. The label belongs to the first of the periods."""

    name: str
    tone: str
    label: str
    periods: Sequence[tuple[float, float]] = ()


class Overview(NamedTuple):
    """`stories` has a heading and events for each harm, the worst first."""

    sentences: Sequence[str]
    is_harm: bool
    verdict: str
    closing: str
    lanes: Sequence[Lane]
    stories: Sequence[tuple[str, Sequence[OutageEvent]]]
    suggested_check: str


def overview(result: RunResult, bands: Sequence[FaultBand]) -> Overview:
    """Build the first screen from the values that the terminal shows."""
    verdict = BY_NAME[result.verdict]
    return Overview(
        sentences=headline(result),
        is_harm=bool(harm.harms(result)) or any(one.outcome == "violated" for one in result.checks),
        verdict=verdict.word,
        closing=verdict.closing_line(checks_text(result)),
        lanes=[*_limited(list(_faults(bands)), "steps"), *_limited(list(_harmed(result)), "parties"), *_calm(result)],
        stories=list(_stories(result))[:_LANES_MAX],
        suggested_check=_suggested_check(result),
    )


def _limited(lanes: list[Lane], noun: str) -> list[Lane]:
    if len(lanes) <= _LANES_MAX:
        return lanes
    kept, rest = lanes[: _LANES_MAX - 1], lanes[_LANES_MAX - 1 :]
    periods = sorted({period for lane in rest for period in lane.periods})
    return [*kept, Lane("", rest[0].tone, f"{len(rest)} more {noun}", periods)]


def _faults(bands: Sequence[FaultBand]) -> Iterator[Lane]:
    by_step: dict[str, list[FaultBand]] = {}
    for band in bands:
        if band.action not in ("when", "note", "heal"):
            by_step.setdefault(base_step(band.step), []).append(band)
    for index, firings in enumerate(by_step.values()):
        label = "; ".join(dict.fromkeys(one.text for one in firings))
        yield Lane("" if index else "Faults", "cause", label, [(one.begin_s, one.end_s) for one in firings])


def _harmed(result: RunResult) -> Iterator[Lane]:
    for topic in result.topics:
        if topic.lost:
            yield Lane(f"Topic {topic.topic}", "harm", f"lost {topic.lost:,} of {topic.acked:,} acknowledged records")
    for group in result.groups:
        if group.skipped:
            yield Lane(f"Group {group.group}", "harm", f"skipped {group.skipped:,} of {group.total:,} records")
    linked = {name for one in result.outages for name in one.waited_for}
    for party in harm.parties(result.outages):
        needed = next((one for one in party.outages if one.name in linked), party.longest)
        yield _lane(harm.Party([needed, *(one for one in party.outages if one is not needed)]))
    for client in harm.degraded(result):
        yield Lane(client.subject, "harm", client.text)


def _lane(party: harm.Party) -> Lane:
    one = party.longest
    name = {"partition": one.name, "controllers": "Controllers"}.get(one.kind, one.subject)
    label = f"{harm.state_text(one)} for {'at least ' if one.ended == 'never' else ''}{duration_text(one.duration_s)}"
    periods = harm.joined([each for each in party.outages if each.name == one.name])
    periods.sort(key=lambda period: not period[0] <= one.start_s < period[1])
    return Lane(name, "harm", "; ".join(filter(None, (label, party.extent))), periods)


def _calm(result: RunResult) -> Iterator[Lane]:
    clients = harm.unaffected_clients(result)
    if len(clients) > 2:
        yield Lane(f"{len(clients)} clients", "calm", f"no outage: {', '.join(one.name for one in clients)}")
    else:
        yield from (Lane(one.subject, "calm", f"no outage; {one.text}") for one in clients)
    if names := ", ".join(harm.unaffected_cluster(result)):
        yield Lane(names[0].upper() + names[1:], "calm", "no outage")


def _stories(result: RunResult) -> Iterator[tuple[str, Sequence[OutageEvent]]]:
    anomalies = [
        (one.sentence, [OutageEvent(fact.at_s, "cluster", fact.text) for fact in one.proof])
        for one in harm.shown_anomalies(result.anomalies)
    ]
    if result.lost and result.history and anomalies:
        entries = [OutageEvent(one.at_s, one.kind, one.text) for one in result.history.entries[: 2 * _EVENTS_MAX]]
        anomalies[0] = f"{anomalies[0][0]}. The history of {result.history.subject}", entries
    outages = [(party.period, _events(party.longest)) for party in harm.main_parties(result)]
    yield from (*anomalies, *outages) if harm.has_loss(result) else (*outages, *anomalies)
    yield from ((one.sentence.rstrip("."), one.events) for one in harm.degraded(result) if one.events)


def _events(outage: Outage) -> list[OutageEvent]:
    chosen = harm.main_events(outage, _EVENTS_MAX) + [one for one in outage.events if one.kind == "recovery"][-2:]
    return [one for one in outage.events if one in chosen]


def _suggested_check(result: RunResult) -> str:
    """Return a check that this run's first outage fails, unless a check already limits outages."""
    if not result.outages or any(one.may_limit_outage for one in result.checks):
        return ""
    first = result.outages[0]
    limit_s = next(one for one in _SUGGESTED_LIMITS_S if one <= first.duration_s)
    is_ambiguous = first.kind != "group" and any(one.topic == first.name for one in result.topics)
    term = f"outage(client:{first.name})" if is_ambiguous else first.term
    return f'- {{id: available, finally: "{term} < {limit_s}s"}}'
