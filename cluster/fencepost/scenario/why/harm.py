"""The figures by which runs are compared: records that were lost or repeated, sends that failed, and waits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple

from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.harm import backlog, is_loss_known
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.planning.plan import Plan

Kind = Literal[
    "lost", "dropped", "skipped", "aborted", "reordered", "failed", "wait", "stall", "pending", "missed", "duplicates",
    "repeated", "unwritable", "inactive", "check", "unread",
]  # fmt: skip

TITLES: Mapping[Kind, str] = {
    "lost": "records lost in {}",
    "dropped": "records of {} that did not arrive",
    "skipped": "records that {} skipped",
    "aborted": "aborted records that {} read",
    "reordered": "records out of order",
    "failed": "failed sends of {}",
    "wait": "longest wait of {}",
    "stall": "longest unusual wait of {}",
    "pending": "backlog of {} at the end",
    "missed": "records that {} did not finish",
    "duplicates": "duplicates in {}",
    "repeated": "records that {} repeated",
    "unwritable": "time that {} was unwritable",
    "inactive": "time without an active controller",
    "check": "check {} violated",
    "unread": "records that {} started after",
}
"""The kinds of harm, the worst first."""

_IN_SECONDS = ("wait", "stall", "unwritable", "inactive")
_INDIRECT = ("unwritable", "inactive", "check")
"""Usually another view of what clients went through, so they are studied only if the clients show nothing."""
_REORDERED = ("nonmonotonic-send", "int-nonmonotonic-send")
_STUDIED_MAX = 3


class Measure(NamedTuple):
    """One kind of harm to one topic, client, group or check. `role` separates a producer from a group of its name."""

    kind: Kind
    subject: str = ""
    role: str = ""

    @property
    def title(self) -> str:
        """A column heading, such as `longest wait of shop`."""
        return TITLES[self.kind].format(shown(self.subject))

    @property
    def is_time(self) -> bool:
        """Whether the values are seconds. Otherwise they are counts."""
        return self.kind in _IN_SECONDS


@dataclass(frozen=True, slots=True)
class Harm:
    """The figures of one run. A measure is missing if the run had nothing to measure, such as a group without records.

    `harmful` has the measures whose value a healthy run would not have.
    """

    values: Mapping[Measure, float]
    harmful: frozenset[Measure]
    is_read_back: bool = True
    is_loss_known: bool = True

    def studied(self) -> tuple[Measure, ...]:
        """Return the harms to explain, the worst first: the largest of each kind, then the next largest ones."""
        kinds = list(TITLES)
        found = sorted(self.harmful, key=lambda measure: (kinds.index(measure.kind), -self.values[measure], measure))
        found = [measure for measure in found if measure.kind != "unread"]  # the default of auto.offset.reset
        found = [measure for measure in found if measure.kind not in _INDIRECT] or found
        largest = {measure.kind: measure for measure in reversed(found)}
        return tuple(sorted(found, key=lambda measure: measure != largest[measure.kind]))[:_STUDIED_MAX]


def harm_of(plan: Plan, result: RunResult) -> Harm:
    """Return the figures of a run."""
    counts = dict(_counts(result)) | dict(_violations(plan, result))
    times = {measure: (seconds, is_harmful) for measure, seconds, is_harmful in _times(result)}
    harmful = {measure for measure, number in counts.items() if number}
    counts |= {Measure("missed", group.group): group.missed for group in result.groups if group.total}
    harmful |= {Measure("missed", group.group) for group in result.groups if group.shortfall and not group.skipped}
    harmful |= {measure for measure, (_, is_harmful) in times.items() if is_harmful}
    values = counts | {measure: seconds for measure, (seconds, _) in times.items()}
    return Harm(values, frozenset(harmful), result.is_read_back, is_loss_known(result))


def _counts(result: RunResult) -> Iterator[tuple[Measure, float]]:
    if result.is_read_back:
        for topic in result.topics:
            if topic.lost is not None:
                yield Measure("lost", topic.topic), topic.lost
        for records in result.records:
            yield Measure("duplicates", records.topic), records.duplicates
        if result.sent and not result.lost:  # the offsets of lost records are reused, which also breaks the order
            yield Measure("reordered"), sum(found.count for found in result.anomalies if found.name in _REORDERED)
    for group in result.groups:
        if group.total:
            archived = group.archived if isinstance(group, ShareGroupRecords) else 0
            yield Measure("skipped", group.group), group.skipped + archived
            yield Measure("aborted", group.group), group.aborted
            yield Measure("repeated", group.group), group.repeated
            yield Measure("unread", group.group), group.before_subscription
    for delay in result.delays:
        if delay.records:
            yield Measure("pending", delay.name, delay.kind), backlog(delay) if delay.unusual_s else 0
        if delay.kind == "producer":
            yield Measure("failed", delay.name), delay.failed
            yield Measure("dropped", delay.name), 0 if delay.arrived is None else delay.records - delay.arrived


def _violations(plan: Plan, result: RunResult) -> Iterator[tuple[Measure, float]]:
    stated = {check.id for check in plan.checks}
    for check in result.checks:
        if check.id in stated and check.outcome != "unknown":
            yield Measure("check", check.id), int(check.outcome == "violated")


def _times(result: RunResult) -> Iterator[tuple[Measure, float, bool]]:
    slower = {(client.kind, client.name) for client in result.clients if client.is_degraded and client.unit == "ms"}
    for delay in result.delays:
        if delay.longest_s is not None:
            # A short stall can hide behind a longer wait that is normal, such as a group's first join.
            is_hidden = 0 < delay.unusual_s < delay.longest_s
            is_harmful = (delay.unusual_s > 0 and not is_hidden) or (delay.kind, delay.name) in slower
            yield Measure("wait", delay.name, delay.kind), delay.longest_s, is_harmful
            yield Measure("stall", delay.name, delay.kind), delay.unusual_s, is_hidden
    for topic in result.topics:
        yield Measure("unwritable", topic.topic), topic.unwritable_s, topic.unwritable_s * US_PER_SECOND >= OUTAGE_US
    inactive_s = sum(outage.duration_s for outage in result.outages if outage.kind == "controllers")
    yield Measure("inactive"), inactive_s, inactive_s > 0
