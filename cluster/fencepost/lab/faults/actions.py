"""Parses and validates a fault's selectors, and resolves them to named targets when it fires.

Scenarios, the command line, Python and HTTP all use this. They differ in one policy: when a selector matches nothing, a
scenario waits, and the others report an error.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any

from msgspec import Struct, field

from fencepost.base.fault_catalogue import BY_VERB, FaultKind
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.ports import Rng
from fencepost.lab.argument_text import split_outside_brackets
from fencepost.lab.faults.api_names import check_apis, check_apis_in_scope, check_error, kafka_names, rpc_names
from fencepost.lab.faults.resolved_fault import ResolvedFault, named
from fencepost.lab.faults.topic_scope import topic_scope
from fencepost.lab.selectors import (
    Bindings,
    ClusterFacts,
    Name,
    NothingSelected,
    Pick,
    RoleOf,
    Selector,
    SelectorError,
    SetDifference,
    Variable,
    check_selector,
    describe,
    did_you_mean,
    parse_selector,
    parts_of,
    resolve,
)
from fencepost.runtime.links import RPC_OF_API

_REST = Name("rest")


class FaultAction(Struct, frozen=True):
    """A parsed fault. `groups` holds its targets, the two ends of a link, or the sides of a partition by name."""

    verb: str
    groups: Mapping[str, tuple[Selector, ...]]
    settings: Mapping[str, Any] = field(default_factory=dict)

    @property
    def sides(self) -> tuple[str, ...]:
        """The names of a partition's sides; none for other faults."""
        return tuple(self.groups) if BY_VERB[self.verb].takes == "sides" else ()

    @property
    def towards(self) -> tuple[Selector, ...]:
        """The destination of a link; none for other faults."""
        return [*self.groups.values()][1] if BY_VERB[self.verb].takes == "link" else ()

    def selectors(self) -> Iterator[Selector]:
        """Yield every selector."""
        for group in self.groups.values():
            yield from group

    @property
    def variables(self) -> list[str]:
        """The names of the `$variables` that the fault uses."""
        return [part.name for selector in self.selectors() for part in parts_of(selector) if isinstance(part, Variable)]


def split_targets(kind: FaultKind, argument: object) -> dict[str, str]:
    """Split what follows a verb into named groups of comma-separated selectors. Raises SelectorError."""
    if kind.takes == "nodes":
        return {"targets": join_selectors(argument)}
    if kind.takes == "link":
        ends = split_outside_brackets(argument, "->") if isinstance(argument, str) else []
        if len(ends) == 1 and kind.default_destination:
            ends.append(kind.default_destination)
        if len(ends) != 2 or not all(ends):
            raise SelectorError(f"{argument!r} is not a link: {kind.verb} needs an arrow, such as b1 -> b2")
        return {"source": ends[0], "destination": ends[1]}
    argument = name_sides(argument)
    if not isinstance(argument, Mapping) or len(argument) < 2:
        raise SelectorError("a partition has at least two sides; rest stands for everything that is on no other side")
    return {str(name): join_selectors(side) for name, side in argument.items()}


def name_sides(sides: object) -> object:
    """Number the sides of a partition that was written as a list."""
    if isinstance(sides, list | tuple):
        return {f"side-{number}": side for number, side in enumerate(sides, start=1)}
    return sides


def join_selectors(argument: object) -> str:
    """Return a selector, or a list of them, as comma-separated text. Raises SelectorError."""
    texts: Sequence[Any] = argument if isinstance(argument, list | tuple) else [argument]
    if not texts or not all(isinstance(text, str) for text in texts):
        raise SelectorError(f"write a selector or a list of them, such as b1 or [b1, c1], not {argument!r}")
    return ",".join(texts)


def parse_action(verb: str, groups: Mapping[str, str], settings: Mapping[str, Any]) -> FaultAction:
    """Parse the groups that `split_targets` returned. Raises SelectorError."""
    parsed = {name: tuple(map(parse_selector, split_outside_brackets(text))) for name, text in groups.items()}
    return FaultAction(verb, parsed, settings)


def check_action(
    action: FaultAction, nodes: Sequence[str], clients: Sequence[str], topics: Mapping[str, int], racks: Sequence[str]
) -> None:
    """Raise ValueError if a fault names something that does not exist, or that it cannot affect."""
    kind = BY_VERB[action.verb]
    check_apis(action.settings.get("apis", ()), requests_only=kind.group == "requests")
    check_error(action.settings.get("error"))
    _check_topic_scope(action, topics)
    for pattern in action.settings.get("files", ()):
        _check_files(pattern, topics)
    for selector in action.selectors():
        check_selector(selector, (*nodes, *clients), topics, racks)
        if kind.takes == "nodes" and _REST in parts_of(selector):
            raise SelectorError("rest is only valid in a partition or a link")
        if not kind.takes_clients and not _may_select(selector, clients)[0]:
            raise SelectorError(f"{describe(selector)} is a client; {kind.verb} applies to nodes")
        for option in ("version", "rejoin"):
            if option in action.settings and not _may_select(selector, clients)[0]:
                raise SelectorError(f"{describe(selector)} is a client; {option} applies to nodes")
    if kind.takes == "link":
        _check_link(action, clients)
    if "reused-by" in action.settings:
        _check_new_owner(action, nodes)


def _check_new_owner(action: FaultAction, nodes: Sequence[str]) -> None:
    new_owner = action.settings["reused-by"]
    if new_owner not in nodes:
        raise ValueError(f"reused-by: {new_owner!r} is not a node; name one of {', '.join(nodes)}")
    if Name(new_owner) in action.selectors():
        raise ValueError(f"reused-by: {new_owner} is down during this fault; name another node")


