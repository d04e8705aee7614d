"""Reduces a run to what is compared: each partition's states over time, and what became of each record.

    partitions: {orders-0: [[0.0, "leader b1, isr b1 b2, replicas b1 b2"], [5.2, "leader b2, isr b2, ..."]]}
    producers: {p1: {acknowledged: 80, lost: 0, duplicates: 0, errors: {NOT_ENOUGH_REPLICAS: 12}}}
    groups: {billing: {p1: "0011121-11"}}

Times are seconds since the first step could fire. A group has one character for each record that a producer sent, in
the order of sending. Everything is counted here from the clients' events, so that it does not depend on the checker.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Any, NamedTuple, NotRequired, TypedDict

from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.cluster.steps import Steps
from fencepost.analysis.wording import listed
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import is_internal_partition
from fencepost.base.trace.events import (
    REFUSED,
    PartitionMetadataApplied,
    PhaseBegan,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
    base_step,
)
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.targets.kafka.metadata_log import PartitionChange
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.plan import Plan

MISSED, ONCE, REPEATED, UNACKNOWLEDGED = "012-"
"""A record's outcome for a group. UNACKNOWLEDGED is for one that was not processed, nor acknowledged in time."""

Timeline = list[list[Any]]
"""Pairs of a time and the state that began then."""


class ProducerOutcome(TypedDict):
    """The counts of one producer's records."""

    acknowledged: int
    lost: int
    duplicates: int
    errors: dict[str, int]


class Outcome(TypedDict):
    """Plain data, so that it can be stored as YAML. `groups` is absent if the scenario has no group."""

    partitions: dict[str, Timeline]
    producers: dict[str, ProducerOutcome]
    groups: NotRequired[dict[str, dict[str, str]]]


class OtherCounts(NamedTuple):
    """`counts` is by subject, writer and description. `sent` is by writer."""

    counts: Counter[tuple[str, str, str]]
    sent: Counter[str]


class StepHit(NamedTuple):
    """What one firing of a step hit, and the time from then until the final healing."""

    text: str
    remaining_s: float


def healing_began_us(trace: Sequence[Traced]) -> float:
    """Return the time of the final healing; inf if the run never got there."""
    return next((began.time_us for began in select(trace, PhaseBegan) if began.event.phase == "heal"), inf)


def faults_began_s(trace: Sequence[Traced]) -> float:
    """Return the time from which steps can fire; 0 if the run never got there."""
    phases = select(trace, PhaseBegan)
    return next((began.time_us for began in phases if began.event == PhaseBegan("faults")), 0) / US_PER_SECOND


def outcome_of(plan: Plan, trace: Sequence[Traced], changes: Iterable[PartitionChange] | None = None) -> Outcome:
    """Return a run's outcome. `changes` replace the partition states in the trace."""
    names = {int(number): name for name, number in plan.cluster.node_ids.items()}
    began_s = faults_began_s(trace)
    partitions: dict[str, Timeline] = {}
    for time_s, partition, state in _traced_changes(trace) if changes is None else changes:
        timeline = partitions.setdefault(partition, [])
        entry = [round(max(time_s - began_s, 0.0), 1), _describe(state, names)]
        if timeline and timeline[-1][0] == entry[0]:
            timeline.pop()
        if not timeline or timeline[-1][1] != entry[1]:
            timeline.append(entry)
    stored = _stored(trace)
    outcome: Outcome = {
        "partitions": {name: timeline for name, timeline in partitions.items() if not is_internal_partition(name)},
        "producers": {name: _records(name, trace, stored) for name, client in plan.clients.items() if client.produce},
    }
    if groups := _groups(plan, trace, stored):
        outcome["groups"] = groups
    return outcome


