"""Reads broker, producer and consumer properties. The keys decide which of them a file holds."""

from __future__ import annotations

import re
from collections.abc import Container, Mapping
from pathlib import PurePath

from fencepost.base.addresses import host_of, is_ipv6
from fencepost.base.config.configs import DEFINITIONS
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.importer.client_files import add_properties, read_client_file
from fencepost.importer.client_settings import LIBRDKAFKA_ONLY
from fencepost.importer.inventory import ImportedNode, Inventory
from fencepost.importer.notes import UNUSED_WITH_KRAFT
from fencepost.scenario.language.client_files.settings import SIDES
from fencepost.scenario.language.client_files.syntax import parse
from fencepost.scenario.language.keys.config_from import Side
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES, names_for
from fencepost.tools.errors import usage
from fencepost.tools.property_files import parse_properties

_BROKER_KEYS = {"broker.id", "node.id", "process.roles", "log.dirs", "log.dir", "advertised.listeners"}
_PRODUCER_KEYS = {"acks", "batch.size", "enable.idempotence", "linger.ms", "retries", "value.serializer"}
_CONSUMER_KEYS = {"group.id", "auto.offset.reset", "enable.auto.commit", "isolation.level", "value.deserializer"}
_JAVA_NAMES = {*ProducerConfig.names(), *ConsumerConfig.names()}
_PRODUCER_NAMES = {*ProducerConfig.names(), *LIBRDKAFKA_ONLY & names_for("producer"), "request.required.acks"}
_CONSUMER_NAMES = {*ConsumerConfig.names(), *LIBRDKAFKA_ONLY & names_for("consumer")}
_PRODUCER_ONLY = _PRODUCER_KEYS | _PRODUCER_NAMES - _CONSUMER_NAMES
_CONSUMER_ONLY = _CONSUMER_KEYS | _CONSUMER_NAMES - _PRODUCER_NAMES

_DESCRIBED_CONFIG = re.compile(r" sensitive=(?:true|false) synonyms=\{")
_VARIABLE = re.compile(r"[$#%]|\{\{|<\w")
_CONTROLLER_ADDRESSES = ("controller.quorum.voters", "controller.quorum.bootstrap.servers")
_PLACEHOLDER = "the value is a placeholder, invalid or not supported"


def read_properties(inventory: Inventory, text: str, source: str) -> bool:
    """Add a broker or a client. Return False if the text configures neither. Raises LabError."""
    if _DESCRIBED_CONFIG.search(text):
        raise usage(
            f"{source} is the output of kafka-configs, which cannot be imported.",
            "Copy its values into a server.properties, or import the running cluster with --bootstrap-server.",
        )
    config = parse_properties(text, source)
    broker_configs = DEFINITIONS.keys() & config.keys()
    librdkafka_names = [name for name in config if name in LIBRDKAFKA_ONLY]
    has_broker_only_config = bool(broker_configs.difference(_JAVA_NAMES, PROPERTIES if librdkafka_names else ()))
    if has_broker_only_config:  # brokers often have stray client configs
        decisive = config.keys() & (_PRODUCER_KEYS | _CONSUMER_KEYS)
    else:
        decisive = config.keys() - broker_configs
    is_producer, is_consumer = bool(_PRODUCER_ONLY & decisive), bool(_CONSUMER_ONLY & decisive)
    is_client = is_producer or is_consumer or "bootstrap.servers" in config
    is_client |= bool(librdkafka_names) and not has_broker_only_config
    if not is_producer and not is_consumer:
        is_producer, is_consumer = (role in PurePath(source).name.lower() for role in ("producer", "consumer"))
    if _BROKER_KEYS & config.keys():
        add_node(inventory, config, source)
        return True
    if is_client or is_producer or is_consumer:
        sides: list[Side] = [side for side, has_side in zip(SIDES, (is_producer, is_consumer), strict=True) if has_side]
        add_properties(inventory, parse(text, source), sides)
    elif broker_configs or "zookeeper.connect" in config:
        add_node(inventory, config, source)
    else:
        return read_client_file(inventory, text, source)
    return True


def is_placeholder(value: str) -> bool:
    """Whether a value has a variable that a template or a script would replace."""
    return _VARIABLE.search(value) is not None


