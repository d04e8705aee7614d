"""Reads the workloads that run Kafka, such as those of a Helm chart, and explains how to render a file of values."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path, PurePosixPath
from typing import Any

from fencepost.importer.grace_periods import pod_grace_ms
from fencepost.importer.images import image_of
from fencepost.importer.inventory import Inventory
from fencepost.importer.kubernetes.resource import Resource
from fencepost.importer.properties import add_node
from fencepost.importer.yaml_values import config_text, count, mapping, sequence
from fencepost.lab.errors import LabError
from fencepost.tools.errors import usage
from fencepost.tools.property_files import parse_properties

_Values = Mapping[str, Any]

_BITNAMI_CHART = "oci://registry-1.docker.io/bitnamicharts/kafka"
_LISTENERS = {"listeners", "advertised.listeners", "advertised.host.name"}
_DECIDES_ROLE = {"process.roles", "zookeeper.connect"}


def values_error(path: Path, source: str, values: _Values, formats: str) -> LabError:
    """Return the error for YAML of no known format. Helm values cannot be read without their chart's defaults."""
    chart = "CHART"
    if (path.parent / "Chart.yaml").is_file():
        chart = str(path.parent.absolute())
    elif any("replicaCount" in mapping(values, pool) for pool in ("controller", "broker")):
        chart = _BITNAMI_CHART
    command = shlex.join(["helm", "template", "kafka", chart, "-f", str(path)])
    return usage(
        f"{source} does not describe Kafka brokers, topics or clients.",
        f"{formats}\nIf it holds Helm values, render them with your chart and its --version:\n"
        f"{command} | fencepost import -",
    )


def read_workloads(inventory: Inventory, resources: Sequence[Resource]) -> list[Resource]:
    """Add the nodes of the StatefulSets and Deployments that run Kafka, and return those resources. Raises LabError."""
    maps = (resource for resource in resources if resource.kind == "ConfigMap" and not resource.group)
    files = {resource.name: mapping(resource.body, "data") for resource in maps}
    return [
        resource
        for resource in resources
        if resource.kind in ("StatefulSet", "Deployment")
        and resource.group in ("apps", "extensions", None)
        and _add_workload(inventory, resource, files)
    ]


def _add_workload(inventory: Inventory, resource: Resource, files: Mapping[str, _Values]) -> bool:
    pod, name = mapping(resource.spec, "template", "spec"), resource.name
    mounted = (
        files.get(config_text(mapping(volume, "configMap").get("name")), {}) for volume in _items(pod, "volumes")
    )
    text = next(
        (config_text(config_map["server.properties"]) for config_map in mounted if "server.properties" in config_map),
        "",
    )
    for container in _items(pod, "containers"):
        reference = config_text(container.get("image"))
        image = image_of(reference)
        variables, _ = image.properties(_environment(container))
        config = parse_properties(text, "The chart's server.properties") or dict(image.defaults)
        if not (text and image.file_disables_variables):
            config |= variables
        has_listeners = not _LISTENERS.isdisjoint(config)  # tools such as a web UI also name ZooKeeper
        if _DECIDES_ROLE & config.keys() and (has_listeners or resource.kind == "StatefulSet"):
            break
    else:
        return False
    inventory.notes.cannot_apply(
        "any settings and racks that scripts, arguments, Secrets or envFrom add", name, unknown="broker-configs"
    )
    if version := image.kafka_version(reference):
        inventory.set_release(version)
    first_ids = [
        _environment(container).get("KAFKA_MIN_ID") for container in _items(pod, "initContainers")
    ]  # Bitnami's chart
    first_id = next(filter(None, first_ids), None)
    directories = config.get("log.dirs") or config.get("log.dir") or image.log_dir
    if not directories:
        inventory.notes.assume(
            "Assumed persistent storage, because the image's log directory is unknown", name, unknown="storage"
        )
    replicas = count(resource.spec.get("replicas", 1), f"The replica count of {name}")
    for index in range(replicas):
        number = "" if first_id is None else str(count(first_id, "KAFKA_MIN_ID", 2**30) + index)
        is_single_node = first_id is None and replicas == 1
        node = add_node(inventory, config if is_single_node else config | {"node.id": number}, resource.title)
        node.is_ephemeral = any(
            _is_ephemeral(pod, container, directory.strip()) for directory in directories.split(",") if directory
        )
        node.grace_ms = pod_grace_ms(inventory.notes, {"template": {"pod": pod}}, {})
    return True


def _is_ephemeral(pod: _Values, container: _Values, directory: str) -> bool:
    mounts = {
        PurePosixPath(config_text(mount.get("mountPath"))): mount.get("name")
        for mount in _items(container, "volumeMounts")
    }
    path = PurePosixPath(directory)
    volume = next((mounts[folder] for folder in (path, *path.parents) if folder in mounts), None)
    return volume is None or any(
        entry.get("name") == volume and "emptyDir" in entry for entry in _items(pod, "volumes")
    )


def _environment(container: _Values) -> dict[str, str]:
    """A value from another resource becomes a placeholder, which is reported if its config matters."""
    return {
        config_text(variable.get("name")): config_text(variable.get("value", "$(valueFrom)"))
        for variable in _items(container, "env")
    }


def _items(parent: _Values, key: str) -> list[dict[str, Any]]:
    return [mapping(entry) for entry in sequence(parent.get(key))]
