"""Finds the differences between an outcome on Apache Kafka and a simulated one. These are all the tolerances.

A second opinion allows 2.5 s for a time. For a count, it allows the records that a producer sends in that time, but at
most a third of all. These have no tolerance:

- The sequence of leaders, and each firing of a step with the nodes that it hit.
- Whether any record is lost with acks=all, duplicated with idempotence, or blocked by an open transaction.
- What a group did with the records of a step or of `records`, how many of those remain, and a copier's duplicates.

The end of a run is a race. So a firing in the last 2.5 s of `duration` may be missing, and so may an outage of the
cluster that begins then or later. A record may stay unread if it is acknowledged after `duration` and after the group's
last read.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from math import inf
from typing import Literal, NamedTuple

from fencepost.analysis.report import RunResult
from fencepost.parity.outcome import (
    MISSED,
    ONCE,
    REPEATED,
    UNACKNOWLEDGED,
    OtherCounts,
    Outcome,
    ProducerOutcome,
    Timeline,
    group_of,
)
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.plan import Plan

TOLERANCE_S = 2.5
"""How much earlier or later a state may begin. A shorter state may therefore be missing, but no leader may be.

Counts may differ by the records that are sent in this time, up to a third of all records.
"""

_Periods = Sequence[tuple[float, float]]
_Count = Literal["acknowledged", "lost", "duplicates"]


class Finding(NamedTuple):
    """One difference between a run on Kafka and a simulated one."""

    subject: str
    text: str

    def __str__(self) -> str:
        return f"{self.subject}: {self.text}"


def outcome_findings(plan: Plan, kafka: Outcome, simulated: Outcome) -> Iterator[Finding]:
    """Compare the partitions, the producers and the groups."""
    for partition in sorted({*kafka["partitions"], *simulated["partitions"]}):
        theirs, ours = (outcome["partitions"].get(partition, []) for outcome in (kafka, simulated))
        if _leaders(theirs) != _leaders(ours):
            yield Finding(partition, f"leaders are {_leaders(theirs)} on Kafka and {_leaders(ours)} in the simulator")
        yield from (Finding(partition, f"only Kafka has {state}") for state in _unmatched(theirs, ours))
        yield from (Finding(partition, f"only the simulator has {state}") for state in _unmatched(ours, theirs))
    for name, records in kafka["producers"].items():
        for text in _record_differences(plan.clients[name], records, simulated["producers"][name]):
            yield Finding(name, text)
    for group in sorted({*kafka.get("groups", {}), *simulated.get("groups", {})}):
        yield from group_differences(plan, group, kafka, simulated)


def is_covered(periods: _Periods, others: _Periods) -> bool:
    """Whether the sorted `others` overlap all of some periods, except for parts within the tolerance."""
    return _longest_uncovered_s(periods, others) <= TOLERANCE_S


def _longest_uncovered_s(periods: _Periods, others: _Periods) -> float:
    """Return the longest part of a period that none of the sorted `others` overlaps."""
    longest_s = 0.0
    for start_s, end_s in periods:
        covered_s = start_s
        for other_start_s, other_end_s in (*others, (inf, inf)):
            if covered_s >= end_s:
                break
            longest_s = max(longest_s, min(other_start_s, end_s) - covered_s)
            covered_s = max(covered_s, other_end_s)
    return longest_s


def group_differences(plan: Plan, group: str, kafka: Outcome, simulated: Outcome) -> list[Finding]:
    """Compare each record's outcome for a group. Records that one run did not acknowledge or send are left out."""
    theirs, ours = (outcome.get("groups", {}).get(group, {}) for outcome in (kafka, simulated))
    findings = []
    for producer in sorted(theirs.keys() & ours.keys()):
        pairs = [pair for pair in zip(theirs[producer], ours[producer], strict=False) if UNACKNOWLEDGED not in pair]
        changed = [pair for pair in pairs if pair[0] != pair[1]]
        slack = _slack(plan.clients.get(producer), max(len(theirs[producer]), len(ours[producer])))
        is_copier = any(client.transact and group_of(name, client) == group for name, client in plan.clients.items())
        breaks_guarantee = is_copier and any(REPEATED in pair for pair in changed)
        if len(changed) > slack or breaks_guarantee:
            on_kafka, in_simulator = (_summary([pair[side] for pair in pairs]) for side in (0, 1))
            count = f"{len(changed)} of {len(pairs)} records of {producer} have another outcome"
            findings.append(Finding(group, f"{count}: {on_kafka} on Kafka; {in_simulator} in the simulator"))
    return findings


def count_findings(plan: Plan, kafka: OtherCounts, simulated: OtherCounts) -> Iterator[Finding]:
    """Compare the counts that an outcome does not have."""
    for key in sorted({*kafka.counts, *simulated.counts}):
        (subject, writer, what), theirs, ours = key, kafka.counts[key], simulated.counts[key]
        if abs(theirs - ours) > _slack(plan.clients.get(writer), max(kafka.sent[writer], simulated.sent[writer])):
            yield Finding(subject, f"records of {writer} {what}: {theirs} on Kafka; {ours} in the simulator")


