"""How selectors resolve to nodes, and how mistakes in them are reported."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random

import pytest

from fencepost.base.ids import TopicPartition
from fencepost.lab.faults.actions import parse_action, resolve_action
from fencepost.lab.selectors import (
    NothingSelected,
    SelectorError,
    check_selector,
    describe,
    is_name,
    parse_selector,
    resolve,
)
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.local.node_status import Observation
from fencepost.rpc.inspect_pb2 import DescribeReply, ReplicaState


@dataclass
class ThreeBrokers:
    """A cluster at rest: b1 leads orders-0."""

    brokers: Sequence[str] = ("b1", "b2", "b3")
    controllers: Sequence[str] = ("c1", "c2", "c3")
    clients: Sequence[str] = ("p-main", "p-cut")
    racks: dict[str, str] = field(default_factory=lambda: {"b1": "a", "b2": "b", "b3": "b"})
    leading: str | None = "b1"

    def active_controller(self) -> str | None:
        return "c2"

    def voters(self) -> Sequence[str]:
        return self.controllers

    def partition_count(self, topic: str) -> int:
        return {"__consumer_offsets": 50, "orders": 1}.get(topic, 0)

    def leader(self, partition: TopicPartition) -> str | None:
        if partition == TopicPartition("__consumer_offsets", 42):  # abs("g1".hashCode()) % 50
            return "b3"
        return self.leading if partition == TopicPartition("orders", 0) else None

    def replicas(self, partition: TopicPartition) -> Sequence[str]:
        return ("b2", "b1", "b3")

    def isr(self, partition: TopicPartition) -> Sequence[str]:
        return ("b1", "b3")

    def elr(self, partition: TopicPartition) -> Sequence[str]:
        return ("b2",)


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("b1", ("b1",)),
        ("p-cut", ("p-cut",)),
        ("brokers", ("b1", "b2", "b3")),
        ("nodes", ("c1", "c2", "c3", "b1", "b2", "b3")),
        ("coordinator(group:g1)", ("b3",)),
        ("brokers - coordinator(group:g1)", ("b1", "b2")),
        ("coordinator(txn:x)", ()),
        ("active-controller", ("c2",)),
        ("leader(orders-0)", ("b1",)),
        ("preferred(orders-0)", ("b2",)),
        ("followers(orders-0)", ("b2", "b3")),
        ("isr(orders-0)", ("b1", "b3")),
        ("elr(orders-0)", ("b2",)),
        ("rack(b)", ("b2", "b3")),
        ("brokers - leader(orders-0)", ("b2", "b3")),
        ("brokers - $victim - b2", ("b1",)),
        ("$side.main", ("b2", "c3")),
        ("rest", ("c1",)),
    ],
)
def test_selector_resolves_to_nodes_in_role(text: str, names: tuple[str, ...]) -> None:
    selector = parse_selector(text)
    bindings = {"victim": ("b3",), "side.main": ("b2", "c3")}
    assert resolve(selector, ThreeBrokers(), rng=Random(1), bindings=bindings, rest=("c1",)) == names
    assert describe(selector) == text


def test_picks_are_drawn_from_the_seed_and_have_the_right_size() -> None:
    facts = ThreeBrokers()
    picked = [resolve(parse_selector("one(brokers)"), facts, rng=Random(seed)) for seed in range(20)]
    assert len(set(picked)) == 3
    assert picked == [resolve(parse_selector("one(brokers)"), facts, rng=Random(seed)) for seed in range(20)]
    assert len(resolve(parse_selector("minority(controllers)"), facts, rng=Random(1))) == 1
    assert len(resolve(parse_selector("majority(controllers - c1)"), facts, rng=Random(1))) == 2


@pytest.mark.parametrize(
    ("text", "expected_error"),
    [
        ("leeder(orders-0)", "did you mean leader"),
        ("broker", "did you mean one.brokers."),
        ("controller", "did you mean active-controller"),
        ("leader(order-0)", "did you mean orders"),
        ("leader(orders)", "such as orders-0"),
        ("leader(orders-7)", "the last partition of orders is orders-1"),
        ("rack(c)", "unknown rack"),
        ("leader(orders-0", "not closed"),
        ("one(brokers", "not closed"),
        ("brokers -b1", "a minus needs spaces"),
        ("", "expected a selector"),
    ],
)
def test_invalid_selector_error_suggests_correction(text: str, expected_error: str) -> None:
    with pytest.raises(SelectorError, match=expected_error):
        check_selector(parse_selector(text), ["b1", "b2", "b3"], {"orders": 2}, ["a", "b"])


def test_vacant_role_is_not_a_selector_error() -> None:
    with pytest.raises(NothingSelected, match=r"leader\(orders-0\) selects nothing"):
        resolve_action(parse_action("kill", {"": "leader(orders-0)"}, {}), ThreeBrokers(leading=None), (), Random(1))


def test_unbound_variable_is_empty_in_scenario_and_error_in_manual_fault() -> None:
    assert resolve(parse_selector("$victim"), ThreeBrokers(), rng=Random(1), bindings={}) == ()
    with pytest.raises(SelectorError, match=r"\$victim is only valid in a scenario"):
        resolve(parse_selector("$victim"), ThreeBrokers(), rng=Random(1))


@pytest.mark.parametrize(
    ("text", "node"), [("1", "b1"), ("B1", "b1"), ("broker1", "b1"), ("kafka-2", "b2"), ("controller-1", "c1")]
)
def test_other_name_of_a_node_suggests_that_node(text, node):
    with pytest.raises(SelectorError, match=f"did you mean {node}"):
        check_selector(parse_selector(text), ["b1", "b2", "c1"], {}, [])


def test_single_follower_suggests_picking_one():
    with pytest.raises(SelectorError, match=r"did you mean one\(followers\(orders-0\)\)"):
        parse_selector("follower(orders-0)")


def test_client_id_is_a_name_only_if_a_selector_would_read_it_as_one() -> None:
    assert is_name("shop-1.eu")
    assert not any(map(is_name, ("brokers", "$shop", "shop(1)", "my shop", "shop,billing", "")))


def test_running_cluster_takes_the_elr_from_the_newest_metadata() -> None:
    def reply(offset: int, *elr: int) -> DescribeReply:
        return DescribeReply(metadata_offset=offset, known=[ReplicaState(topic="orders", replicas=[1, 2, 3], elr=elr)])

    observation = Observation(numbered_cluster(3, 1), {"b1": reply(7, 2), "c1": reply(8, 3)})
    assert resolve(parse_selector("elr(orders-0)"), observation, rng=Random(1)) == ("b3",)