def _check_topic_scope(action: FaultAction, topics: Mapping[str, int]) -> None:
    """Reject a partition that its topic lacks. An unknown topic is accepted, because a client may yet create it."""
    scope = topic_scope(action.settings)
    if scope.topics or scope.partitions:
        check_apis_in_scope(action.settings.get("apis", ()), scope)
    for topic, number in scope.partitions:
        if topic in topics and number >= topics[topic]:
            raise ValueError(f"there is no partition {topic}-{number}: the last is {topic}-{topics[topic] - 1}")


def _check_files(pattern: str, topics: Mapping[str, int]) -> None:
    """Reject a pattern for a partition that does not exist."""
    folders = [f"{topic}-{index}" for topic, count in topics.items() for index in range(count)]
    folder, slash, _ = pattern.partition("/")
    if pattern.rstrip("/") in (*folders, *topics):
        raise ValueError(f"files: {pattern!r} matches no file; write a pattern such as {folders[0]}/*.log")
    if (
        slash
        and not folder.startswith(("__", "*"))
        and not any(fnmatchcase(candidate, folder) for candidate in folders)
    ):
        raise ValueError(f"files: {pattern!r} matches no partition{did_you_mean(folder, folders)}")


def _may_select(selector: Selector, clients: Sequence[str]) -> tuple[bool, bool]:
    """Return whether a selector can ever match a node, and whether it can match a client."""
    match selector:
        case SetDifference(inner, _) | Pick(_, inner):
            return _may_select(inner, clients)
        case RoleOf(function, _):
            return True, function == "rack"
        case Name(text) if selector != _REST:
            is_client = text in (*clients, "clients")
            return not is_client, is_client
    return True, True


def _check_link(action: FaultAction, clients: Sequence[str]) -> None:
    sources, destinations = ([_may_select(selector, clients) for selector in group] for group in action.groups.values())
    pairs = [(source, destination) for source in sources for destination in destinations]
    has_node_links = any(side[0] and other[0] for side, other in pairs)
    has_client_links = any((side[0] and other[1]) or (side[1] and other[0]) for side, other in pairs)
    verb, apis = action.verb, action.settings.get("apis", ())
    if not has_node_links and not has_client_links:
        raise ValueError("clients do not connect to each other: one end of a link must be a node")
    if not has_node_links and verb in ("duplicate", "reorder"):
        raise ValueError(f"a client connection is a TCP stream, which {verb} cannot affect: name two nodes")
    if not has_node_links and verb == "throttle" and apis:
        raise ValueError("the bandwidth of a client connection cannot be limited by API: leave out apis")
    if not has_client_links and "count" in action.settings:
        raise ValueError("count applies to client connections only, such as clients -> brokers")
    if not has_client_links and "idle" in action.settings:
        raise ValueError("idle applies to client connections only: name a link such as clients -> brokers")
    if has_client_links and apis and "nth" in action.settings:
        raise ValueError("nth counts all messages of a client connection: leave out apis, or name two nodes")
    for api in apis:
        if not has_client_links and RPC_OF_API.get(api, api) not in rpc_names():
            raise ValueError(f"only clients send {api}, and this link connects nodes: try clients -> brokers")
        if not has_node_links and api not in kafka_names():
            raise ValueError(f"only nodes send {api}, and this link is a client's")


def resolve_action(
    action: FaultAction,
    facts: ClusterFacts,
    everyone: Sequence[str],
    rng: Rng,
    bindings: Bindings | None = None,
    *,
    instances: Bindings | None = None,
    retired: Container[str] = (),
) -> ResolvedFault:
    """Name the current targets of a fault. Raises NothingSelected if a selector other than `rest` matches nothing."""
    kind = BY_VERB[action.verb]
    groups: dict[str, list[str]] = {name: [] for name in action.groups}
    placed: list[str] = []
    for is_rest in (False, True):  # rest depends on all other selectors, wherever it is written
        placed = [name for group in groups.values() for name in group]
        rest = [name for name in everyone if name not in placed]
        for side, selectors in action.groups.items():
            for selector in [selector for selector in selectors if (_REST in parts_of(selector)) == is_rest]:
                matched = resolve(
                    selector, facts, rng=rng, bindings=bindings, rest=rest, instances=instances, retired=retired
                )
                names = [name for name in matched if kind.takes_clients or name not in facts.clients]
                if kind.group == "network" and _has_unnamed_clients(selector) and ANY_CLIENT not in placed:
                    names.append(ANY_CLIENT)
                if not names and not is_rest:
                    raise NothingSelected(f"{describe(selector)} selects nothing at the moment")
                groups[side] += names
    sides = tuple(tuple(dict.fromkeys(group)) for group in groups.values())
    return ResolvedFault(
        action.verb,
        names=() if kind.takes == "sides" else sides[0],
        towards=sides[1] if kind.takes == "link" else (),
        sides=sides if kind.takes == "sides" else (),
        settings=action.settings,
        clients=tuple(facts.clients),
        rest=tuple(name for side in sides for name in side if name not in placed),
    )


def bindings_of(name: str, action: FaultAction, order: ResolvedFault) -> dict[str, tuple[str, ...]]:
    """Return what `as: name` binds: the targets or a link's sources, and `name.side` for each side of a partition."""
    sides = {f"{name}.{side}": named(members) for side, members in zip(action.sides, order.sides, strict=True)}
    return {name: order.targets if sides else named(order.names), **sides}


def _has_unnamed_clients(selector: Selector) -> bool:
    if isinstance(selector, SetDifference):
        return _has_unnamed_clients(selector.left) and not _has_unnamed_clients(selector.right)
    return selector in (_REST, Name("clients"))