def figure_findings(plan: Plan, kafka: RunResult, simulated: RunResult) -> Iterator[Finding]:
    """Compare the figures that the two results report. Those come from the checks, which an `Outcome` does not use."""
    producers = [client for client in plan.clients.values() if client.writes]
    sent = max(kafka.sent, simulated.sent)
    slack = min(sum(_slack(client, sent) for client in producers), sent / 3)
    # Where all producers have a guarantee, none and one are different.
    is_guaranteed = {
        "lost": all(client.acks == "all" for client in producers),
        "duplicated": all(client.is_idempotent for client in producers),
        "blocked": True,
    }
    ours_by_name = _record_figures(simulated)
    for name, theirs in _record_figures(kafka).items():
        ours = ours_by_name[name]
        if abs(theirs - ours) > slack or (is_guaranteed.get(name) and bool(theirs) != bool(ours)):
            yield Finding(f"{name} records", f"{theirs} on Kafka; {ours} in the simulator")
    if abs(kafka.leaderless_s - simulated.leaderless_s) > TOLERANCE_S:
        text = f"{kafka.leaderless_s:.1f} s on Kafka; {simulated.leaderless_s:.1f} s in the simulator"
        yield Finding("time without a leader", text)


def unequal_figures(kafka: RunResult, simulated: RunResult) -> list[str]:
    """Return the names of the counts of records that differ at all, even within the tolerance."""
    ours = _record_figures(simulated)
    return [name for name, theirs in _record_figures(kafka).items() if theirs != ours[name]]


def _record_figures(result: RunResult) -> dict[str, int]:
    return {
        "acknowledged": result.acked,
        "failed": result.failed,
        "unknown": result.unknown,
        "lost": result.lost,
        "duplicated": result.duplicates,
        "blocked": sum(topic.blocked for topic in result.records),
    }


def _slack(client: Client | None, sent: int) -> float:
    """Return by how much a count may differ. A step's or a topic's records are written at once, and must match."""
    return 0 if client is None else min(client.rate * TOLERANCE_S, sent / 3)


def _sent(records: ProducerOutcome) -> int:
    return records["acknowledged"] + sum(records["errors"].values())


def _summary(outcomes: Sequence[str]) -> str:
    words = {ONCE: "processed once", REPEATED: "repeated", MISSED: "not processed"}
    return ", ".join(f"{outcomes.count(outcome)} {word}" for outcome, word in words.items() if outcome in outcomes)


def _leaders(timeline: Timeline) -> str:
    leaders = (state.partition(",")[0].removeprefix("leader ") for _, state in timeline)
    return " ".join(leader for leader, _ in groupby(leader for leader in leaders if leader != "none"))


def _unmatched(timeline: Timeline, other: Timeline) -> Iterator[str]:
    """Yield the lasting states of a timeline that the other does not enter in the same order and at about that time.

    A state that returns after a short interruption is not entered again, because the other may lack the interruption.
    """
    position, last_state, last_ended_s = 0, "", -inf
    for (began_s, state), (ended_s, _) in pairwise([*timeline, [inf, ""]]):
        if ended_s - began_s < TOLERANCE_S:
            continue
        continues = state == last_state and began_s - last_ended_s < TOLERANCE_S
        last_state, last_ended_s = state, ended_s
        if continues:
            continue
        for index in range(position, len(other)):
            if other[index][1] == state and abs(other[index][0] - began_s) <= TOLERANCE_S:
                position = index + 1
                break
        else:
            yield f"'{state}' from {began_s} s"


def count_differences(
    client: Client, kafka: ProducerOutcome, simulated: ProducerOutcome, counts: Sequence[_Count]
) -> Iterator[str]:
    """Compare some counts of one producer's records."""
    slack = _slack(client, max(map(_sent, (kafka, simulated))))
    # These two decide verdicts, so that none and one are different. With acks=1, or with retries that are not
    # idempotent, a single record in flight during a failover decides whether the count is zero.
    is_guaranteed = {"lost": client.acks == "all", "duplicates": client.is_idempotent}
    for count in counts:
        changes_verdict = is_guaranteed.get(count) and bool(kafka[count]) != bool(simulated[count])
        if changes_verdict or abs(kafka[count] - simulated[count]) > slack:
            yield f"{count} is {kafka[count]} on Kafka and {simulated[count]} in the simulator"


def _record_differences(client: Client, kafka: ProducerOutcome, simulated: ProducerOutcome) -> Iterator[str]:
    yield from count_differences(client, kafka, simulated, ("acknowledged", "lost", "duplicates"))
    slack = _slack(client, max(map(_sent, (kafka, simulated))))
    for error in sorted({*kafka["errors"], *simulated["errors"]}):
        theirs, ours = kafka["errors"].get(error, 0), simulated["errors"].get(error, 0)
        if min(theirs, ours) == 0 and max(theirs, ours) > slack:
            yield f"{error} failed {theirs} records on Kafka and {ours} in the simulator"
