"""Finds the Kafka nodes among the services of a Compose project."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from fencepost.importer.compose_project import ComposeFile, Service, resolve_services
from fencepost.importer.images import (
    CLUSTER_ID_VARIABLES,
    NODE_KEYS,
    TOPIC_SEPARATOR_VARIABLE,
    TOPICS_VARIABLE,
    UNKNOWN,
    Image,
    image_of,
    is_zookeeper_image,
    listed_topics,
)
from fencepost.importer.inventory import Inventory
from fencepost.importer.notes import known_keys
from fencepost.importer.properties import add_node
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import usage
from fencepost.tools.property_files import parse_properties

_KAFKA_IMAGE = re.compile(r"(?:^|/)(?:kafka|kafka-native|cp-kafka|cp-server)(?:[:@]|$)")
_SETUP = re.compile(r"topic|kafka-(?:configs|reassign|server-start)|kafka.(?:init|setup)|(?:init|setup).kafka")
_PROPERTIES_FILES = ("server.properties", "kafka.properties")
_KNOWN_KEYS = known_keys(
    "image build command entrypoint environment env_file volumes tmpfs configs deploy scale profiles stop_signal "
    "stop_grace_period container_name hostname domainname ports expose networks network_mode links external_links "
    "extra_hosts dns depends_on healthcheck restart labels annotations logging user group_add working_dir platform "
    "pull_policy init tty stdin_open attach privileged read_only cap_add cap_drop security_opt sysctls ulimits secrets "
    "cpus cpuset cpu_shares mem_limit mem_reservation memswap_limit shm_size"
)
"""The keys of a service that are applied, or cannot affect placement or durability."""


def read_compose(inventory: Inventory, files: Sequence[ComposeFile]) -> bool:
    """Add the Kafka services of the Compose files. Return False if they have none. Raises LabError."""
    has_nodes = False
    services = list(resolve_services(files, inventory.notes))
    for service in services:
        is_node = _is_node(service)
        if is_node and service.is_active:
            _add_service(inventory, service)
            has_nodes = True
        elif is_node:
            inventory.notes.cannot_apply(
                "nodes whose profile is not in COMPOSE_PROFILES of the .env file", service.name, unknown="brokers"
            )
        elif _has_kafka_image(service) or _SETUP.search(f"{service.name} {service.command}"):
            inventory.notes.cannot_apply(
                "services whose command may create topics or start a broker", service.name, unknown="other-topics"
            )
        else:
            inventory.notes.assume("Assumed that these services run no broker and change no topic", service.name)
    zookeepers = [service for service in services if service.is_active and is_zookeeper_image(service.image)]
    is_addressed = any(service.name in inventory.zookeeper_hosts for service in zookeepers)
    if is_addressed and not any(service.is_global for service in zookeepers):
        inventory.count_zookeepers(sum(service.replicas for service in zookeepers))
    return has_nodes


def _is_node(service: Service) -> bool:
    # Setup jobs use the broker's image with a command of their own, and often with placeholder settings.
    config, _ = UNKNOWN.properties(service.environment)
    has_settings = any(config.get(key, "ignored") != "ignored" for key in NODE_KEYS)
    return has_settings or (_has_kafka_image(service) and not service.command)


def _has_kafka_image(service: Service) -> bool:
    return image_of(service.image) is not UNKNOWN or _KAFKA_IMAGE.search(service.image) is not None


def _add_service(inventory: Inventory, service: Service) -> None:
    image, notes = image_of(service.image), inventory.notes
    environment = dict(service.environment)
    if image is UNKNOWN:
        notes.assume(
            "Assumed that the image of these services applies all KAFKA_ and KAFKA_CFG_ variables",
            service.name,
            unknown="broker-configs",
        )
    notes.check_keys("Compose services", dict.fromkeys(service.keys), _KNOWN_KEYS)
    if service.is_global:
        notes.assume("Assumed one Swarm host for these global services", service.name, unknown="brokers")
    if service.command:
        notes.cannot_apply("settings made by a service's command", service.name, unknown="broker-configs")
    for variable in environment:
        if variable.endswith("_COMMAND"):
            notes.cannot_apply("variables that run a command", variable, unknown="broker-configs")
    if topics := environment.pop(TOPICS_VARIABLE, ""):
        if image.creates_topics:
            for topic in listed_topics(topics, environment.pop(TOPIC_SEPARATOR_VARIABLE, "")):
                inventory.declare_topic(topic.name, topic.partitions or 0, topic.replicas or 0).config |= topic.configs
        else:
            notes.omit("variables that the image ignores", TOPICS_VARIABLE)
    cluster_ids = [environment.pop(name) for name in CLUSTER_ID_VARIABLES if name in environment]
    if cluster_ids:
        inventory.require_same_cluster("cluster IDs", {cluster_ids[0]}, service.source)
    if version := image.kafka_version(service.image):
        inventory.set_release(version)
    config = _server_properties(inventory, service, image, environment)
    _note_unread_mounts(inventory, service, image, config)
    for _ in range(service.replicas):
        node = add_node(inventory, config, service.source)
        node.is_ephemeral = _is_ephemeral(inventory, service, image, config)
        node.grace_ms = service.grace_ms


def _server_properties(
    inventory: Inventory, service: Service, image: Image, environment: Mapping[str, str]
) -> dict[str, str]:
    config, ignored = image.properties(environment)
    for variable in ignored:
        inventory.notes.omit("variables that the image ignores", variable)
    mounted = _mounted_properties(inventory, service, image)
    if mounted is not None and image.file_disables_variables:
        for name in config:
            inventory.notes.omit("variables that the image ignores, because server.properties is mounted", name)
        return mounted
    return {**image.defaults, **(mounted or {}), **config} or dict(image.fallback)


def _note_unread_mounts(inventory: Inventory, service: Service, image: Image, config: Mapping[str, str]) -> None:
    """Account for the mounts that hold neither the node's logs nor the properties that were read."""
    paths = [*_log_directories(image, config).split(","), config.get("metadata.log.dir", ""), image.properties_file]
    used = {mounted[0] for path in paths if path and (mounted := service.mount_of(path.strip()))}
    for target, mount in service.mounts.items():
        if target in used or mount.is_tmpfs:
            continue
        source = mount.source
        if any(target.name == name or (source and (source / name).is_file()) for name in _PROPERTIES_FILES):
            inventory.notes.cannot_apply(
                "mounted properties; give the file instead if the node reads it", service.name, unknown="broker-configs"
            )
        else:
            inventory.notes.assume("Assumed that these mounts do not configure a node", str(target))


