"""Selectors name a fault's targets by role: their grammar, validation and resolution.

selector := term { " - " term }
term     := NAME | ROLE | FUNCTION "(" argument ")" | one/minority/majority "(" selector ")" | $NAME [ "." SIDE ]
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from functools import partial
from typing import Protocol

from msgspec import Struct

from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.base.ports import Rng
from fencepost.lab.argument_text import closing_bracket, name_in

ROLES = ("nodes", "brokers", "controllers", "active-controller", "clients", "rest")
PICKS = ("one", "minority", "majority")
COORDINATOR_TOPICS = {"group": "__consumer_offsets", "txn": "__transaction_state"}
"""The internal topic for each kind of coordinator. The leader of a key's partition is its coordinator."""

Bindings = Mapping[str, tuple[str, ...]]
"""The variables bound by `as:`, keyed `victim` for `$victim` and `side.cut` for `$side.cut`."""


class SelectorError(ValueError):
    """A selector is malformed or names something that the cluster does not have."""


class NothingSelected(Exception):
    """A valid selector currently matches nothing, such as the leader of an offline partition."""


class ClusterFacts(Protocol):
    """The cluster state that selectors are resolved against. Names are node names (`b1`) and client IDs (`p1`)."""

    @property
    def brokers(self) -> Sequence[str]:
        """All brokers, in order of node id."""

    @property
    def controllers(self) -> Sequence[str]:
        """All controllers, voters and observers, in order of node id."""

    @property
    def clients(self) -> Sequence[str]:
        """Client ids of the scenario; empty outside of one."""

    @property
    def racks(self) -> Mapping[str, str]:
        """The rack of every node and client that has one."""

    def active_controller(self) -> str | None:
        """The controller that leads the metadata quorum, None when there is none."""

    def voters(self) -> Sequence[str]:
        """The controllers in the voter set; all of them in a static quorum."""

    def partition_count(self, topic: str) -> int:
        """How many partitions a topic has; 0 when it is unknown."""

    def leader(self, partition: TopicPartition) -> str | None:
        """The running leader according to the latest committed metadata, or None."""

    def replicas(self, partition: TopicPartition) -> Sequence[str]:
        """The assigned replicas, preferred leader first; empty when the partition is unknown."""

    def isr(self, partition: TopicPartition) -> Sequence[str]:
        """The in-sync replicas by the newest committed metadata."""

    def elr(self, partition: TopicPartition) -> Sequence[str]:
        """The eligible leader replicas (KIP-966) by the newest committed metadata."""


PARTITION_ROLES: Mapping[str, Callable[[ClusterFacts, TopicPartition], str | tuple[str, ...] | None]] = {
    "leader": lambda facts, tp: facts.leader(tp),
    "preferred": lambda facts, tp: next(iter(facts.replicas(tp)), None),
    "followers": lambda facts, tp: tuple(name for name in facts.replicas(tp) if name != facts.leader(tp)),
    "replicas": lambda facts, tp: tuple(facts.replicas(tp)),
    "isr": lambda facts, tp: tuple(facts.isr(tp)),
    "elr": lambda facts, tp: tuple(facts.elr(tp)),
}
"""The roles within a partition, for selectors and conditions. A role of one broker is its name, or None."""

FUNCTIONS = (*PARTITION_ROLES, "coordinator", "rack", *PICKS)


class Name(Struct, frozen=True):
    """A node, a client or a role that takes no argument."""

    text: str


class RoleOf(Struct, frozen=True):
    """A role within a partition or a rack, or for a group: `leader(orders-0)`, `rack(a)`, `coordinator(group:g1)`."""

    function: str
    argument: str


class Pick(Struct, frozen=True):
    """A seeded random subset: `one(brokers)`."""

    how: str
    among: Selector


class SetDifference(Struct, frozen=True):
    """Those of `left` that are not in `right`."""

    left: Selector
    right: Selector


class Variable(Struct, frozen=True):
    """A variable bound by an earlier step: `$victim`, `$side.main`. `name` has no dollar sign."""

    name: str


Selector = Name | RoleOf | Pick | SetDifference | Variable

_OPERATORS_MAX = 100
"""Selectors are evaluated recursively."""

_TERM = re.compile(r"(?P<dollar>\$)?(?P<name>[A-Za-z0-9_][A-Za-z0-9_.:-]*)\s*(?P<open>\()?")


def near_miss(word: str, choices: Iterable[str]) -> str | None:
    """Return the choice that a word probably misspells, if there is one."""
    return next(iter(get_close_matches(word, list(choices), n=1)), None)


def did_you_mean(word: str, choices: Iterable[str]) -> str:
    """Return `; did you mean leader?` for a near miss, or the list of choices when there are few, or nothing."""
    candidates = list(dict.fromkeys(choices))
    if (near := near_miss(word, candidates)) is not None:
        return f"; did you mean {near}?"
    return f"; available: {', '.join(candidates)}" if 0 < len(candidates) <= 24 else ""


def is_name(text: str) -> bool:
    """Whether a client ID can be written as a selector, and is not taken for a role."""
    match = _TERM.fullmatch(text)
    return match is not None and match["name"] == text and text not in ROLES


