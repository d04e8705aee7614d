"""Ports for a test's servers. A port that is merely free could go to another test's cluster before its server starts.

Each stays reserved until the test process exits. A server can still listen on it if it sets SO_REUSEADDR, as most do.
"""

from __future__ import annotations

import atexit
from collections.abc import Mapping

from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses
from fencepost.lab.targets.node_layout import NodeAddress

_LOOPBACK = "127.0.0.1"
_HELD = HeldPorts()
atexit.register(_HELD.close)


def reserved_port(count: int = 1, host: str = _LOOPBACK) -> int:
    """Return the first of `count` consecutive ports."""
    first = _HELD.choose(host, count)
    for port in range(first, first + count):
        _HELD.hold_port(host, port)
    return first


def reserved_addresses(spec: ClusterSpec) -> Mapping[str, NodeAddress]:
    """Return the addresses of nodes that a test starts itself."""
    return assign_addresses(spec, _LOOPBACK, 0, held=_HELD)
