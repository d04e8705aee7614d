"""The analysis and the runtime agree on which links a fault blocks, also for the traces of earlier releases."""

from __future__ import annotations

from itertools import permutations
from random import Random
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from fencepost.analysis.cluster.network import Network
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.own_clients import OPERATOR
from fencepost.base.trace.events import StepFired, Traced
from fencepost.base.trace_lines import decode_lines, encode_lines
from fencepost.lab import numbered_cluster
from fencepost.lab.faults.actions import parse_action, resolve_action, split_targets
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import RuleBuilder
from fencepost.runtime.links import verdict_for

SPEC = numbered_cluster(3, 3)
BROKERS, CONTROLLERS, CLIENTS = ("b1", "b2", "b3"), ("c1", "c2", "c3"), ("p1", "p2")
NODES = (*BROKERS, *CONTROLLERS)
ALL_CLIENTS = (*CLIENTS, "unnamed", OPERATOR)
LINKS = [
    *permutations(NODES, 2),
    *(way for client in ALL_CLIENTS for broker in BROKERS for way in ((client, broker), (broker, client))),
]
SELECTORS = (*NODES, *CLIENTS, "brokers", "controllers", "clients", "clients - p1", "b1,c1", "b2,p2")


def resolved(verb, target, **options) -> ResolvedFault:
    facts = SimpleNamespace(brokers=BROKERS, controllers=CONTROLLERS, clients=CLIENTS)
    action = parse_action(verb, split_targets(BY_VERB[verb], target), options)
    return resolve_action(action, facts, (*NODES, *CLIENTS), Random(1))


def random_fault(rng: Random) -> ResolvedFault:
    verb = rng.choice(("isolate", "partition", "partition", "ring", "drop", "hold", "blackhole", "slow"))
    direction = rng.choice(({}, {"direction": "forward"}, {"direction": "backward"}, {"direction": "both"}))
    if verb == "isolate":
        return resolved(verb, rng.choice(SELECTORS))
    if verb == "ring":
        return resolved(verb, ",".join(rng.sample((*NODES, *CLIENTS), rng.randint(4, 7))))
    if verb == "partition":
        sides = [*rng.sample(SELECTORS, rng.randint(1, 2)), rng.choice(("rest", "rest - p2", *SELECTORS))]
        return resolved(verb, {f"side{index}": side for index, side in enumerate(sides)}, **direction)
    link = f"{rng.choice(SELECTORS)} -> {rng.choice((*SELECTORS, 'rest'))}"
    if verb == "blackhole":
        return resolved(verb, link)
    options = {
        "drop": ({}, {"rate": 1.0}, {"rate": 0.99}, {"apis": ["Fetch"]}, {"nth": 1}),
        "hold": ({}, {}, {"count": 2}, {"apis": ["Fetch"]}, {"nth": 1}),
        "slow": ({"latency": 1_000_000},),
    }
    return resolved(verb, link, **direction, **rng.choice(options[verb]))


def runtime_blocks(rules, source: str, target: str, api: str) -> bool:
    """A link rule sees only the bytes of a client's connection, so a request rule stops a single API there."""
    if source in NODES and target in NODES:
        return verdict_for(rules.links, source, target, api).stops
    client, broker = (target, source) if source in NODES else (source, target)
    at_broker = (rule for rule in rules.nodes if rule.node == broker and rule.inward == (source == client))
    is_held = any(rule.holds and not rule.count and rule.matches(client, "", api) for rule in at_broker)
    return is_held or verdict_for(rules.links, source, target, None).stops


def stored(step: StepFired) -> StepFired:
    return decode_lines(encode_lines([Traced(0, "lab", step)]))[0].event


@pytest.mark.thorough
@pytest.mark.parametrize("first_seed", [0, 100])
def test_network_agrees_with_the_runtime_on_each_link(first_seed):
    builder = RuleBuilder(SPEC, {name: (name,) for name in CLIENTS})
    for seed in range(first_seed, first_seed + 100):
        rng = Random(seed)
        faults = [random_fault(rng) for _ in range(rng.randint(1, 3))]
        rules = [builder.build("f", fault) for fault in faults]
        network = Network([stored(fault.fired("f")) for fault in faults], NODES)
        for api in ("Fetch", "Metadata"):
            blocked = [link for link in LINKS if any(runtime_blocks(one, *link, api) for one in rules)]
            assert [link for link in LINKS if network.blocks(*link, api)] == blocked, (seed, faults)


@pytest.mark.thorough
def test_step_of_an_earlier_release_permits_the_same_calls():
    for seed in range(100):
        step = random_fault(Random(seed)).fired("f")
        blocks_link = step.action in ("drop", "hold") and any(not cut.apis for cut in step.cuts)
        earlier = stored(replace(step, cuts=None, silenced=(), blocks_link=blocks_link))
        old, new = Network([earlier], NODES), Network([step], NODES)
        for link in LINKS:
            assert old.can_call(*link) == new.can_call(*link), (step, link)
            assert old.is_silenced(*link) == new.is_silenced(*link), (step, link)


def test_one_way_cut_blocks_calls_in_both_directions():
    network = Network([resolved("hold", "b1 -> b2").fired("f")], NODES)
    assert (network.blocks("b1", "b2"), network.blocks("b2", "b1")) == (True, False)
    assert not network.can_call("b2", "b1")


def test_blackhole_silences_a_link_and_does_not_cut_it():
    network = Network([resolved("blackhole", "p1 -> b1").fired("f")], NODES)
    assert network.can_call("p1", "b1")
    assert (network.is_silenced("b1", "p1"), network.is_silenced("b1", "p2")) == (True, False)


def test_disconnected_node_reaches_no_node_or_client_that_is_added_later():
    network = Network([resolved("disconnect", "b1").fired("f")], (*NODES, "b4"))
    assert not any(network.can_call("b1", other) for other in ("b2", "b4", "unnamed"))
    assert network.can_call("b2", "b4")


@pytest.mark.parametrize(
    ("fault", "absent", "has_majority"),
    [
        (resolved("hold", "c1 -> c2"), (), True),
        (resolved("hold", "c1 -> c2"), ("c3",), False),
        (resolved("drop", "controllers -> c1"), (), False),
        (resolved("drop", "controllers -> c1", rate=0.5), (), True),
        (resolved("drop", "c1 -> controllers", apis=["Deliver"]), (), False),
        (resolved("drop", "c1 -> controllers", apis=["AppendEntries"]), (), False),
        (resolved("drop", "controllers -> c1", apis=["AppendEntries"]), (), True),
        (resolved("drop", "c1 -> controllers", apis=["RequestVote"]), (), True),
        (resolved("partition", {"one": "c1,c2", "other": "c2,c3"}), (), True),
    ],
)
def test_controller_needs_its_entries_to_reach_a_majority(fault, absent, has_majority):
    assert Network([fault.fired("f")], NODES).reaches_majority("c1", CONTROLLERS, absent) == has_majority
