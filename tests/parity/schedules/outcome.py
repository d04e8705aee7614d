"""Reduces a run to what is compared: each partition's states over time, and what became of each producer's records.

    partitions: {orders-0: [[0.0, "leader b1, isr b1 b2, replicas b1 b2"], [5.2, "leader b2, isr b2, ..."]]}
    producers: {p1: {acknowledged: 80, lost: 0, duplicates: 0, errors: {NOT_ENOUGH_REPLICAS: 12}}}

Times are seconds since the first step could fire. Loss is counted here, so that it does not depend on the checker.
"""

from __future__ import annotations

from collections import Counter

from fencepost.base.trace.events import (
    PartitionMetadataApplied,
    PhaseBegan,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordUnknown,
)


def faults_began_s(trace):
    return next(traced.time_us for traced in trace if traced.event == PhaseBegan("faults")) / 1e6


def traced_changes(trace):
    """Yield (seconds, partition name, state) when the first node applies a change."""
    epochs = {}
    for traced in trace:
        if isinstance(event := traced.event, PartitionMetadataApplied):
            partition = f"{event.topic}-{event.partition}"
            if event.partition_epoch > epochs.get(partition, -1):
                epochs[partition] = event.partition_epoch
                state = {field: getattr(event, field) for field in ("leader", "isr", "elr", "replicas")}
                yield traced.time_us / 1e6, partition, state


def outcome_of(plan, trace, changes):
    """Return a run's outcome. `changes` are the partitions' states, with times on the trace's clock."""
    names = {number: name for name, number in plan.cluster.node_ids.items()}
    began_s = faults_began_s(trace)
    partitions = {}
    for time_s, partition, state in changes:
        timeline = partitions.setdefault(partition, [])
        entry = [round(max(time_s - began_s, 0.0), 1), _describe(state, names)]
        if timeline and timeline[-1][0] == entry[0]:
            timeline.pop()
        if not timeline or timeline[-1][1] != entry[1]:
            timeline.append(entry)
    stored = Counter(one.event.value for one in trace if isinstance(one.event, RecordConsumed) and one.event.final)
    return {
        "partitions": {name: timeline for name, timeline in partitions.items() if not name.startswith("__")},
        "producers": {name: _records(name, trace, stored) for name in plan.clients},
    }


def _describe(state, names):
    """Kafka elects in the order of the replicas. The order of the ISR and ELR has no meaning."""
    fields = {
        "leader": [names.get(state["leader"], "none")],
        "isr": sorted(names[number] for number in state["isr"]),
        "elr": sorted(names[number] for number in state["elr"]),
        "replicas": [names[number] for number in state["replicas"]],
    }
    return ", ".join(f"{field} {' '.join(members)}" for field, members in fields.items() if members)


def _records(producer, trace, stored):
    events = [traced.event for traced in trace if traced.node == producer]
    acknowledged = [event.value for event in events if isinstance(event, RecordAcknowledged)]
    failed = [event for event in events if isinstance(event, RecordFailed | RecordUnknown)]
    values = [*acknowledged, *(event.value for event in failed)]
    return {
        "acknowledged": len(acknowledged),
        "lost": sum(value not in stored for value in acknowledged),
        "duplicates": sum(stored[value] > 1 for value in values),
        "errors": dict(sorted(Counter(event.error for event in failed).items())),
    }
