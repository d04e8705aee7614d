"""Which nodes' events each value of a condition needs. A gap in another node's events does not affect it.

A node reports its state again after a gap, so most values are unknown only during the gap. A count or a duration stays
unknown. What built-in clients report themselves has no source here, because their events have no gaps.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition


@dataclass(frozen=True, slots=True)
class Unobserved:
    """The nodes whose events have a gap at this moment, and all that have had one so far."""

    now: frozenset[str]
    so_far: frozenset[str]


Source = Callable[..., Collection[str]]
"""Given the state, the `Unobserved` nodes and a value's arguments, returns the nodes whose missing events it needs."""


def own_node(view: ClusterState, unobserved: Unobserved, node: str, *_: object) -> Collection[str]:
    """For one node's own view."""
    return unobserved.now & {node}


def controllers(view: ClusterState, unobserved: Unobserved) -> Collection[str]:
    """For the state of the quorum."""
    return unobserved.now.intersection(view.controllers)


def metadata(view: ClusterState, unobserved: Unobserved, *_: object) -> Collection[str]:
    """For committed metadata, of which any majority of the voters learns."""
    voters = view.voters() or view.controllers
    missing = unobserved.now.intersection(voters)
    return missing if 2 * len(missing) >= len(voters) else ()


def active_controller(view: ClusterState, unobserved: Unobserved) -> Collection[str]:
    """For the quorum's leader. If none is known, it may be any unobserved controller."""
    active = view.active_controller()
    return controllers(view, unobserved) if active is None or active in unobserved.now else metadata(view, unobserved)


def leader(view: ClusterState, unobserved: Unobserved, partition: TopicPartition) -> Collection[str]:
    """For the state of a partition's elected leader, which includes whether it runs."""
    partition_state = view.metadata(partition)
    elected = () if partition_state is None else (view.name(partition_state.leader),)
    return unobserved.now.intersection(elected) or metadata(view, unobserved)


def all_leaders(view: ClusterState, unobserved: Unobserved) -> Collection[str]:
    """For the state of every partition's leader."""
    return {name for partition in view.partitions for name in leader(view, unobserved, partition)}


def replicas(view: ClusterState, unobserved: Unobserved, partition: TopicPartition) -> Collection[str]:
    """For the state of all replicas of a partition."""
    return unobserved.now.intersection(view.replicas(partition)) or metadata(view, unobserved)


def brokers(view: ClusterState, unobserved: Unobserved, *_: object) -> Collection[str]:
    """For state that any broker may have, as a coordinator does."""
    return unobserved.now.intersection(view.brokers)


def brokers_history(view: ClusterState, unobserved: Unobserved, *_: object) -> Collection[str]:
    """For a value that is built from all earlier events of the brokers."""
    return unobserved.so_far.intersection(view.brokers)


def whole_history(view: ClusterState, unobserved: Unobserved, *_: object) -> Collection[str]:
    """For a value that is built from all earlier events."""
    return unobserved.so_far
