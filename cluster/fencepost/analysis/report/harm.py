"""What a result leads with, in the terminal and in the report: loss, then the longest outage, then duplicates."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import zip_longest
from math import inf
from typing import NamedTuple

from fencepost.analysis.cluster.wording import count
from fencepost.analysis.outages.outage import CLIENT_KINDS, ClientService, Outage, OutageEvent, duration_text
from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.result import Anomaly, RunResult
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import ABORTED, CLIENT_EXITS

LOSSES = ("vanished", "unseen")
_CONSEQUENCES = (
    "lost-write",
    "inconsistent-offsets",
    "nonmonotonic-send",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
)
"""Anomalies that are side effects of a lost record."""

_NAMES_MAX = 4
_ALIKE_MAX = 8
_STATES = {
    "unreadable": "offline",
    "unwritable": "unwritable",
    "blocked": "blocked",
    "stalled": "stalled",
    "stopped": "stalled",
    "inactive": "inactive",
    "unavailable": "out of service",
}


class Party(NamedTuple):
    """The outages of one client, broker or topic, or of the controllers. The longest is first."""

    outages: Sequence[Outage]
    alike: tuple[Outage, ...] = ()
    """The longest outage of each other client that was out together with this one."""

    @property
    def sentence(self) -> str:
        """The longest outage, with what it alone would understate."""
        one, periods = self.longest, joined([each for each in self.outages if each.name == self.longest.name])
        total_s = sum(end - start for start, end in periods)
        repeats = f" ({len(periods)} outages, {duration_text(total_s)} in all)" if total_s > 2 * one.duration_s else ""
        others = f", and {count(len(self.alike), f'more {one.kind}')} stalled with it" if self.alike else ""
        return f"{one.subject} {one.harm}{repeats}{others}."

    @property
    def longest(self) -> Outage:
        """The outage that stands for the others."""
        return self.outages[0]

    @property
    def period(self) -> str:
        """When the longest outage was, how it ended, and its size."""
        one = self.longest
        predicate = "stalled" if one.kind in CLIENT_KINDS else f"was {state_text(one)}"
        start = "No controller was active" if one.kind == "controllers" else f"{shown(one.name)} {predicate}"
        return "; ".join(
            filter(None, (f"{start} from {one.start_s:.1f}s to {one.end_s:.1f}s, {one.until}", self.extent))
        )

    @property
    def extent(self) -> str:
        """The size of the longest outage, and the number of others."""
        same = [one for one in self.outages if one.name == self.longest.name]
        periods, others = joined(same), len({one.name for one in self.outages}) - 1
        parts = [size_text(self.longest)]
        if len(periods) > 1:
            parts.append(f"{len(periods)} outages, {duration_text(sum(end - start for start, end in periods))} in all")
        if others:
            parts.append(f"{count(others, 'more partition')} of the topic had outages")
        if self.alike:
            names = [f"{shown(one.name)} ({duration_text(one.duration_s)})" for one in self.alike[:_ALIKE_MAX]]
            rest = [f"{len(self.alike) - _ALIKE_MAX} more"] if self.alike[_ALIKE_MAX:] else []
            parts.append(f"also stalled: {', '.join(names + rest)}")
        return "; ".join(filter(None, parts))


def joined(outages: Sequence[Outage]) -> list[tuple[float, float]]:
    """Return the start and end of each period that some outages cover."""
    periods: list[tuple[float, float]] = []
    for one in sorted(outages, key=lambda one: one.start_s):
        start_s, end_s = periods.pop() if periods and one.start_s < periods[-1][1] else (one.start_s, -inf)
        periods.append((start_s, max(end_s, one.end_s)))
    return periods


def state_text(outage: Outage) -> str:
    """Return an adjective for the subject, such as `offline`."""
    return "stalled" if outage.kind == "producer" else _STATES[outage.problem]


def size_text(outage: Outage) -> str:
    """Describe the records that an outage held up, if they are known."""
    if not outage.records:
        return ""
    if outage.kind != "producer":
        return f"up to {_counted(outage.records)} waited"
    if outage.failed:
        return f"{outage.failed:,} of {_counted(outage.records, 'send')} got no acknowledgement"
    return f"{_counted(outage.records, 'send')} waited"


def parties(outages: Sequence[Outage]) -> list[Party]:
    """Group outages by subject, and those of partitions by topic."""
    grouped: dict[tuple[str, str], list[Outage]] = {}
    for one in outages:
        grouped.setdefault((one.kind, one.topic or one.name), []).append(one)
    return [Party(each) for each in grouped.values()]


def main_parties(result: RunResult) -> list[Party]:
    """Return the parties, without those whose longest outage is already part of another's story."""
    told: list[Party] = []
    for party in parties(result.outages):
        peers = [one for one in party.outages if one.duration_s > party.longest.duration_s - 1]
        index = next((index for index, one in enumerate(told) if _is_alike(one.longest, party.longest)), None)
        if index is not None:
            told[index] = told[index]._replace(alike=(*told[index].alike, party.longest))
        elif not any(_explains(one, other.longest) for other in told for one in peers):
            told.append(party)
    return told


