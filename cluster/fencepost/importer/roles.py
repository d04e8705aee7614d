"""Chooses one value of each config for the whole cluster, from the nodes on which Kafka reads it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.base.config.configs import DEFINITIONS
from fencepost.importer.configs import server_configs
from fencepost.importer.inventory import ImportedNode, Inventory

_MIN_ISR = "min.insync.replicas"
_UNCLEAN = "unclean.leader.election.enable"
_TOPIC_DEFAULTS = ("default.replication.factor", "num.partitions")
"""A controller uses its own values for CreateTopics, and a broker uses its own for automatic creation."""

_CONTROLLER_PREFIXES = (
    *_TOPIC_DEFAULTS,
    "auto.leader.rebalance.enable",
    "broker.session.timeout.ms",
    "controller.quorum.",
    "delete.topic.enable",
    "leader.imbalance.",
    "metadata.max.idle.interval.ms",
    "unclean.leader.election.",
)
_NODE_PREFIXES = ("metadata.log.", "metadata.max.retention.")
"""Every node has a metadata log."""


def cluster_configs(inventory: Inventory) -> dict[str, str]:
    """Return one set of configs for all nodes, and note each value that is not used. Raises LabError."""
    notes = inventory.notes
    described = [(node, _usable(inventory, node)) for node in inventory.nodes.values() if node.is_described]
    brokers = [config for node, config in described if node.is_broker]
    controllers = [config for node, config in described if node.is_controller]
    if not brokers:
        notes.assume("Assumed Kafka's default broker configs, because the input has none", unknown="broker-configs")
    needs_controller_configs = not inventory.zookeepers and not inventory.is_running
    if brokers and not controllers and needs_controller_configs:
        notes.assume(
            "Assumed that the controllers set no topic default of their own, such as min.insync.replicas",
            unknown="controller-configs",
        )
    merged = {}
    for name in sorted({name for _, config in described for name in config}):
        readers = controllers if _is_read_by_controller(inventory, name) else brokers
        if not readers and readers is controllers:
            notes.assume(
                "Assumed that the controllers, which read these, have the same values as the brokers",
                name,
                unknown="controller-configs",
            )
            readers = brokers
        elif not readers or (name.startswith(_NODE_PREFIXES) and not any(name in config for config in readers)):
            readers = controllers if name.startswith(_NODE_PREFIXES) else [{}]
        value = _choose(inventory, name, readers)
        if any(name in config for config in readers) and value:  # the chosen node may leave it unset
            merged[name] = value
        others = [config for _, config in described if all(config is not reader for reader in readers)]
        if any(config.get(name, value) != value for config in others):
            notes.omit(_why_unused(name, is_read_by_controller=readers is controllers), name)
    return merged


def _usable(inventory: Inventory, node: ImportedNode) -> dict[str, str]:
    config = dict(node.config)
    if inventory.zookeepers:
        config["broker.session.timeout.ms"] = config.pop("zookeeper.session.timeout.ms", "18000")
    return server_configs(config, DEFINITIONS, inventory)


def _is_read_by_controller(inventory: Inventory, name: str) -> bool:
    if inventory.zookeepers:  # one of the brokers is the controller
        return False
    if name == _MIN_ISR:
        # With eligible leader replicas (KIP-966), the first active controller stores its own value as the default of
        # the cluster, which overrides the brokers' files. A running cluster's brokers report that default.
        return inventory.has_elr and not inventory.is_running
    return name.startswith(_CONTROLLER_PREFIXES)


def _choose(inventory: Inventory, name: str, readers: Sequence[Mapping[str, str]]) -> str | None:
    default = DEFINITIONS.in_release(inventory.version)[name].default
    values = list(dict.fromkeys(config.get(name, default) for config in readers))
    if len(values) == 1:
        return values[0]
    if name == _UNCLEAN or name.endswith((_MIN_ISR, ".min.isr", ".replication.factor")):
        inventory.notes.assume("Used the least durable value, because it differs between nodes", name)
        return "true" if name == _UNCLEAN else min(map(str, values), key=int)
    inventory.notes.assume("Used the first node's value, although it differs between nodes", name)
    return values[0]


def _why_unused(name: str, *, is_read_by_controller: bool) -> str:
    if not is_read_by_controller:
        return "set on a controller, but only brokers read it"
    if name in _TOPIC_DEFAULTS:
        return "a broker's value applies only to topics that are created automatically; the controllers' is used"
    return "set on a broker, but Kafka uses the controllers' value"
