"""What a new node process needs to start, and its JSON form, which the launcher sends through the zygote."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

import msgspec

from fencepost.base.ids import NodeId
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.runtime.links import LinkRule
from fencepost.server.node.config import NodeConfig

HALTED = 75  # EX_TEMPFAIL: the exit code of a node that exits where Kafka's would
LOG_UNREADABLE = 74  # EX_IOERR: replaces HALTED if the cause is a partition's log that cannot be opened
HALTS = (HALTED, LOG_UNREADABLE)

LOG_FILE = "node.log"
ORDER = "FENCEPOST_ORDER"
"""The environment variable with a standalone node's launch spec as JSON. Unlike an argument, `ps` does not show it."""


@dataclass(frozen=True, slots=True)
class LaunchSpec:
    """The settings of one node process. `rules` apply before its first message; `names` covers all nodes.

    With `trace` it writes every event to a file. With `is_watched` it keeps its first events for a watcher that is
    about to connect. `identity` is the key file with which nodes authenticate each other; without one their links are
    not encrypted, and `login` may protect them.
    """

    config: NodeConfig
    directory: str
    names: Mapping[NodeId, str] = field(default_factory=dict)
    rules: tuple[LinkRule, ...] = ()
    trace: bool = False
    is_watched: bool = False
    bind_host: str | None = None
    identity: str = ""
    keeps_listener_hosts: bool = False
    """Whether `bind_host` applies only to the RPC port."""
    login: RpcLogin = NO_LOGIN

    def to_json(self) -> dict[str, Any]:
        """Serialize the spec."""
        names = {str(node_id): name for node_id, name in self.names.items()}
        rules = [asdict(rule) for rule in self.rules]
        return {**asdict(self), "config": self.config.to_json(), "names": names, "rules": rules}

    @classmethod
    def from_json(cls, row: dict[str, Any]) -> LaunchSpec:
        """Parse the output of `to_json`."""
        names = {NodeId(int(node_id)): name for node_id, name in row["names"].items()}
        rules = tuple(
            LinkRule(**{**rule, "apis": tuple(rule["apis"]), "exempt": tuple(rule["exempt"])}) for rule in row["rules"]
        )
        config, login = NodeConfig.from_json(row["config"]), msgspec.convert(row.get("login", {}), RpcLogin)
        return cls(**{**row, "config": config, "names": names, "rules": rules, "login": login})
