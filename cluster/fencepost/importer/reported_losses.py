"""Chooses the cases of the standard failures that the findings report, and the kinds that an import lists."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from fencepost.base.config.configs import Configs
from fencepost.base.log_dirs import LogDirs
from fencepost.importer.inventory import ImportedNode, Inventory, broker_names
from fencepost.scenario.language.keys.failures import KINDS
from fencepost.scenario.language.keys.imported import FailureKind
from fencepost.scenario.run.survival.classes import Hits

_STANDARD_KINDS: Mapping[FailureKind, str] = {
    "broker": "broker-crash",
    "controller": "controller-crash",
    "rack": "zone-crash",
    "restart": "broker-restart",
    "power": "power-loss",
    "disk": "disk-loss",
}


class Loss(NamedTuple):
    """A case that the findings report. `target` ends its name."""

    kind: FailureKind
    target: str
    hits: Hits

    @property
    def name(self) -> str:
        """The name that the standard failures give it."""
        return f"{_STANDARD_KINDS[self.kind]}-{self.target}".removesuffix("-")


def outage_s(configs: Configs) -> int:
    """Return the time within which a cluster must recover: a controller fails over, and then fences a broker."""
    return 2 * configs.integer("broker.session.timeout.ms") // 1000 + 2


def failures_key(losses: Collection[Loss], down_s: int, *, has_limits: bool) -> object:
    """Return the value of `failures`. Without limits, a node returns early, because no wait needs to be measured."""
    kinds = list(dict.fromkeys(_STANDARD_KINDS[loss.kind] for loss in losses))
    if has_limits:
        return ["all", *(kind for kind in kinds if not KINDS[kind].is_in_all)]
    numbers: dict[str, Any] = {kind: {"down": f"{down_s}s"} for kind in kinds if KINDS[kind].verb == "kill"}
    return {"kinds": kinds, **numbers}


def ephemeral_nodes(inventory: Inventory) -> list[str]:
    """Return the nodes whose storage does not outlive them."""
    return [name for name, node in _named_nodes(inventory).items() if node.is_ephemeral]


def node_losses(inventory: Inventory) -> list[Loss]:
    """Return the loss of each broker and rack, and of each controller that matters, a restart and a power loss."""
    nodes, brokers = _named_nodes(inventory), broker_names(list(inventory.brokers))

    def hits(names: Collection[str], verb: str = "kill") -> Hits:
        return {name: "wipe" if nodes[name].is_ephemeral else verb for name in names}

    has_spare_voter = sum(node.is_controller for node in nodes.values()) >= 3
    losses = [
        Loss("broker" if name in brokers else "controller", name, hits([name]))
        for name, node in nodes.items()
        if node.is_broker or node.is_ephemeral or not has_spare_voter
    ]
    if any(node.rack for node in inventory.brokers.values()):
        for rack in sorted({node.rack for node in nodes.values() if node.rack}):
            members = [name for name, node in nodes.items() if node.rack == rack]
            losses.append(Loss("rack", rack, hits(members)))
    restart = Loss("restart", "", hits(brokers, "rolling-restart"))
    return [*losses, restart, Loss("power", "", dict.fromkeys(nodes, "power-off"))]


def disk_loss(inventory: Inventory, directories: LogDirs) -> Loss:
    """Return the loss of a disk of the fullest broker: one that gets a replica, and if possible not the metadata."""
    load = Counter(
        name for topic in inventory.user_topics.values() for replicas in topic.placement for name in replicas
    )
    ((broker, replicas),) = load.most_common(1)
    used = enumerate(directories.paths[:replicas], 1)
    number = next((number for number, path in used if path != directories.metadata_path), 1)
    return Loss("disk", f"{broker}-{number}", {broker: "disk-error"})


def _named_nodes(inventory: Inventory) -> dict[str, ImportedNode]:
    """Return the nodes by their names in the scenario."""
    voters = [node for _, node in sorted(inventory.nodes.items()) if node.is_controller]
    dedicated = [] if all(node.is_broker for node in voters) else voters
    brokers = {f"b{number}": node for number, node in inventory.brokers.items()}
    return brokers | {f"c{index}": node for index, node in enumerate(dedicated, 1)}
