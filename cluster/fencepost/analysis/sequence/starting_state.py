"""Reduces the events before a live capture to those that its diagrams need."""

from __future__ import annotations

from collections.abc import Iterable
from operator import attrgetter
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.cluster.incarnations import Incarnations
from fencepost.base.trace.events import BatchAppended, NodeStarted, PartitionRoleChanged, TopicDeleted, Traced


def starting_state(events: Iterable[Traced]) -> list[Traced]:
    """Return the events that name the nodes and each partition's leader, with that leader's current log end offset.

    Earlier leaders are left out, or their failover would be drawn without its messages.
    """
    nodes: dict[str, Traced] = {}
    leaders: dict[tuple[str, int], Traced[Any]] = {}
    incarnations = Incarnations()
    for traced in events:
        incarnations.apply(traced)
        if incarnations.is_of_deleted_replica(traced):
            continue
        match event := traced.event:
            case NodeStarted():
                nodes[traced.node] = traced
            case TopicDeleted() if incarnations.is_first_report(traced):
                leaders = {key: leader for key, leader in leaders.items() if leader.event.topic != event.topic}
            case PartitionRoleChanged(role="leader"):
                previous = leaders.get((event.topic, event.partition))
                if previous is None or event.leader_epoch >= previous.event.leader_epoch:
                    leaders[event.topic, event.partition] = traced
            case BatchAppended(role="leader"):
                previous = leaders.get((event.topic, event.partition))
                if previous is not None and previous.node == traced.node:
                    role = replace(previous.event, log_end_offset=event.last_offset + 1)
                    leaders[event.topic, event.partition] = replace(previous, event=role)
    return sorted((*nodes.values(), *leaders.values()), key=attrgetter("time_us"))
