"""Translate a fault into the link and node rules that backends apply."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from fencepost.base.capacity import CapacityRule
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.own_clients import OPERATOR
from fencepost.base.trace.cuts import EVERYONE
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults import links
from fencepost.lab.faults.resolved_fault import ResolvedFault, named
from fencepost.lab.faults.topic_scope import topic_scope
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.interface import LAB
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.runtime.links import LinkRule
from fencepost.runtime.node_rules import NodeRule
from fencepost.runtime.skewed_clock import ClockRule
from fencepost.server.request_faults import RequestRule

_DISK_BOUND_APIS = ("Produce", "Fetch", "ShareFetch", "OffsetCommit", "TxnOffsetCommit")


class Rules(NamedTuple):
    """The rules of one fault."""

    links: Sequence[LinkRule] = ()
    nodes: Sequence[NodeRule] = ()


class RuleBuilder:
    """Builds rules for one cluster. `client_ids` maps each known client to the Kafka client IDs that it uses."""

    def __init__(self, spec: ClusterSpec, client_ids: Mapping[str, Sequence[str]]) -> None:
        self._nodes = spec.node_names
        self._brokers = [broker.name for broker in spec.brokers]
        self._client_ids = client_ids
        self._log_dirs = spec.log_dirs
        self._clients = self._ids((*client_ids, ANY_CLIENT))
        self._exempt = (*self._nodes, LAB, OPERATOR, *named(self._clients))

    def build(self, fault_id: str, order: ResolvedFault) -> Rules:
        """Return a fault's rules, which are none if it cannot affect its targets. Raises LabError (usage)."""
        if order.verb.startswith("disk-"):
            return self._disk_rules(fault_id, order)
        if order.verb == "clock":
            return Rules(nodes=[replace(_clock_rule(name, order), fault=fault_id) for name in order.names])
        if order.verb == "limit":
            return Rules(nodes=[_capacity_rule(name, fault_id, order) for name in order.names if name in self._brokers])
        link_rules, requests = self._traffic_rules(order)
        return Rules(
            [self._tagged(rule, fault_id) for rule in link_rules],
            [replace(rule, fault=fault_id, exempt=self._exempt) for rule in requests if rule.node in self._brokers],
        )

    def with_client_ids(self, rules: Iterable[LinkRule]) -> list[LinkRule]:
        """Replace the names of clients in link rules by their client IDs."""
        expanded = (
            self._tagged(replace(rule, source=source, target=target), rule.fault)
            for rule in rules
            for source in self._ids([rule.source])
            for target in self._ids([rule.target])
        )
        return list(dict.fromkeys(expanded))

    def _tagged(self, rule: LinkRule, fault_id: str) -> LinkRule:
        return replace(rule, fault=fault_id, exempt=self._exempt if ANY_CLIENT in (rule.source, rule.target) else ())

    def _ids(self, names: Iterable[str]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(client_id for name in names for client_id in self._client_ids.get(name, (name,))))

    def _ids_by_name(self, order: ResolvedFault) -> dict[str, tuple[str, ...]]:
        """Names can share a client ID, as a program and its instances do. An explicit name then overrides `rest`."""
        ids = {name: self._ids([name]) for group in order.groups for name in group}
        taken = self._ids(name for name in ids if name not in order.rest)
        for name in ids.keys() & {*order.rest}:
            ids[name] = tuple(client_id for client_id in ids[name] if client_id not in taken)
        return ids | {EVERYONE: (*self._nodes, *self._clients)}

    def _ways(self, order: ResolvedFault) -> list[tuple[str, str]]:
        """Return the sender and the receiver of each link that a fault acts on, as nodes and client IDs."""
        ids = self._ids_by_name(order)

        def expand(names: Iterable[str]) -> list[str]:
            return [client_id for name in names for client_id in ids[name]]

        if not (cuts := order.cuts):
            return [*links.ways(expand(order.names), expand(order.towards), order.setting("direction") or "forward")]
        sides = [set(expand(side)) for side in order.sides]  # an ID that clients on two sides share bridges them
        ways = (way for cut in cuts for way in product(expand(cut.sources), expand(cut.targets)))
        return [way for way in dict.fromkeys(ways) if way[0] != way[1] and not any({*way} <= side for side in sides)]

    def _traffic_rules(self, order: ResolvedFault) -> tuple[Sequence[LinkRule], Sequence[RequestRule]]:
        if order.verb in ("fail", "lose-reply"):
            clients = self._ids(order.setting("clients") or ())
            if order.setting("clients") and not clients:
                return (), ()  # no ID is known yet, and an empty list would match every client
            return (), [_request_rule(name, clients, order) for name in order.names]
        ways = self._ways(order)
        if BY_VERB[order.verb].takes != "link":
            return links.degrade(ways, cut=True), ()
        names_client = any(name not in self._nodes for name in (*order.names, *order.towards))
        if "idle" in order.settings and not names_client:
            cause = "idle applies to the connections of clients, and this blackhole names only nodes."
            raise LabError(cause, "Name a link such as `clients -> brokers`, or leave idle out.", USAGE)
        if order.verb == "blackhole" and names_client:
            ways = [way for way in ways if not self._is_between_nodes(way)]
        return links.link_rules(order.verb, [*filter(self._is_link, ways)], order.settings, self._clients)

    def _is_link(self, ends: tuple[str, str]) -> bool:
        """Clients connect to brokers only."""
        return self._is_between_nodes(ends) or any(end in self._brokers for end in ends)

    def _is_between_nodes(self, ends: tuple[str, str]) -> bool:
        return all(end in self._nodes for end in ends)

    def _disk_rules(self, fault_id: str, order: ResolvedFault) -> Rules:
        folders = self._log_dirs.folders(order.setting("directory"))
        disks = [replace(_disk_rule(name, order), fault=fault_id, folders=folders) for name in order.names]
        if order.verb != "disk-slow" or not {"read", "write"} & {*(order.setting("operations") or ())}:
            return Rules(nodes=disks)
        brokers = [name for name in order.names if name in self._brokers]
        return Rules(
            links.degrade(links.ways(brokers, self._brokers), apis=("Fetch",), waits_for_disk=True),
            [*disks, *(RequestRule(name, apis=_DISK_BOUND_APIS, waits_for_disk=True) for name in brokers)],
        )


