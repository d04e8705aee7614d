"""The assignors of the classic protocol, which run in the group's leader. Unlike Java's, they ignore racks."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from fencepost.base.ids import TopicPartition

COOPERATIVE_STICKY = "cooperative-sticky"
STICKY = "sticky"

Assignment = dict[str, list[TopicPartition]]
"""Partitions by member ID."""


class Member(NamedTuple):
    """A member as the leader sees it. It owned `owned` in `generation`."""

    member_id: str
    instance_id: str | None
    topics: Sequence[str]
    owned: Sequence[TopicPartition] = ()
    generation: int = -1


def assign(assignor: str, members: Sequence[Member], partition_counts: Mapping[str, int]) -> Assignment:
    """Divide the partitions of some topics among the members that subscribe to them."""
    # Static members are ordered by instance ID, so that a restart with a new member ID moves nothing.
    ordered = sorted(members, key=lambda member: (member.instance_id is None, member.instance_id or member.member_id))
    counts = {topic: count for topic, count in sorted(partition_counts.items()) if _subscribers(ordered, topic)}
    assignment: Assignment = {member.member_id: [] for member in ordered}
    ASSIGNORS[assignor](assignment, ordered, counts)
    return assignment


def _subscribers(members: Sequence[Member], topic: str) -> list[str]:
    return [member.member_id for member in members if topic in member.topics]


def _range(assignment: Assignment, members: Sequence[Member], counts: Mapping[str, int]) -> None:
    """Split each topic into consecutive ranges. The first members get the remainder."""
    for topic, count in counts.items():
        subscribers = _subscribers(members, topic)
        size, remainder = divmod(count, len(subscribers))
        for index, member_id in enumerate(subscribers):
            first = index * size + min(index, remainder)
            assignment[member_id] += (TopicPartition(topic, first + n) for n in range(size + (index < remainder)))


def _round_robin(assignment: Assignment, members: Sequence[Member], counts: Mapping[str, int]) -> None:
    """Deal out the partitions of all topics in turn."""
    turns = deque(members)
    for topic, count in counts.items():
        for number in range(count):
            while topic not in turns[0].topics:
                turns.rotate(-1)
            assignment[turns[0].member_id].append(TopicPartition(topic, number))
            turns.rotate(-1)


def _sticky(assignment: Assignment, members: Sequence[Member], counts: Mapping[str, int]) -> None:
    """Balance the members, and move as few partitions as possible (KIP-54).

    Topics with the same subscribers are balanced together. Java also balances across subscriptions that overlap.
    """
    owners = _owners(members)
    cohorts: dict[tuple[str, ...], list[TopicPartition]] = {}
    for topic, count in counts.items():
        subscribers = tuple(sorted(_subscribers(members, topic)))
        cohorts.setdefault(subscribers, []).extend(TopicPartition(topic, number) for number in range(count))
    for subscribers, partitions in cohorts.items():
        quota, extras = divmod(len(partitions), len(subscribers))
        shares: Assignment = {}
        for member_id in subscribers:
            owned = [partition for partition in partitions if owners.get(partition) == member_id]
            keeps_extra = extras > 0 and len(owned) > quota
            extras -= keeps_extra
            shares[member_id] = sorted(owned, key=lambda partition: partition.partition)[: quota + keeps_extra]
        kept = {partition for share in shares.values() for partition in share}
        free = deque(partition for partition in partitions if partition not in kept)
        for limit in (quota, quota + 1):
            while free and (unfilled := [share for share in shares.values() if len(share) < limit]):
                for share in unfilled[: len(free)]:
                    share.append(free.popleft())
        for member_id, share in shares.items():
            assignment[member_id] += share


def _cooperative_sticky(assignment: Assignment, members: Sequence[Member], counts: Mapping[str, int]) -> None:
    """Withhold each partition that moves. Its owner revokes it and rejoins, and that rebalance assigns it (KIP-429)."""
    _sticky(assignment, members, counts)
    owners = _owners(members)
    for member_id, share in assignment.items():
        share[:] = [partition for partition in share if owners.get(partition, member_id) == member_id]


def _owners(members: Sequence[Member]) -> dict[TopicPartition, str | None]:
    """Return each partition's owner. The latest generation wins, and a tie gives None."""
    owners: dict[TopicPartition, str | None] = {}
    generations: dict[TopicPartition, int] = {}
    for member in sorted(members, key=lambda member: member.generation):
        for partition in member.owned:
            owners[partition] = None if generations.get(partition) == member.generation else member.member_id
            generations[partition] = member.generation
    return owners


ASSIGNORS: Mapping[str, Callable[[Assignment, Sequence[Member], Mapping[str, int]], None]] = {
    "range": _range,
    "roundrobin": _round_robin,
    STICKY: _sticky,
    COOPERATIVE_STICKY: _cooperative_sticky,
}