def _is_alike(longer: Outage, other: Outage) -> bool:
    """Whether two clients of one kind were out together, and the account of the first covers the second."""
    is_same_kind = other.kind in CLIENT_KINDS and longer.kind == other.kind
    is_together = min(longer.end_s, other.end_s) - max(longer.start_s, other.start_s) >= longer.duration_s / 2
    is_end_told = other.ended != "never" or longer.ended == "never"
    first, second = (
        {*one.waited_for, *(event.text for event in one.events if event.kind == "fault")} for one in (longer, other)
    )
    return is_same_kind and is_together and is_end_told and bool(second) and second <= first


def _explains(cause: Outage, effect: Outage) -> bool:
    overlap_s = min(cause.end_s, effect.end_s) - max(cause.start_s, effect.start_s)
    return cause.kind not in CLIENT_KINDS and cause.name in effect.waited_for and overlap_s >= cause.duration_s / 2


def main_events(outage: Outage, most: int, told: Collection[OutageEvent] = ()) -> list[OutageEvent]:
    """Choose an outage's events: faults, the cluster's state and the client's errors in turn, and then its recovery."""
    events = [one for one in outage.events if one not in told]
    longest = max((one for one in events if one.lasted_s), key=lambda one: one.lasted_s, default=None)
    ranked = sorted(events, key=lambda one: (one is not longest, one.obstacle is None, -one.count, -one.lasted_s))
    faults, states, errors = ([one for one in ranked if one.kind == kind] for kind in ("fault", "cluster", "client"))
    changes_s = {one.at_s for one in states}
    faults[1:] = sorted(faults[1:], key=lambda one: one.at_s not in changes_s)  # prefer those with a visible effect
    errors = [one for one in errors if one.count > 1 or one.obstacle is not None] or errors
    chosen = [one for turn in zip_longest(faults, states, errors[:2]) for one in turn if one is not None]
    recoveries = [one for one in events if one.kind == "recovery"]
    if outage.ended == "itself":
        chosen += recoveries[-1:]
    if outage.problem == "stalled":  # a restart that did not help is part of the explanation
        chosen += [one for one in recoveries[:1] if one.at_s < outage.end_s - 1]
    return [one for one in events if one in chosen[:most]]


def has_loss(result: RunResult) -> bool:
    """Whether the log lost records, or a group skipped some."""
    return any(_losses(result))


def harms(result: RunResult) -> list[str]:
    """Return a sentence for each kind of harm in a run, the worst first."""
    found = [*_losses(result), *_interruptions(result), *_repeats(result)]
    return found or [one.sentence for one in degraded(result)[:1]]


def summary(result: RunResult) -> list[str]:
    """Return the harms, and what is known about loss if there was none."""
    found = harms(result)
    if result.lost:
        return found
    if not result.acked:
        return [*found, "No record was acknowledged."]
    if not result.is_read_back:
        return [*found, "The records could not be read back."]
    if any(topic.acked and topic.lost is None for topic in result.topics):
        return [*found, "It is not known yet whether acknowledged records were lost."]
    if not found:
        return [f"None of {result.acked:,} acknowledged records was lost."]
    if any(one.skipped or _archived(one) for one in result.groups) or any(one.removed for one in result.records):
        return found  # the log lost nothing, but saying so would contradict what the application saw
    if any(one.shortfall for one in result.groups):
        return [*found, "The log lost no record."]
    return [*found, f"No {'acknowledged ' if result.failed or result.unknown else ''}record was lost."]