def _without(config: Mapping[str, str], names: Container[str]) -> dict[str, str]:
    return {name: value for name, value in config.items() if name not in names}


def add_node(inventory: Inventory, properties: Mapping[str, str], source: str) -> ImportedNode:
    """Add the node that server properties describe, and the quorum that they name. Raises LabError."""
    config = _without_unused_quorum(inventory, properties)
    _require_same_quorum(inventory, config, source)
    roles = config.pop("process.roles", "") or "broker"
    number = config.pop("node.id", config.pop("broker.id", ""))
    if number.isdecimal():
        node = inventory.node(int(number))
        if node.is_described:
            raise usage(f"{source} configures node {number} a second time.", "Give one file per node of one cluster.")
    else:
        node = ImportedNode()
        inventory.add_node(node, None)
    if "broker" not in roles and "controller" not in roles:
        roles = "broker"
        inventory.notes.cannot_apply(_PLACEHOLDER, "process.roles", unknown="controllers")
    node.is_broker |= "broker" in roles
    node.is_controller |= "controller" in roles
    rack = config.pop("broker.rack", node.rack)
    if is_placeholder(rack):
        inventory.notes.cannot_apply(_PLACEHOLDER, "broker.rack (see --rack)", unknown="racks")
    else:
        node.rack = rack
    for name in (*_CONTROLLER_ADDRESSES, "zookeeper.connect"):
        if _VARIABLE.match(config.get(name, "")):
            is_ensemble = name == "zookeeper.connect"
            inventory.notes.cannot_apply(_PLACEHOLDER, name, unknown="zookeepers" if is_ensemble else "controllers")
    for voter in re.findall(r"(\d+)@", config.pop("controller.quorum.voters", "")):
        inventory.node(int(voter)).is_controller = True
    if quorum := config.pop("controller.quorum.bootstrap.servers", ""):
        inventory.voters = max(inventory.voters, len(quorum.split(",")))
        inventory.has_dynamic_quorum |= not properties.get("controller.quorum.voters")
    if ensemble := config.pop("zookeeper.connect", ""):
        inventory.use_zookeeper(ensemble)
    node.config, node.is_described = config, True
    return node


def _without_unused_quorum(inventory: Inventory, properties: Mapping[str, str]) -> dict[str, str]:
    """Drop what a migration or its rollback has left behind. A node uses either ZooKeeper or KRaft controllers."""
    roles = properties.get("process.roles", "")
    if not properties.get("zookeeper.connect") or is_placeholder(roles):
        return dict(properties)
    is_migrating = properties.get("zookeeper.metadata.migration.enable", "").lower() == "true"
    if roles or is_migrating:
        reason, unused = UNUSED_WITH_KRAFT, ["zookeeper.connect"]
    else:
        reason = "without process.roles, a broker uses ZooKeeper"
        unused = [name for name in _CONTROLLER_ADDRESSES if name in properties]
    for name in unused:
        inventory.notes.omit(reason, name)
    return _without(properties, unused)


def _require_same_quorum(inventory: Inventory, config: Mapping[str, str], source: str) -> None:
    voters = config.get("controller.quorum.voters", "")
    if voter_ids := sorted(re.findall(r"(\d+)@", voters)):
        inventory.require_same_cluster("quorum voters", {",".join(voter_ids)}, source)
    ensemble, _, chroot = config.get("zookeeper.connect", "").partition("/")
    if ensemble:
        inventory.require_same_cluster("ZooKeeper paths", {chroot}, source)
    controllers = f"{voters},{config.get('controller.quorum.bootstrap.servers', '')}"
    inventory.require_same_cluster("controller addresses", _hosts(controllers), source)
    inventory.require_same_cluster("ZooKeeper addresses", _hosts(ensemble), source)


def _hosts(addresses: str) -> set[str]:
    """Return the short host names, ignoring IP addresses and `localhost`, which may differ between nodes."""
    hosts = (host_of(address.strip().rpartition("@")[2]).lower() for address in addresses.split(","))
    return {
        host.partition(".")[0] for host in hosts if host[:1].isalpha() and not is_ipv6(host) and host != "localhost"
    }
