"""Deterministic server-side assignors (Kafka: `RangeAssignor`, `UniformAssignor`, `SimpleAssignor`).

- `range` gives members with equal subscriptions the same partition numbers of each topic, which joins rely on.
- `uniform` balances partitions with minimal movement. It may break ties differently from Kafka.
- `simple`, for share groups, gives every partition the same number of members, and every member a partition.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import pairwise
from math import ceil

from msgspec import Struct

from fencepost.base.ids import TopicId
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions, TopicIdPartition, by_topic


class Subscriber(Struct, frozen=True):
    """An assignor's view of a member: its subscribed topics and its previous target assignment."""

    member_id: str
    instance_id: str | None
    topics: frozenset[TopicId]
    target: Partitions


PartitionCounts = Mapping[TopicId, int]
"""The number of partitions of each topic."""

Assignor = Callable[[Sequence[Subscriber], PartitionCounts], dict[str, Partitions]]


def assign_range(subscribers: Sequence[Subscriber], partition_counts: PartitionCounts) -> dict[str, Partitions]:
    """Assign each topic's partitions in contiguous ranges. Static members come first, ordered by instance ID."""
    assignments: dict[str, list[TopicIdPartition]] = {member.member_id: [] for member in subscribers}
    ordered = sorted(
        subscribers, key=lambda member: (member.instance_id is None, member.instance_id or member.member_id)
    )
    for topic_id in sorted(partition_counts):
        subscribed = [member for member in ordered if topic_id in member.topics]
        for index, member in enumerate(subscribed):
            quota, extra = divmod(partition_counts[topic_id], len(subscribed))
            start = index * quota + min(index, extra)
            end = start + quota + (index < extra)
            assignments[member.member_id] += [TopicIdPartition(topic_id, number) for number in range(start, end)]
    return {member_id: frozenset(partitions) for member_id, partitions in assignments.items()}


def assign_uniform(subscribers: Sequence[Subscriber], partition_counts: PartitionCounts) -> dict[str, Partitions]:
    """Balance the partitions as evenly as the subscriptions allow, moving as few as possible."""
    ordered = sorted(subscribers, key=lambda member: member.member_id)
    if not ordered:
        return {}
    owners: dict[TopicIdPartition, str] = {}
    assignments_by_member: dict[str, list[TopicIdPartition]] = {}
    for member in ordered:
        kept = [tp for tp in sorted(member.target) if tp not in owners and _may_keep(member, tp, partition_counts)]
        owners |= dict.fromkeys(kept, member.member_id)
        assignments_by_member[member.member_id] = kept
    unassigned = [
        tp
        for topic_id in sorted(partition_counts)
        for number in range(partition_counts[topic_id])
        if (tp := TopicIdPartition(topic_id, number)) not in owners
    ]
    if all(member.topics == ordered[0].topics for member in ordered):
        unassigned = [tp for tp in unassigned if tp.topic_id in ordered[0].topics]
        _fill_quotas(assignments_by_member, unassigned)
    else:
        _balance_topics(ordered, assignments_by_member, unassigned, partition_counts)
    return {member_id: frozenset(partitions) for member_id, partitions in assignments_by_member.items()}


def _may_keep(subscriber: Subscriber, partition: TopicIdPartition, partition_counts: PartitionCounts) -> bool:
    return partition.topic_id in subscriber.topics and partition.partition < partition_counts.get(partition.topic_id, 0)


def _fill_quotas(assignments_by_member: dict[str, list[TopicIdPartition]], unassigned: list[TopicIdPartition]) -> None:
    """Balance members with identical subscriptions. The members with the most partitions keep the remainder."""
    total = len(unassigned) + sum(map(len, assignments_by_member.values()))
    quota, extra = divmod(total, len(assignments_by_member))
    most_loaded_first = sorted(assignments_by_member, key=lambda member_id: -len(assignments_by_member[member_id]))
    quotas = {member_id: quota + (rank < extra) for rank, member_id in enumerate(most_loaded_first)}
    for member_id, partitions in assignments_by_member.items():
        unassigned += partitions[quotas[member_id] :]
        del partitions[quotas[member_id] :]
    remaining = iter(unassigned)
    for member_id, partitions in assignments_by_member.items():
        while len(partitions) < quotas[member_id]:
            partitions.append(next(remaining))


