"""Reads several log directories (JBOD), and chooses one layout for all brokers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.log_dirs import LogDirs, unmet_requirement
from fencepost.importer.inventory import Inventory
from fencepost.importer.yaml_values import config_text

_DIRECTORIES, _METADATA = "log.dirs", "metadata.log.dir"
_STRIMZI_VOLUME = "/var/lib/kafka/data-{}"
_OUTSIDE = "/metadata-in-zookeeper"


def jbod_config(volumes: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the configs for Strimzi's volumes. The metadata is on the one marked `kraftMetadata`, or the lowest ID."""
    if len(volumes) < 2:
        return {}
    ids = [config_text(volume.get("id")) for volume in volumes]
    if not all(
        volume_id.isascii() and volume_id.isdecimal() for volume_id in ids
    ):  # Strimzi needs IDs, so this is a template
        ids = [str(index) for index in range(len(volumes))]
    paths = [_STRIMZI_VOLUME.format(volume_id) for volume_id in sorted(ids, key=lambda digits: (len(digits), digits))]
    shared = [
        volume_id for volume_id, volume in zip(ids, volumes, strict=True) if volume.get("kraftMetadata") == "shared"
    ]
    return {_DIRECTORIES: ",".join(paths), _METADATA: _STRIMZI_VOLUME.format(shared[0]) if shared else paths[0]}


def extract_log_directories(inventory: Inventory) -> dict[str, str]:
    """Return the configs of the broker with the fewest directories if it has several, and remove the nodes' own."""
    layouts = [_layout(node.config) for node in inventory.brokers.values() if node.is_described or node.config]
    if not any(layout.has_several for layout in layouts):
        return {}
    if len({len(layout.paths) for layout in layouts}) > 1:
        inventory.notes.assume("Used the smallest number of log directories, because it differs between brokers")
    chosen = min(layouts, key=lambda layout: len(layout.paths))
    if not chosen.has_several:
        return {}
    for node in inventory.nodes.values():
        node.config = {name: value for name, value in node.config.items() if name not in (_DIRECTORIES, _METADATA)}
    inventory.notes.assume("Assumed that replicas are spread over the log directories as Kafka places new ones")
    metadata_path = _OUTSIDE if inventory.zookeepers else chosen.metadata_path  # such a broker survives any one disk
    config = {_DIRECTORIES: ",".join(chosen.paths)}
    return config if metadata_path == chosen.paths[0] else {**config, _METADATA: metadata_path}


def _layout(config: Mapping[str, str]) -> LogDirs:
    """Read a broker's directories. A list that Fencepost cannot use counts as one directory."""
    paths = (config.get(_DIRECTORIES) or config.get("log.dir", "")).strip(", ")
    if unmet_requirement(paths):
        return LogDirs()
    return LogDirs.of({_DIRECTORIES: paths, _METADATA: config.get(_METADATA, "")})
