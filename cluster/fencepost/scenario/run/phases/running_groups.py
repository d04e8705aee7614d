"""Forms the groups that have been running (`committed`) during set-up, so that their first join is no part of a run."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.base.config.configs import Configs
from fencepost.lab import Target
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.early_join import POSITIONS_TIMEOUT_S, EarlyJoin

_JOIN_TIMEOUT_S = 60.0
"""How long groups may take beyond the coordinator's initial delays. A failed static member stays for its session."""

_CHECK_INTERVAL_S = 0.05


async def form_running_groups(target: Target, view: ClusterView, members: Sequence[Workload]) -> None:
    """Launch the members, and return when they are ready to work. The run also begins if some cannot join."""
    if not members:
        return
    joins = {member: member.join_early() for member in members}

    def have_formed() -> bool:
        groups: defaultdict[str, list[Workload]] = defaultdict(list)
        for member, join in joins.items():
            if join.state != "failed":
                groups[member.client.group or ""].append(member)
        return all(_has_formed(view, name, group, sees_inside=target.sees_inside) for name, group in groups.items())

    delay_ms = Configs.of(target.spec.properties, target.spec.profile).integer("group.initial.rebalance.delay.ms")
    await _wait_until(have_formed, 2 * delay_ms / 1000 + _JOIN_TIMEOUT_S)
    for join in joins.values():
        join.has_group_formed = True
    await _wait_until(lambda: _none_is_joining(joins.values()), POSITIONS_TIMEOUT_S + 1)
    await asyncio.gather(*(member.leave_early_join() for member in members))
    await target.settle()


def _none_is_joining(joins: Iterable[EarlyJoin]) -> bool:
    return all(join.state != "joining" for join in joins)


def _has_formed(view: ClusterView, name: str, members: Sequence[Workload], *, sees_inside: bool) -> bool:
    """Whether every partition has one owner, and no rebalance is under way."""
    # A KIP-848 member of librdkafka does not report an empty assignment.
    assignments = {member.name: view.client(member.name).owned or () for member in members}
    topics = {topic for member in members for topic in member.client.read_topics}
    owners = Counter(key for owned in assignments.values() for key in owned)
    if owners != Counter(key for key in view.partitions if key.topic in topics):
        return False
    uses_epochs = any(member.client.merged_config.get("group.protocol", "").lower() == "consumer" for member in members)
    if uses_epochs and not sees_inside:  # polling does not show such a group's state
        sizes = [len(owned) for owned in assignments.values()]
        has_partitions_to_hand_over = min(sizes) == 0 and max(sizes) > 1
        return not has_partitions_to_hand_over
    group = view.groups.get(name)
    if group is None or group.state != "Stable" or len(group.members) < len(members):
        return False
    chosen_owners = {client for member, client in group.clients.items() if group.owned.get(member)}
    return all(assignments[owner] for owner in chosen_owners & assignments.keys())


async def _wait_until(is_true: Callable[[], bool], timeout_s: float) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            while not is_true():  # noqa: ASYNC110  # it depends on the clients' tasks and on the trace
                await asyncio.sleep(_CHECK_INTERVAL_S)
