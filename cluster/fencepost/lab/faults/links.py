"""Turn the options of a network fault into rules, one for each direction of each link.

A client connection is a byte stream, so a fault that picks requests by API or count becomes a request rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.links import RPC_OF_API, LinkRule, SingleMessageRule
from fencepost.server.request_faults import RequestRule

_LOSS_MS = 200.0
"""The delay that a lost message causes on a stream: TCP's minimum retransmission timeout."""


def ways(sources: Sequence[str], targets: Sequence[str], direction: str = "forward") -> tuple[tuple[str, str], ...]:
    """Return the (sender, receiver) pairs in the forward, backward or both directions, excluding self-links."""
    forward = [(source, target) for source in sources for target in targets if source != target]
    backward = [(target, source) for target in targets for source in sources if source != target]
    chosen = {"forward": forward, "backward": backward, "both": forward + backward}[direction]
    return tuple(dict.fromkeys(chosen))


def degrade(directions: Iterable[tuple[str, str]], *, apis: Sequence[str] = (), **fields: Any) -> tuple[LinkRule, ...]:
    """Return a rule with these fields for each link, such as a latency. A link that is named twice gets one rule."""
    return tuple(LinkRule(source, target, apis=tuple(apis), **fields) for source, target in dict.fromkeys(directions))


def link_rules(
    verb: str, directions: Sequence[tuple[str, str]], settings: Mapping[str, Any], clients: Sequence[str]
) -> tuple[tuple[LinkRule, ...], tuple[RequestRule, ...]]:
    """Return the rules of slow, drop, hold, throttle, duplicate or reorder. Raises LabError if unsupported on a link.

    `settings` are parsed options: microseconds, fractions of 1, bytes per second. If both ends resolve to the same
    node, there is no link and therefore no rule.
    """
    apis: tuple[str, ...] = tuple(settings.get("apis", ()))
    of_clients = [way for way in directions if way[0] in clients or way[1] in clients]
    if verb == "blackhole":
        stays_silent, idle_us = settings.get("ending") == "silent", settings.get("idle", 0)
        connections = _connections(directions, clients)
        return degrade(connections, blackholes=True, stays_silent=stays_silent, idle_us=idle_us), ()
    if "nth" in settings:
        rpcs = tuple(RPC_OF_API.get(api, api) for api in apis)
        rules = (SingleMessageRule(*way, apis=rpcs, held=verb == "hold", nth=settings["nth"]) for way in directions)
        return tuple(rules), ()
    if "count" in settings:
        directions = of_clients
    if verb in ("duplicate", "reorder"):
        if of_clients and len(of_clients) == len(directions):
            cause = f"A client connection is a TCP stream, which {verb} cannot affect."
            raise LabError(cause, "Name a link between nodes.", USAGE)
        of_clients = []
    if not (apis or "count" in settings) or not of_clients:
        return _rules(verb, directions, settings, apis), ()
    if verb == "throttle":
        raise LabError("The bandwidth of a client's connection cannot be limited by API.", "Leave apis out.", USAGE)
    between = [way for way in directions if way not in of_clients]
    requests = [_request_rule(verb, way, settings, apis, clients) for way in of_clients]
    return _rules(verb, between, settings, apis), tuple(rule for rule in requests if rule is not None)


def _connections(directions: Sequence[tuple[str, str]], clients: Sequence[str]) -> list[tuple[str, str]]:
    """Return who may have opened a connection to whom on these links. Between nodes, either end may have."""
    both_ways = [way for party, other in directions for way in ((party, other), (other, party))]
    return [(opener, acceptor) for opener, acceptor in both_ways if acceptor not in clients]


def _rules(
    verb: str, directions: Sequence[tuple[str, str]], settings: Mapping[str, Any], apis: Sequence[str]
) -> tuple[LinkRule, ...]:
    rate = settings.get("rate", 1.0)
    fields: dict[str, Any] = {
        "slow": _delay(settings),
        "drop": {"drop_rate": rate},
        "hold": {"held": True},
        "throttle": {"bandwidth": settings.get("bandwidth", 0.0)},
        "duplicate": {"duplicate_rate": rate},
        "reorder": {"reorder_rate": rate},
    }[verb]
    return degrade(directions, apis=[RPC_OF_API.get(api, api) for api in apis], **fields)


def _request_rule(
    verb: str, way: tuple[str, str], settings: Mapping[str, Any], apis: tuple[str, ...], clients: Sequence[str]
) -> RequestRule | None:
    source, target = way
    inward = source in clients
    client, node = (source, target) if inward else (target, source)
    if node in clients:
        return None  # there are no links between clients
    rate = settings.get("rate", 1.0)
    rule = RequestRule(node, clients=(client,), apis=apis, inward=inward, count=settings.get("count", 0))
    if verb == "slow":
        return replace(rule, **_delay(settings))
    return replace(rule, holds=True) if verb == "hold" or rate >= 1 else replace(rule, latency_ms=_LOSS_MS, rate=rate)


def _delay(settings: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "latency_ms": settings.get("latency", 0) / 1000,
        "jitter_ms": settings.get("jitter", 0) / 1000,
        "distribution": settings.get("distribution", "uniform"),
    }