def _disk_rule(name: str, order: ResolvedFault) -> DiskRule:
    return DiskRule(
        name,
        order.verb.removeprefix("disk-"),
        operations=tuple(order.setting("operations") or ()),
        files=tuple(order.setting("files") or ()),
        rate=order.settings.get("rate", 1.0),
        latency_ms=order.settings.get("latency", 0) / 1000,
        jitter_ms=order.settings.get("jitter", 0) / 1000,
        capacity_bytes=order.settings.get("capacity", 0),
    )


def _capacity_rule(name: str, fault_id: str, order: ResolvedFault) -> CapacityRule:
    given = order.settings.get
    return CapacityRule(name, given("request-time", 0), given("handler-rate", 0.0), given("bandwidth", 0.0), fault_id)


def _clock_rule(name: str, order: ResolvedFault) -> ClockRule:
    strobe = order.setting("strobe")
    offset_us = (order.setting("bump") or 0) if strobe is None else strobe
    return ClockRule(
        name,
        offset_ms=offset_us / 1000,
        drift=order.setting("drift") or 0.0,
        period_ms=0.0 if strobe is None else order.seconds("period") * 1000,
    )


def _request_rule(name: str, clients: tuple[str, ...], order: ResolvedFault) -> RequestRule:
    scope = topic_scope(order.settings)
    return RequestRule(
        name,
        clients=clients,
        apis=tuple(order.setting("apis") or ()),
        error=order.setting("error") or "",
        loses_reply=order.verb == "lose-reply",
        rate=order.settings.get("rate", 1.0),
        count=order.setting("count") or 0,
        topics=scope.topics,
        partitions=tuple(map(str, scope.partitions)),
    )