def _log_directories(image: Image, config: Mapping[str, str]) -> str:
    return config.get("log.dirs") or config.get("log.dir") or image.log_dir


def _mounted_properties(inventory: Inventory, service: Service, image: Image) -> dict[str, str] | None:
    mounted = service.mount_of(image.properties_file) if image.properties_file else None
    if mounted is None:
        return None
    target, mount = mounted
    text, inside = mount.content, PurePosixPath(image.properties_file)
    if mount.source is not None and (path := mount.source / inside.relative_to(target)).is_file():
        text = read_text(path)
    if target == inside.parent and mount.source is None and text is None:
        if not mount.is_tmpfs:
            assumption = f"Assumed that the volume at {target} has no {inside.name}"
            inventory.notes.assume(assumption, service.name, unknown="broker-configs")
        return None
    is_config_mount = target in (inside, inside.parent)
    if text is None and is_config_mount and not (mount.source and mount.source.is_dir()):
        raise usage(
            f"{service.source} mounts its configuration at {target}, but the mount's source cannot be read.",
            "Run the import beside the mounted files, or give the node's server.properties instead.",
        )
    return None if text is None else parse_properties(text, f"The {inside.name} of {service.name}")


def _is_ephemeral(inventory: Inventory, service: Service, image: Image, config: Mapping[str, str]) -> bool:
    directories = _log_directories(image, config)
    metadata = config.get("metadata.log.dir")
    if metadata and "controller" in (roles := config.get("process.roles", "")):  # a broker can fetch its metadata again
        directories = f"{directories},{metadata}" if "broker" in roles else metadata
    mounts = [service.mount_of(directory.strip()) for directory in directories.split(",")]
    if None in mounts:
        inventory.notes.assume(
            "Assumed that containers are restarted and not recreated, which would erase their storage, "
            "because the log directory is not on a volume",
            service.name,
        )
    return any(mount is not None and mount[1].is_tmpfs for mount in mounts)