def _losses(result: RunResult) -> Iterator[str]:
    if result.lost:
        yield f"{result.lost:,} of {result.acked:,} acknowledged records {_were(result.lost)} lost."
    for group in result.groups:
        if group.skipped:
            yield f"Group {shown(group.group)} skipped {_counted(group.skipped)}."
        if _archived(group):
            yield f"Group {shown(group.group)} gave up {_counted(_archived(group))} at the delivery limit."


def _archived(group: GroupRecords) -> int:
    return group.archived if isinstance(group, ShareGroupRecords) else 0


def _interruptions(result: RunResult) -> Iterator[str]:
    main = main_parties(result)
    longest = [party.longest for party in main]
    if longest:
        yield main[0].sentence
        visible = [one for one in longest if one.kind != "broker" and not one.is_internal]
        yield from [one.sentence for one in visible if one.duration_s > 2 * longest[0].duration_s][:1]
    if given_up := sum(one.count for one in result.given_up if one.error not in (ABORTED, *CLIENT_EXITS)):
        yield f"{given_up:,} of {_counted(max(result.sent, given_up), 'send')} ended with an error."
    stalled = {one.name for one in longest[:1] if one.kind == "group"}
    for group in result.groups:
        if group.shortfall and not group.skipped and group.group not in stalled:
            yield f"{group.shortfall[0].upper()}{group.shortfall[1:]}."


def _repeats(result: RunResult) -> Iterator[str]:
    if result.duplicates:
        yield f"The log has {_counted(result.duplicates, 'duplicate')}."
    for group in result.groups:
        if group.repeated:
            yield f"Group {shown(group.group)} {group.verb} {_counted(group.repeated)} more than once."


def degraded(result: RunResult) -> list[ClientService]:
    """Return the clients whose latency or lag rose by more than their outages already show."""
    shown_peaks: dict[tuple[str, str], float] = {}
    for one in result.outages:
        shown_peaks.setdefault((one.kind, one.name), one.duration_s * 1000 if one.kind == "producer" else one.records)
    return [
        one for one in result.clients if one.is_degraded and one.peak > 2 * shown_peaks.get((one.kind, one.name), 0)
    ]


def unaffected_clients(result: RunResult) -> list[ClientService]:
    """Return the clients without outage or degradation. Any client may have been hit by an anomaly."""
    harmed = {one.client for one in result.given_up if one.error != ABORTED}
    harmed |= {one.group for one in result.groups if one.skipped or one.repeated or one.shortfall or one.aborted}
    clients = [one for one in result.clients if not (one.is_affected or one.is_degraded or one.name in harmed)]
    return clients if result.is_read_back and not result.anomalies else []


def unaffected_cluster(result: RunResult) -> list[str]:
    """Name the topics that stayed available and intact, and the controllers if they had no outage.

    Apache Kafka's controllers are only polled, which does not show every outage.
    """
    harmed = {one.topic for one in result.outages} | {
        one.topic for one in result.records if one.duplicates or one.removed
    }
    topics = [one.topic for one in result.topics if one.writable and not one.lost and one.topic not in harmed]
    names = [f"topic {topics[0]}"] if len(topics) == 1 else [count(len(topics), "topic")] if topics else []
    has_outage = any(one.kind == "controllers" for one in result.outages)
    return names if has_outage or result.target == "kafka" else [*names, "the controllers"]


def unaffected(result: RunResult) -> str:
    """List who was not affected."""
    clients = [shown(one.name) for one in unaffected_clients(result)]
    return ", ".join(
        [*(clients if len(clients) <= _NAMES_MAX else [count(len(clients), "client")]), *unaffected_cluster(result)]
    )


def shown_anomalies(anomalies: Sequence[Anomaly]) -> list[Anomaly]:
    """Return the anomalies, omitting side effects of a listed loss that has the same reason."""
    lost = {anomaly.reason for anomaly in anomalies if anomaly.name in LOSSES}
    return [one for one in anomalies if one.name not in _CONSEQUENCES or one.reason not in lost]


def _counted(number: int, noun: str = "record") -> str:
    return f"{number:,} {noun_for(number, noun)}"


def _were(number: int) -> str:
    return "was" if number == 1 else "were"
