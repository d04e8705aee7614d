"""Option parsing of `get-offsets`."""

from __future__ import annotations

import pytest

from fencepost.lab.errors import LabError
from fencepost.tools.admin.log_offsets import parse_partitions, parse_rules, parse_time


@pytest.mark.parametrize(
    ("written", "topics", "some"),
    [
        ("orders", "orders", {0, 1, 2, 3, 4, 5}),
        ("orders:1", "orders", {1}),
        ("orders:1-3", "orders", {1, 2}),
        ("orders:4-", "orders", {4, 5}),
        ("orders:-2", "orders", {0, 1}),
        (":3", None, {3}),
        ("or.*:", "or.*", {0, 1, 2, 3, 4, 5}),
    ],
)
def test_rule_selects_topics_and_partitions(written, topics, some):
    [rule] = parse_rules(written)
    assert rule.topics == topics
    assert {number for number in range(6) if number in rule.partitions} == some


def test_comma_separates_rules():
    assert [rule.topics for rule in parse_rules("a:1,b,:2")] == ["a", "b", None]


def test_time_accepts_names_and_numbers():
    assert [parse_time(text) for text in ("latest", "earliest", "-2", "1700000000000")] == [-1, -2, -2, 1700000000000]


@pytest.mark.parametrize(
    "read", [lambda: parse_time("noon"), lambda: parse_rules("a:b"), lambda: parse_partitions("0,x")]
)
def test_malformed_option_has_a_remedy(read):
    with pytest.raises(LabError) as raised:
        read()
    assert raised.value.remedy.startswith("Write ")