def parse_selector(text: str) -> Selector:
    """Parse a selector. Raises SelectorError."""
    selector, position = parse_selector_at(text, 0)
    if text[position:].strip():
        raise SelectorError(f"{text!r}: nothing may follow {text[:position].strip()!r}; a minus needs spaces around it")
    return selector


def parse_selector_at(text: str, position: int) -> tuple[Selector, int]:
    """Read a selector that starts at `position`; return it and where it ends. Raises SelectorError."""
    if text.count("(") + text.count(" - ") > _OPERATORS_MAX:
        raise SelectorError(f"{text[:40]!r}... has more than {_OPERATORS_MAX} brackets and minus signs")
    selector, position = _parse_term(text, position)
    while text.startswith(" - ", position):
        right, position = _parse_term(text, position + 3)
        selector = SetDifference(selector, right)
    return selector, position


def _parse_term(text: str, position: int) -> tuple[Selector, int]:
    while position < len(text) and text[position] == " ":
        position += 1
    match = _TERM.match(text, position)
    if match is None:
        raise SelectorError(f"{text!r}: expected a selector such as leader(orders-0) at {text[position:]!r}")
    name = match["name"]
    if match["dollar"]:
        return Variable(name), match.end("name")
    if not match["open"]:
        return Name(name), match.end("name")
    if name in PICKS:
        inner, position = parse_selector_at(text, match.end())
        return Pick(name, inner), _closing(text, position)
    if (end := closing_bracket(text, match.end())) is None:
        raise SelectorError(f"{text!r}: {name}( is not closed")
    if name == "follower":  # the plural would select all of them
        raise SelectorError(f"unknown selector follower(); did you mean one(followers({text[match.end() : end]}))?")
    if name not in FUNCTIONS:
        raise SelectorError(f"unknown selector {name}(){did_you_mean(name, FUNCTIONS)}")
    return RoleOf(name, text[match.end() : end].strip()), end + 1


def _closing(text: str, position: int) -> int:
    while position < len(text) and text[position] == " ":
        position += 1
    if not text.startswith(")", position):
        raise SelectorError(f"{text!r}: a bracket is not closed")
    return position + 1


def check_selector(selector: Selector, names: Sequence[str], topics: Mapping[str, int], racks: Sequence[str]) -> None:
    """Raise SelectorError when a part names no node, client, role, partition or rack of this cluster.

    `names` are nodes and clients, `topics` gives the number of partitions. Variables are the caller's to check.
    """
    for part in parts_of(selector):
        if isinstance(part, Name) and part.text not in names and part.text not in ROLES:
            raise _unknown_name(part.text, names)
        if isinstance(part, RoleOf) and part.function == "rack" and part.argument not in racks:
            raise SelectorError(f"unknown rack {part.argument!r}{did_you_mean(part.argument, racks)}")
        if isinstance(part, RoleOf) and part.function == "coordinator":
            check_coordinated(part.argument)
        elif isinstance(part, RoleOf) and part.function != "rack":
            check_partition(part.argument, topics)


def _unknown_name(text: str, names: Sequence[str]) -> SelectorError:
    """Other tools call b1 `1` or `broker-1`. By spelling alone, those would suggest c1, or all `brokers`."""
    if numbered := re.fullmatch(r"(|b|broker|kafka|node|c|controller)[-_]?(\d+)", text.lower()):
        node = ("c" if numbered[1] in ("c", "controller") else "b") + numbered[2]
        if node in names:
            return SelectorError(f"unknown selector {text!r}; did you mean {node}?")
    if get_close_matches(text.lower(), (*names, *ROLES), n=1) == ["controllers"] and not text.lower().endswith("s"):
        return SelectorError(f"unknown selector {text!r}; did you mean active-controller?")
    if text.lower() in ("broker", "node"):  # the plural would select all of them
        return SelectorError(f"unknown selector {text!r}; did you mean one({text.lower()}s)?")
    choices = (*names, *ROLES, *(f"{name}()" for name in FUNCTIONS))
    return SelectorError(f"unknown selector {text!r}{did_you_mean(text, choices)}")


def check_coordinated(text: str) -> tuple[str, str]:
    """Parse `group:g1` into ("group", "g1"). Raises SelectorError."""
    kind, colon, name = text.partition(":")
    if kind not in COORDINATOR_TOPICS or not colon or not name:
        raise SelectorError(f"coordinator({text}): write coordinator(group:NAME) or coordinator(txn:TRANSACTIONAL-ID)")
    return kind, name_in(name)


def rack_members(facts: ClusterFacts, rack: str) -> tuple[str, ...]:
    """Return the nodes and clients in a rack."""
    return tuple(name for name, broker_rack in facts.racks.items() if broker_rack == rack)


def coordinator(facts: ClusterFacts, text: str) -> str | None:
    """Return the broker that coordinates `group:g1` or `txn:x`; None while there is none. Raises SelectorError."""

    kind, name = check_coordinated(text)
    topic = COORDINATOR_TOPICS[kind]
    count = facts.partition_count(topic)
    return facts.leader(TopicPartition(topic, key_hash(name) % count)) if count else None


