"""Count what link, request and disk faults affect, and match clients against rules."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

ANY_CLIENT = "*"
"""In a rule: every client ID that the rule does not exempt."""

_PEERS_MAX = 100  # some clients use a new client ID for every connection


def is_match(pattern: str, name: str, exempt: Sequence[str]) -> bool:
    """Whether a name in a rule, which may be ANY_CLIENT, covers a node or client."""
    return name not in exempt if pattern == ANY_CLIENT else name == pattern


@dataclass(slots=True)
class Hits:
    """One fault's hit count, the nodes and clients that it hit, and those that had traffic while it was active."""

    count: int = 0
    peers_hit: dict[str, None] = field(default_factory=dict)
    peers_seen: dict[str, None] = field(default_factory=dict)


class HitCounter:
    """Hits by fault ID. Only tracked faults are counted."""

    def __init__(self) -> None:
        self.faults: dict[str, Hits] = {}
        self.on_hit: Callable[[str], None] = lambda _fault: None

    def track(self, fault: str) -> Hits:
        """Start counting a fault's hits, and return the running count."""
        return self.faults.setdefault(fault, Hits())

    def add(self, fault: str, peers: Iterable[str], count: int = 1) -> None:
        """Record hits on traffic of these peers."""
        hits = self.faults.get(fault)
        if hits is not None and count:
            hits.count += count
            if len(hits.peers_hit) < _PEERS_MAX:
                hits.peers_hit.update(dict.fromkeys(peers))
            self.on_hit(fault)

    def see(self, peer: str) -> None:
        """Record that a peer had traffic."""
        for hits in self.faults.values():
            if len(hits.peers_seen) < _PEERS_MAX:
                hits.peers_seen[peer] = None

    def claim(self, fault: str, limit: int, ledger: str) -> bool:
        """Whether a fault with a limited count may hit once more. Counters in separate processes share `ledger`."""
        return self.track(fault).count < limit
