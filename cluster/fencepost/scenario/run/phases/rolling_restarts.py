"""Finds the rolling restarts that stopped a broker before the previous one had rejoined the cluster."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf

from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.cluster.steps import StepExecution, Steps
from fencepost.base.fault_catalogue import OPTIONS
from fencepost.base.trace.events import NodeFaulted, NodeReady, PartitionMetadataApplied, TopicDeleted, Traced
from fencepost.base.trace.selection import select
from fencepost.lab import ClusterSpec
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario.language.planning.plan import PlannedStep


def rejoin_warnings(
    fired: Mapping[str, PlannedStep], steps: Steps, trace: Sequence[Traced], spec: ClusterSpec
) -> list[str]:
    """Warn once of each rolling restart without `rejoin` that stopped a broker before the previous one was in sync.

    `fired` has the step of each firing. A roll stops the next broker `up` after it has started the previous one.
    """
    brokers = {broker.name for broker in spec.brokers}
    warnings: dict[str, str] = {}
    for fault_id, step in fired.items():
        action, execution = step.action, steps.executions[fault_id]
        if step.verb != "rolling-restart" or not isinstance(action, FaultAction) or "rejoin" in action.settings:
            continue
        up_us = action.settings.get("up", parse_duration_us(OPTIONS["up"].default))
        for previous, following, started_us in _turns(execution, trace):
            stopping_us = started_us + up_us
            was_stopped = stopping_us < (execution.ended_us or inf)
            if step.id in warnings or not was_stopped or not brokers >= {previous, following}:
                continue
            ready_us = (traced.time_us for traced in select(trace, NodeReady) if traced.node == previous)
            is_ready = any(started_us <= time_us <= stopping_us for time_us in ready_us)
            if not (is_ready and _is_in_sync(spec.node_ids[previous], trace, stopping_us)):
                where = "the step" if brokers.issuperset(execution.event.targets) else "a step for the brokers alone"
                warnings[step.id] = (
                    f"step {step.id} stopped {following} before {previous} was back in sync. "
                    f"To wait for each broker, add `rejoin: 2m` to {where}"
                )
    return list(warnings.values())


def _turns(execution: StepExecution, trace: Sequence[Traced]) -> Iterator[tuple[str, str, int]]:
    """Yield each node that a roll has started again, the next in turn, and the time of that start."""
    changes = (traced for traced in select(trace, NodeFaulted) if traced.time_us >= execution.fired_us)
    for previous, following in pairwise(execution.event.targets):
        if start := next((traced for traced in changes if traced.event == NodeFaulted(previous, "started")), None):
            yield previous, following, start.time_us


def _is_in_sync(node_id: int, trace: Sequence[Traced], at_us: int) -> bool:
    """Whether a broker was in the ISR of all its partitions at a time."""
    topics: dict[tuple[str, int | None], dict[int, PartitionMetadataApplied]] = {}
    deleted = set()
    for traced, incarnation in with_incarnations(trace, PartitionMetadataApplied, TopicDeleted):
        if traced.time_us > at_us:
            break
        event = traced.event
        partitions = topics.setdefault((event.topic, incarnation), {})
        if isinstance(event, TopicDeleted):
            deleted.add((event.topic, incarnation))
        elif event.partition not in partitions or partitions[event.partition].is_older_than(event):
            partitions[event.partition] = event
    existing = (partition for topic in topics.keys() - deleted for partition in topics[topic].values())
    return all(node_id in partition.isr for partition in existing if node_id in partition.replicas)