def check_partition(text: str, topics: Mapping[str, int]) -> TopicPartition:
    """Return the partition that a text names. Raises SelectorError when the cluster has no such partition."""
    partition = _parse_partition(text)
    if partition.topic not in topics:
        raise SelectorError(f"unknown topic {partition.topic!r}{did_you_mean(partition.topic, topics)}")
    if partition.partition >= topics[partition.topic]:
        last = f"{partition.topic}-{topics[partition.topic] - 1}"
        raise SelectorError(f"there is no {text}; the last partition of {partition.topic} is {last}")
    return partition


def parts_of(selector: Selector) -> Iterator[Name | RoleOf | Variable]:
    """Every leaf of a selector, left to right."""
    if isinstance(selector, SetDifference):
        yield from parts_of(selector.left)
        yield from parts_of(selector.right)
    elif isinstance(selector, Pick):
        yield from parts_of(selector.among)
    else:
        yield selector


def resolve(
    selector: Selector,
    facts: ClusterFacts,
    *,
    rng: Rng,
    bindings: Bindings | None = None,
    rest: Sequence[str] | None = None,
    instances: Bindings | None = None,
    retired: Container[str] = (),
) -> tuple[str, ...]:
    """Return the distinct names that a selector currently matches, which may be none.

    `rest` holds the names that are on no other side of a partition. A `$name` that is not bound yet matches nothing.
    `instances` has the names that stand for several clients. One that is `retired` matches only its own name.
    Raises SelectorError for a variable where there are no bindings, for `rest` outside a partition, and for an unknown
    name.
    """
    resolve_part = partial(
        resolve, facts=facts, rng=rng, bindings=bindings, rest=rest, instances=instances, retired=retired
    )

    def current(names: Iterable[str]) -> tuple[str, ...]:
        return tuple(name for name in names if name not in retired)

    match selector:
        case Name(text) if instances and text in instances:
            return instances[text]
        case Variable(name):
            if bindings is None:
                raise SelectorError(f"${name} is only valid in a scenario")
            return current(bindings.get(name, ()))
        case SetDifference(left, right):
            taken = resolve_part(right)
            return tuple(name for name in resolve_part(left) if name not in taken)
        case Pick(how, among):
            names = resolve_part(among)
            if how != "one" and _is_of_controllers(among):  # observers do not count towards a quorum's majority
                names = tuple(name for name in names if name in facts.voters())
            return _pick(how, names, rng)
        case RoleOf(function, argument):
            return current(_role_of(function, argument, facts))
        case Name(text):
            return (text,) if text in retired else current(_named(text, facts, rest))


def describe(selector: Selector) -> str:
    """Format a selector as text."""
    match selector:
        case Variable(name):
            return f"${name}"
        case SetDifference(left, right):
            return f"{describe(left)} - {describe(right)}"
        case Pick(how, among):
            return f"{how}({describe(among)})"
        case RoleOf(function, argument):
            return f"{function}({argument})"
        case Name(text):
            return text


def _is_of_controllers(selector: Selector) -> bool:
    """Whether a selector is `controllers`, possibly without some of them."""
    return _is_of_controllers(selector.left) if isinstance(selector, SetDifference) else selector == Name("controllers")


def _pick(how: str, names: tuple[str, ...], rng: Rng) -> tuple[str, ...]:
    if not names:
        return ()
    wanted = {"one": 1, "minority": (len(names) - 1) // 2, "majority": len(names) // 2 + 1}[how]
    left = list(names)
    drawn = [left.pop(rng.randrange(0, len(left))) for _ in range(wanted)]
    return tuple(name for name in names if name in drawn)


def _role_of(function: str, argument: str, facts: ClusterFacts) -> tuple[str, ...]:
    holders: str | tuple[str, ...] | None
    if function == "rack":
        holders = rack_members(facts, argument)
    elif function == "coordinator":
        holders = coordinator(facts, argument)
    else:
        holders = PARTITION_ROLES[function](facts, _parse_partition(argument))
    return (holders,) if isinstance(holders, str) else holders or ()


def _parse_partition(text: str) -> TopicPartition:
    try:
        return TopicPartition.parse(text)
    except ValueError as error:
        raise SelectorError(str(error)) from None


def _named(text: str, facts: ClusterFacts, rest: Sequence[str] | None) -> tuple[str, ...]:
    match text:
        case "nodes":
            return tuple(dict.fromkeys((*facts.controllers, *facts.brokers)))
        case "brokers":
            return tuple(facts.brokers)
        case "controllers":
            return tuple(facts.controllers)
        case "active-controller":
            active = facts.active_controller()
            return () if active is None else (active,)
        case "clients" if text not in facts.clients:
            return tuple(facts.clients)
        case "rest":
            if rest is None:
                raise SelectorError("rest is only valid in a partition or a link")
            return tuple(rest)
    names = (*facts.brokers, *facts.controllers, *facts.clients)
    if text not in names:
        raise _unknown_name(text, names)
    return (text,)
