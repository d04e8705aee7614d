"""Server-side assignors assign each partition once, as evenly as subscriptions allow, with minimal movement."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from uuid import UUID

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fencepost.server.groups import Partitions, TopicIdPartition
from fencepost.server.groups.assignors import ASSIGNORS, Subscriber, assign_range, assign_shared, assign_uniform

A, B, C = (UUID(int=number) for number in (1, 2, 3))
TOPICS = {"a": A, "b": B, "c": C}
NOTHING: Partitions = frozenset()

# Built once: constructing a strategy costs more than drawing from it.
SIZES = st.dictionaries(st.sampled_from([A, B, C]), st.integers(0, 9))
SUBSCRIPTIONS = st.frozensets(st.sampled_from([A, B, C]))
TARGETS = st.frozensets(st.sampled_from([TopicIdPartition(t, n) for t in (A, B, C) for n in range(10)]), max_size=6)


def member(name: str, *topics: UUID, instance: str | None = None, target: Partitions = NOTHING) -> Subscriber:
    return Subscriber(name, instance, frozenset(topics), target)


def numbers(partitions: Partitions, topic: UUID) -> list[int]:
    return sorted(number for topic_id, number in partitions if topic_id == topic)


@st.composite
def groups(draw: st.DrawFn) -> tuple[list[Subscriber], dict[UUID, int]]:
    sizes = draw(SIZES)
    count = draw(st.integers(1, 6))
    shared = draw(st.none() | SUBSCRIPTIONS)
    found = []
    for number in range(count):
        topics = draw(SUBSCRIPTIONS) if shared is None else shared
        found.append(Subscriber(f"m{number}", None, topics, draw(TARGETS)))
    return found, sizes


@pytest.mark.thorough
@pytest.mark.parametrize("name", ASSIGNORS)
@given(case=groups())
@settings(max_examples=200, deadline=None)
def test_each_subscribed_partition_is_assigned_to_one_subscriber(
    name: str, case: tuple[list[Subscriber], dict[UUID, int]]
) -> None:
    subscribers, sizes = case
    assignment = ASSIGNORS[name](subscribers, sizes)
    subscribed = frozenset(
        TopicIdPartition(topic, number)
        for topic, size in sizes.items()
        if any(topic in each.topics for each in subscribers)
        for number in range(size)
    )
    counts = Counter(part for partitions in assignment.values() for part in partitions)
    assert counts == Counter(subscribed)
    for each in subscribers:
        assert all(part.topic_id in each.topics for part in assignment[each.member_id])


@pytest.mark.thorough
@given(case=groups())
@settings(max_examples=200, deadline=None)
def test_uniform_is_balanced_as_far_as_subscriptions_allow(
    case: tuple[list[Subscriber], dict[UUID, int]],
) -> None:
    subscribers, sizes = case
    assignment = assign_uniform(subscribers, sizes)
    for receiver in subscribers:
        for owner in subscribers:
            could_take = any(part.topic_id in receiver.topics for part in assignment[owner.member_id])
            assert not could_take or len(assignment[owner.member_id]) - len(assignment[receiver.member_id]) < 2


@pytest.mark.thorough
@given(case=groups())
@settings(max_examples=200, deadline=None)
def test_uniform_is_stable_when_nothing_changes(case: tuple[list[Subscriber], dict[UUID, int]]) -> None:
    subscribers, sizes = case
    first = assign_uniform(subscribers, sizes)
    again = [Subscriber(each.member_id, None, each.topics, first[each.member_id]) for each in subscribers]
    assert assign_uniform(again, sizes) == first
    assert assign_uniform(list(reversed(again)), sizes) == first


def test_uniform_moves_minimum_to_new_member() -> None:
    all_partitions = frozenset(TopicIdPartition(A, number) for number in range(7))
    first = assign_uniform([member("m1", A, target=all_partitions), member("m2", A)], {A: 7})
    assert first["m1"] < all_partitions and len(first["m1"]) == 4, "the most loaded member keeps the remainder"


def test_range_copartitions_topics() -> None:
    assignment = assign_range([member("m2", A, B), member("m1", A, B)], {A: 5, B: 5})
    assert numbers(assignment["m1"], A) == numbers(assignment["m1"], B) == [0, 1, 2]
    assert numbers(assignment["m2"], A) == numbers(assignment["m2"], B) == [3, 4]


def test_range_orders_static_members_first_by_instance_id() -> None:
    subscribers: Sequence[Subscriber] = [
        member("m1", A),
        member("m9", A, instance="a"),
        member("m3", A, instance="b"),
    ]
    assignment = assign_range(subscribers, {A: 3})
    assert [numbers(assignment[name], A) for name in ("m9", "m3", "m1")] == [[0], [1], [2]]


def test_range_divides_each_topic_among_its_subscribers() -> None:
    assignment = assign_range([member("m1", A), member("m2", A, B), member("m3", B)], {A: 2, B: 4})
    assert numbers(assignment["m2"], A) == [1] and numbers(assignment["m2"], B) == [0, 1]
    assert numbers(assignment["m3"], B) == [2, 3]


# Each row has the partition counts of topics a to c, each member's topics and previous partitions, and the result of
# the named class in Kafka 4.2.0 for members in this order.
HETEROGENEOUS = [
    ("UniformAssignor", (2, 1), ["ab", "a"], ["b0", "a0 a1"]),
    ("UniformAssignor", (4, 2, 3), ["ab", "a", "ab", "a"], ["b0", "a0 a2", "b1", "a1 a3"]),
    ("UniformAssignor", (5, 4, 3), ["a", "ac", "abc"], ["a0 a2 a3 a4", "a1 c0 c1 c2", "b0 b1 b2 b3"]),
    ("UniformAssignor", (1, 2, 3), ["bc", "ac", "ac", "c", "abc", "ab"], ["b0", "c0", "c1", "c2", "b1", "a0"]),
    ("UniformAssignor", (1, 3), ["ab", "ab a0 b0", "b b1 b2"], ["b2", "a0 b0", "b1"]),
    ("UniformAssignor", (1, 5, 1), ["ab a0 b0 b2", "bc", "b b1 b3 b4"], ["a0 b0 b2", "b4 c0", "b1 b3"]),
    ("UniformAssignor", (3, 2, 2), ["abc", "ab a0 a1 a2", "abc b0 b1 c0 c1"], ["c0 c1", "a0 a1 a2", "b0 b1"]),
    ("UniformAssignor", (3, 6), ["ab b0 b1 b2 b3 b4 b5", "ab", "a a0 a1 a2"], ["b0 b1 b2", "b3 b4 b5", "a0 a1 a2"]),
    ("SimpleAssignor", (1, 3), ["b b0 b2", "b b1", "ab"], ["b2", "b1", "a0 b0"]),
    ("SimpleAssignor", (4, 3), ["b", "b b0 b2", "ab a0 a1 a2 a3 b1"], ["b0", "b2", "a0 a1 a2 a3 b1"]),
    ("SimpleAssignor", (4, 4), ["b", "ab a0 a2 b0 b1 b2 b3", "a a1 a3"], ["b0 b1", "a0 a2 b2 b3", "a1 a3"]),
    ("SimpleAssignor", (3, 2, 2), ["abc a0 a2 b0 b1 c0", "ac a1 c1", "bc"], ["a0 a2 b1 c0 c1", "a1 c1", "b0 c0"]),
    ("RangeAssignor", (1, 1), ["a", "b"], ["a0", "b0"]),
    ("RangeAssignor", (2, 1), ["ab a0 b0", "a"], ["a0 b0", "a1"]),
]


def parsed(names):
    return frozenset(TopicIdPartition(TOPICS[name[0]], int(name[1:])) for name in names)


@pytest.mark.parametrize(("kafka_class", "sizes", "members", "expected"), HETEROGENEOUS)
def test_members_with_different_subscriptions_get_the_same_partitions_as_on_kafka(
    kafka_class, sizes, members, expected
):
    counts = dict(zip(TOPICS.values(), sizes, strict=False))
    subscribers = [
        member(f"m{index}", *map(TOPICS.get, topics), target=parsed(previous))
        for index, (topics, *previous) in enumerate(map(str.split, members))
    ]
    if kafka_class == "SimpleAssignor":
        partitions = frozenset(TopicIdPartition(topic, number) for topic in counts for number in range(counts[topic]))
        assignment = assign_shared(subscribers, partitions)
    else:
        assignment = {"UniformAssignor": assign_uniform, "RangeAssignor": assign_range}[kafka_class](
            subscribers, counts
        )
    assert [assignment[each.member_id] for each in subscribers] == [parsed(each.split()) for each in expected]
