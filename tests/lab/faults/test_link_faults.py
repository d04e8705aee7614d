"""Translating link faults into rules, which scenarios and `fencepost break` share."""

from __future__ import annotations

from random import Random
from statistics import fmean

import pytest

from fencepost.lab import LabError, numbered_cluster
from fencepost.lab.faults import links as link_faults
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import RuleBuilder
from fencepost.runtime.links import LinkRule, verdict_for


def cut_links(order: ResolvedFault, client_ids=None) -> list[tuple[str, str]]:
    rules = RuleBuilder(numbered_cluster(3, 1), client_ids or {}).build("f1", order).links
    return sorted((rule.source, rule.target) for rule in rules if rule.cut)


def test_bridge_node_reaches_both_sides_of_a_partition() -> None:
    assert cut_links(ResolvedFault("partition", sides=(("b1", "b2"), ("b2", "b3")))) == [("b1", "b3"), ("b3", "b1")]


def test_client_id_that_two_sides_share_is_cut_from_neither() -> None:
    order = ResolvedFault("partition", sides=(("b1", "app-1"), ("b2", "app-2")))
    assert cut_links(order, {"app-1": ["app"], "app-2": ["app"]}) == [("b1", "b2"), ("b2", "b1")]


def test_isolated_nodes_are_also_cut_off_from_each_other() -> None:
    brokers = "b1", "b2", "b3"
    assert [link for link in cut_links(ResolvedFault("isolate", ("b1", "b2"))) if {*link} <= {*brokers}] == [
        (one, other) for one in brokers for other in brokers if one != other
    ]


def test_link_named_twice_gets_one_rule() -> None:
    both = (*link_faults.ways(("b1", "b2"), ("b2",)), *link_faults.ways(("b1",), ("b1", "b2")))
    assert link_faults.degrade(both, latency_ms=5) == (LinkRule("b1", "b2", latency_ms=5),)


def test_only_total_packet_loss_is_a_cut() -> None:
    for rate, is_cut in ((1.0, True), (0.99, False)):
        rules = link_faults.degrade([("b1", "b2")], drop_rate=rate)
        assert verdict_for(rules, "b1", "b2", None).cut is is_cut


@pytest.mark.parametrize("verb", ["duplicate", "reorder"])
def test_client_links_cannot_duplicate_or_reorder(verb: str) -> None:
    with pytest.raises(LabError, match=f"which {verb} cannot affect"):
        link_faults.link_rules(verb, [("p1", "b2")], {"rate": 0.5}, ["p1"])


@pytest.mark.parametrize("verb", ["slow", "drop", "hold", "throttle", "duplicate", "reorder"])
def test_roles_that_resolve_to_one_node_have_no_link(verb: str) -> None:
    ways = link_faults.ways(("b1",), ("b1",))
    assert link_faults.link_rules(verb, ways, {"rate": 0.5, "bandwidth": 1.0}, ["p1"]) == ((), ())


def test_exponential_jitter_has_its_mean_and_a_long_tail() -> None:
    rules = link_faults.degrade([("b1", "b2")], latency_ms=5, jitter_ms=10, distribution="exponential")
    verdict, rng = verdict_for(rules, "b1", "b2", None), Random(0)
    delays_ms = [verdict.delay_ms(rng) for _ in range(2000)]
    assert fmean(delays_ms) == pytest.approx(15, rel=0.05)
    assert min(delays_ms) >= 5
    assert max(delays_ms) > 50


def test_rule_for_a_program_applies_to_each_of_its_client_ids() -> None:
    builder = RuleBuilder(numbered_cluster(1, 1), {"shop": ["shop-producer", "shop-consumer"]})
    assert builder.with_client_ids([LinkRule("shop", "b1", latency_ms=5)]) == [
        LinkRule("shop-producer", "b1", latency_ms=5),
        LinkRule("shop-consumer", "b1", latency_ms=5),
    ]