def other_counts(plan: Plan, trace: Sequence[Traced]) -> OtherCounts:
    """Count what remains of the records that no client wrote, and the aborted or failed ones that groups processed."""
    stored = _stored(trace)
    writers = {(sent.event.topic, sent.event.value): sent.node for sent in select(trace, RecordSent)}
    acknowledged = {(traced.event.topic, traced.event.value) for traced in select(trace, RecordAcknowledged)}
    counts = Counter(
        (topic, writer, "that remain")
        for (topic, value), writer in writers.items()
        if writer not in plan.clients and (topic, value) in stored
    )
    counts.update(
        (group, writers[topic, value], "that were processed but not acknowledged")
        for group, topic, value in _processed(plan, trace, stored)
        if (topic, value) in writers and (topic, value) not in acknowledged
    )
    return OtherCounts(counts, Counter(writers.values()))


def _stored(trace: Sequence[Traced]) -> Counter[tuple[str, str]]:
    reads = (traced.event for traced in select(trace, RecordConsumed))
    return Counter((read.topic, read.value) for read in reads if isinstance(read, RecordConsumed) and read.final)


def step_times_s(trace: Sequence[Traced]) -> dict[str, float]:
    """Return when each step first fired."""
    began_s, firings = faults_began_s(trace), reversed(Steps.of(trace).executions.items())
    return {base_step(name): firing.fired_us / US_PER_SECOND - began_s for name, firing in firings}


def firings(trace: Sequence[Traced]) -> dict[str, StepHit]:
    """Return the firings by their IDs, such as `crash` and `crash/2`."""
    healed_us, by_step = healing_began_us(trace), {}
    for name, firing in Steps.of(trace).executions.items():
        text = f"hit {listed(sorted(firing.event.targets))}" if firing.event.targets else "fired"
        by_step[name] = StepHit(text, (healed_us - firing.fired_us) / US_PER_SECOND)
    return by_step


def step_outcomes(trace: Sequence[Traced]) -> dict[str, str]:
    """Return what became of each step that was due. Of a rejection, only the error counts, and not its message."""
    steps = Steps.of(trace)
    outcomes = dict.fromkeys(map(base_step, steps.executions), "fired") | dict.fromkeys(steps.timed_out, "timed out")
    rejections: dict[str, set[str]] = {}
    for firing, outcome in [*steps.refused.items(), *steps.outcomes.items()]:
        if outcome.startswith(REFUSED):
            error = outcome.removeprefix(REFUSED).partition(" ")[0].rstrip(":")
            text = f"rejected with {error}" if error in ErrorCode.__members__ else "rejected"
            rejections.setdefault(base_step(firing), set()).add(text)
    return outcomes | {step: " and ".join(sorted(texts)) for step, texts in rejections.items()}


def _traced_changes(trace: Sequence[Traced]) -> Iterator[PartitionChange]:
    """Yield each change when the first node applies it."""
    latest: dict[str, PartitionMetadataApplied] = {}
    for traced in select(trace, PartitionMetadataApplied):
        event = traced.event
        partition = f"{event.topic}-{event.partition}"
        previous = latest.get(partition)
        if previous is None or _is_newer(event, previous):
            latest[partition] = event
            state = {field: getattr(event, field) for field in ("leader", "isr", "elr", "replicas")}
            yield traced.time_us / US_PER_SECOND, partition, state


def _is_newer(event: PartitionMetadataApplied, previous: PartitionMetadataApplied) -> bool:
    is_recreated = event.partition_epoch < previous.partition_epoch and event.metadata_offset > previous.metadata_offset
    return is_recreated or event.partition_epoch > previous.partition_epoch


def _describe(state: Mapping[str, Any], names: Mapping[int, str]) -> str:
    """Kafka elects in the order of the replicas. The order of the ISR and ELR has no meaning."""
    fields = {
        "leader": [names.get(state["leader"], "none")],
        "isr": sorted(names.get(number, str(number)) for number in state["isr"]),
        "elr": sorted(names.get(number, str(number)) for number in state["elr"]),
        "replicas": [names.get(number, str(number)) for number in state["replicas"]],
    }
    return ", ".join(f"{field} {' '.join(members)}" for field, members in fields.items() if members)