def _balance_topics(
    subscribers: Sequence[Subscriber],
    assignments_by_member: dict[str, list[TopicIdPartition]],
    unassigned: Iterable[TopicIdPartition],
    partition_counts: PartitionCounts,
) -> None:
    """Balance members with different subscriptions (Kafka: `UniformHeterogeneousAssignmentBuilder`).

    Topics with the most partitions per subscriber come first. The loop ends because every move evens out the counts.
    """
    subscribed: dict[TopicId, list[list[TopicIdPartition]]] = {}
    for member in subscribers:
        for topic_id in member.topics & partition_counts.keys():
            subscribed.setdefault(topic_id, []).append(assignments_by_member[member.member_id])
    topics = sorted(
        subscribed, key=lambda key: (-partition_counts[key] / len(subscribed[key]), len(subscribed[key]), key)
    )
    numbers = by_topic(unassigned)
    for topic_id in topics:
        ranked = sorted(subscribed[topic_id], key=len)
        for number in numbers.get(topic_id, ()):
            min(ranked, key=len).append(TopicIdPartition(topic_id, number))
    while sum(_balance_topic(topic_id, subscribed[topic_id]) for topic_id in topics):
        pass


def _balance_topic(topic_id: TopicId, assignments: Sequence[list[TopicIdPartition]]) -> int:
    """Move a topic's highest partitions to subscribers that have at least two fewer. Return the number of moves."""
    ranked = sorted(assignments, key=len)
    owners = [
        (assignment, sorted(tp for tp in assignment if tp.topic_id == topic_id)) for assignment in reversed(ranked)
    ]
    moves = 0
    while owners := [(assignment, movable) for assignment, movable in owners if movable]:
        most_loaded, movable = max(owners, key=lambda owner: len(owner[0]))
        least_loaded = min(ranked, key=len)
        if len(most_loaded) - len(least_loaded) < 2:
            break
        most_loaded.remove(movable[-1])
        least_loaded.append(movable.pop())
        moves += 1
    return moves


def assign_shared(subscribers: Sequence[Subscriber], assignable: Partitions) -> dict[str, Partitions]:
    """Spread members over partitions: over all topics if their subscriptions are equal, and otherwise per topic."""
    ordered = sorted(subscribers, key=lambda member: member.member_id)
    if all(member.topics == ordered[0].topics for member in ordered):
        topic_sets = [member.topics for member in ordered[:1]]
    else:
        topic_sets = [frozenset((topic_id,)) for topic_id in by_topic(assignable)]
    assignments = {member.member_id: NO_PARTITIONS for member in ordered}
    for topics in topic_sets:
        members = [member for member in ordered if topics <= member.topics]
        partitions = sorted(partition for partition in assignable if partition.topic_id in topics)
        if members and partitions:
            for member_id, assigned in _share(members, partitions).items():
                assignments[member_id] |= frozenset(assigned)
    return assignments


def _share(members: Sequence[Subscriber], partitions: Sequence[TopicIdPartition]) -> dict[str, list[TopicIdPartition]]:
    """Give each partition ceil(members / partitions) members, and keep previous assignments where they fit.

    With four members and three partitions, each partition gets two members, and the members get 2, 1, 2 and 1.
    """
    sharing = ceil(len(members) / len(partitions))
    bounds = [ceil(sharing * len(partitions) * index / len(members)) for index in range(len(members) + 1)]
    quotas = {member.member_id: end - start for member, (start, end) in zip(members, pairwise(bounds), strict=True)}
    assignments: dict[str, list[TopicIdPartition]] = {member.member_id: [] for member in members}
    vacancies = dict.fromkeys(partitions, sharing)
    for member in reversed(members):  # the first members give up a partition that has too many
        kept = [partition for partition in sorted(member.target) if partition in vacancies][-quotas[member.member_id] :]
        for partition in filter(vacancies.get, kept):
            assignments[member.member_id].append(partition)
            vacancies[partition] -= 1
    unfilled = deque(member_id for member_id, quota in quotas.items() if len(assignments[member_id]) < quota)
    for partition, vacant in vacancies.items():
        holders = {member_id for member_id in unfilled if partition in assignments[member_id]}
        for _ in range(vacant):
            if holders.issuperset(unfilled):
                break
            while unfilled[0] in holders:
                unfilled.rotate(-1)
            member_id = unfilled.popleft()
            if partition not in assignments[member_id]:  # as in Kafka, a member's second turn also fills a vacancy
                assignments[member_id].append(partition)
            if len(assignments[member_id]) < quotas[member_id]:
                unfilled.append(member_id)
    return assignments


ASSIGNORS: Mapping[str, Assignor] = {"uniform": assign_uniform, "range": assign_range}
"""The consumer group assignors, by the name that members request."""

SHARE_ASSIGNOR = "simple"
