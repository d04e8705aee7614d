"""The assignors of the classic protocol."""

import pytest

from fencepost.base.ids import TopicPartition
from fencepost.client.consumer.assignors import Member, assign


def member(name, *owned, generation=1, instance_id=None):
    return Member(name, instance_id, ["t"], [TopicPartition("t", number) for number in owned], generation)


@pytest.mark.parametrize(
    ("assignor", "members", "expected"),
    [
        ("range", [member("b"), member("a")], {"a": [0, 1, 2], "b": [3, 4]}),
        ("range", [member("a", instance_id="2"), member("b", instance_id="1")], {"b": [0, 1, 2], "a": [3, 4]}),
        ("roundrobin", [member("a"), member("b")], {"a": [0, 2, 4], "b": [1, 3]}),
        ("sticky", [member("a", 0, 2, 4), member("b", 1, 3), member("c")], {"a": [0, 2], "b": [1, 3], "c": [4]}),
        ("sticky", [member("a", 0, 1), member("b", 0, 4, generation=2)], {"a": [1, 2, 3], "b": [0, 4]}),
        ("cooperative-sticky", [member("a", 0, 1, 2, 3, 4), member("b")], {"a": [0, 1, 2], "b": []}),
        ("cooperative-sticky", [member("a", 0, 1, 2), member("b")], {"a": [0, 1, 2], "b": [3, 4]}),
    ],
)
def test_assignor_divides_five_partitions_among_members(assignor, members, expected):
    assignment = assign(assignor, members, {"t": 5})
    assert {name: [one.partition for one in share] for name, share in assignment.items()} == expected