def _records(producer: str, trace: Sequence[Traced], stored: Counter[tuple[str, str]]) -> ProducerOutcome:
    events = [
        traced.event
        for traced in select(trace, RecordAcknowledged, RecordFailed, RecordUnknown)
        if traced.node == producer
    ]
    acknowledged = [(event.topic, event.value) for event in events if isinstance(event, RecordAcknowledged)]
    failed = [event for event in events if isinstance(event, RecordFailed | RecordUnknown)]
    records = [*acknowledged, *((event.topic, event.value) for event in failed)]
    return {
        "acknowledged": len(acknowledged),
        "lost": sum(record not in stored for record in acknowledged),
        "duplicates": sum(stored[record] > 1 for record in records),
        "errors": dict(sorted(Counter(event.error for event in failed).items())),
    }


def group_of(name: str, client: Client) -> str | None:
    """Return the group of a consumer or a copier. A consumer without a group is a group of its own."""
    return None if client.produce else client.group or client.share_group or name


def _groups(plan: Plan, trace: Sequence[Traced], stored: Counter[tuple[str, str]]) -> dict[str, dict[str, str]]:
    processed = _processed(plan, trace, stored)
    copiers = {name for name, client in plan.clients.items() if client.to}  # they name each attempt differently
    sent: dict[tuple[str, str], list[str]] = {}
    acknowledged_us: dict[tuple[str, str], int] = {}
    for traced in select(trace, RecordSent, RecordAcknowledged):
        if isinstance(traced.event, RecordAcknowledged):
            acknowledged_us[traced.event.topic, traced.event.value] = traced.time_us
        elif isinstance(traced.event, RecordSent) and traced.node not in copiers:
            sent.setdefault((traced.event.topic, traced.node), []).append(traced.event.value)
    groups: dict[str, dict[str, str]] = {}
    subscriptions = {
        (group, topic): None
        for name, client in plan.clients.items()
        if (group := group_of(name, client))
        for topic in client.read_topics
    }
    for group, topic in subscriptions:
        until_us = _read_until_us(plan, trace, group)
        for producer in sorted(node for name, node in sent if name == topic):
            outcomes = (
                _character(processed[group, topic, value], acknowledged_us.get((topic, value), inf) < until_us)
                for value in sent[topic, producer]
            )
            by_producer = groups.setdefault(group, {})
            by_producer[producer] = by_producer.get(producer, "") + "".join(outcomes)
    return groups


def _read_until_us(plan: Plan, trace: Sequence[Traced], group: str) -> float:
    """Return until when a group is known to have run. After the final healing, it exits once it has caught up."""
    members = {name for name, client in plan.clients.items() if group_of(name, client) == group}
    reads_us = (
        traced.time_us for traced in select(trace, RecordConsumed, ShareRecordProcessed) if traced.node in members
    )
    return max(healing_began_us(trace), max(reads_us, default=0))


def _processed(plan: Plan, trace: Sequence[Traced], stored: Counter[tuple[str, str]]) -> Counter[tuple[str, str, str]]:
    """Count how often each group finished a record. For a copier, those are the committed copies."""
    groups = {
        name: group for name, client in plan.clients.items() if client.consume and (group := group_of(name, client))
    }
    counts: Counter[tuple[str, str, str]] = Counter()
    for traced in select(trace, RecordConsumed, ShareRecordProcessed):
        event = traced.event
        assert isinstance(event, RecordConsumed | ShareRecordProcessed)
        is_released = isinstance(event, ShareRecordProcessed) and event.acknowledgement == "release"
        if traced.node in groups and not is_released:
            counts[groups[traced.node], event.topic, event.value] += 1
    routes = {
        (client.group or name, client.topic, client.to) for name, client in plan.clients.items() if client.transact
    }
    for group, source, output in routes:
        for (topic, value), copies in stored.items():
            if topic == output and (original := original_name(value)):
                counts[group, source, original] += copies
    return counts


def _character(count: int, is_acknowledged: bool) -> str:
    if count == 0:
        return MISSED if is_acknowledged else UNACKNOWLEDGED
    return ONCE if count == 1 else REPEATED
