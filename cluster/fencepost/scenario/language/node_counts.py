"""Changes the number of nodes in a list. A scenario lists its nodes to give them racks, and a count has none."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import count
from typing import Any

from fencepost.scenario.language.document import Document, patch_between, patched

ROLES = ("brokers", "controllers")
_COUNT_MAX = 999
"""A larger count is left for validation to reject."""

Nodes = list[Document]


def with_patch(scenario: Document, patch: Document) -> Document:
    """Apply a variant's patch, or the keys beside `from`. A count keeps the racks, as it does in an option."""
    return with_racks_kept(scenario, patched(scenario, patch))


def cluster_patch(before: Document, after: Document) -> Document:
    """Return the changes with which `with_patch` turns one cluster into another."""
    patch: Document = patch_between(before, after)
    losing_racks = [role for role in _counted_roles(after) if racks_of(before.get(role))]
    return patch | {role: numbered(role, after[role]) for role in losing_racks}


def with_racks_kept(before: Document, after: Document) -> Document:
    """Return `after`, with a list wherever a count replaces nodes that have racks. A lost zone would hit no node."""
    earlier, cluster = before.get("cluster"), after.get("cluster")
    if not isinstance(earlier, dict) or not isinstance(cluster, dict):
        return after
    for role in _counted_roles(cluster):  # the brokers are first, because the controllers use their racks
        cluster = cluster | {role: in_racks(cluster | {role: earlier.get(role)}, role, cluster[role])}
    return after | {"cluster": cluster}


def _counted_roles(cluster: Document) -> list[str]:
    """Return the roles whose nodes are a count, and can have racks. A combined controller has its broker's."""
    roles = ("brokers",) if cluster.get("combined") is True else ROLES
    return [role for role in roles if _is_count(cluster.get(role))]


def _is_count(value: Any) -> bool:
    return type(value) is int and 0 < value <= _COUNT_MAX


def in_racks(cluster: Document, role: str, value: Any) -> Any:
    """Return a count as a list if a cluster's nodes of that role have racks, and any other value as it is."""
    if not _is_count(value) or not racks_of(cluster.get(role)):
        return value
    return resized(role, cluster[role], value, racks_of(cluster.get("brokers")))


def resized(role: str, listed: Nodes, total: int, broker_racks: Sequence[str]) -> Nodes:
    """A node leaves the fullest rack, and joins the emptiest. Nodes that have racks also use those of the brokers."""
    nodes = list(listed)
    racks = list(dict.fromkeys([*broker_racks, *racks_of(nodes)])) if racks_of(nodes) else []
    taken = [node["id"] for node in nodes]
    names = (name for number in count(1) if (name := _node_name(role, number)) not in taken)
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


def numbered(role: str, total: int) -> Nodes:
    """Return the nodes of a count, without racks."""
    return [{"id": _node_name(role, number)} for number in range(1, total + 1)]


def _node_name(role: str, number: int) -> str:
    return f"{role[0]}{number}"


def _rack(node: Document) -> str:
    return str(node.get("rack") or "")
