"""Changes the number of nodes in a list. A scenario lists its nodes to give them racks, and a count has none."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import count
from typing import Any

from fencepost.scenario.language.document import Document

ROLES = ("brokers", "controllers")
_COUNT_MAX = 999
"""A larger count is left for validation to reject."""

Nodes = list[Document]


def with_racks_kept(before: Document, after: Document) -> Document:
    """Return `after`, with a list wherever a count replaces nodes that have racks. A lost zone would hit no node."""
    earlier, cluster = before.get("cluster"), after.get("cluster")
    if not isinstance(earlier, dict) or not isinstance(cluster, dict):
        return after
    nodes = {role: in_racks(earlier, role, cluster[role]) for role in ROLES if role in cluster}
    return after | {"cluster": cluster | nodes}


def in_racks(cluster: Document, role: str, value: Any) -> Any:
    """Return a count as a list if a cluster's nodes of that role have racks, and any other value as it is."""
    is_count = type(value) is int and 0 < value <= _COUNT_MAX
    if not is_count or not racks_of(cluster.get(role)):
        return value
    return resized(role, cluster[role], value, racks_of(cluster.get("brokers")))


def resized(role: str, listed: Nodes, total: int, broker_racks: Sequence[str]) -> Nodes:
    """A node leaves the fullest rack, and joins the emptiest. Nodes that have racks also use those of the brokers."""
    nodes = list(listed)
    racks = list(dict.fromkeys([*broker_racks, *racks_of(nodes)])) if racks_of(nodes) else []
    taken = [node["id"] for node in nodes]
    names = (name for number in count(1) if (name := node_name(role, number)) not in taken)
    while len(nodes) != total:
        sizes = Counter(map(_rack, nodes))
        if len(nodes) > total:
            nodes.remove(max(reversed(nodes), key=lambda node: sizes[_rack(node)]))
        else:
            nodes.append({"id": next(names)} | ({"rack": min(racks, key=sizes.__getitem__)} if racks else {}))
    return nodes


def is_listed(value: Any) -> bool:
    """Whether a value is a list of nodes."""
    return isinstance(value, list) and bool(value) and all(isinstance(node, dict) and "id" in node for node in value)


def racks_of(value: Any) -> list[str]:
    """Return the racks of a list of nodes. Any other value has none."""
    return list(dict.fromkeys(filter(None, map(_rack, value)))) if is_listed(value) else []


def node_name(role: str, number: int) -> str:
    """Return the name that a count gives a node."""
    return f"{role[0]}{number}"


def _rack(node: Document) -> str:
    return str(node.get("rack") or "")
