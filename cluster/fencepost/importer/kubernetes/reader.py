"""Passes each Kubernetes resource to the reader of its API group, and accounts for those that none of them reads."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.importer.inventory import Inventory
from fencepost.importer.kubernetes import confluent, strimzi
from fencepost.importer.kubernetes.helm import read_workloads
from fencepost.importer.kubernetes.resource import Resource
from fencepost.tools.errors import usage

_IRRELEVANT_GROUPS = (
    *("rbac.authorization.k8s.io", "networking.k8s.io", "gateway.networking.k8s.io", "apiextensions.k8s.io", "policy"),
    *("admissionregistration.k8s.io", "cert-manager.io", "monitoring.coreos.com", "route.openshift.io"),
)
_IRRELEVANT_KINDS: Mapping[str, str] = {
    "": "ConfigMap Endpoints Namespace PersistentVolumeClaim Secret Service ServiceAccount",
    strimzi.GROUP: "KafkaBridge KafkaConnect KafkaConnector KafkaMirrorMaker KafkaMirrorMaker2 KafkaUser",
    confluent.GROUP: "ConfluentRolebinding Connect Connector ControlCenter KafkaRestProxy KsqlDB Schema SchemaRegistry",
}
"""By API group, the kinds that neither run brokers nor define or move the imported topics."""


def read_resources(inventory: Inventory, given: Sequence[Resource]) -> None:
    """Add one cluster from the resources of all files. Raises LabError."""
    resources = _distinct(given)
    of_strimzi = [resource for resource in resources if strimzi.reads(resource)]
    of_confluent = [resource for resource in resources if confluent.reads(resource)]
    if of_strimzi and of_confluent:
        raise usage(
            f"{of_strimzi[0].title} is Strimzi's, and {of_confluent[0].title} is Confluent's.",
            "Import one cluster at a time.",
        )
    read = [*of_strimzi, *of_confluent]
    for resource in read:
        inventory.require_same_cluster("namespaces", {resource.metadata("namespace")} - {""}, resource.title)
    has_cluster = any(resource.kind == "Kafka" for resource in read)
    if has_cluster and inventory.has_described_nodes and not inventory.is_running:
        raise usage("The Kafka resource and another file both describe nodes.", "Import one cluster at a time.")
    if not has_cluster and not inventory.has_described_nodes:
        read += read_workloads(inventory, resources)
    strimzi.read_strimzi(inventory, of_strimzi)
    confluent.read_confluent(inventory, of_confluent)
    was_read = set(read)
    for resource in resources:
        if resource in was_read:
            continue
        group = resource.group or ""
        if group in _IRRELEVANT_GROUPS or resource.kind in _IRRELEVANT_KINDS.get(group, "").split():
            inventory.notes.omit("other kinds of resource", resource.kind)
        else:
            inventory.notes.cannot_apply(f"resources of {group or 'Kubernetes'}", resource.title)


def _distinct(resources: Sequence[Resource]) -> list[Resource]:
    """Drop repetitions. Raises LabError for two versions of a resource that is read, such as a base and its patch."""
    first: dict[object, Resource] = {}
    for resource in resources:
        identity = (resource.group, resource.kind, resource.metadata("namespace"), resource.name or resource)
        earlier = first.setdefault(identity, resource)
        is_read = strimzi.reads(resource) or confluent.reads(resource) or resource.kind in ("StatefulSet", "ConfigMap")
        is_same = all(earlier.body.get(key) == resource.body.get(key) for key in ("spec", "data"))
        if is_read and not is_same:
            raise usage(
                f"{resource.title} is given twice, with different contents.",
                "Import one cluster at a time. Apply patches first: kubectl kustomize FOLDER | fencepost import -",
            )
    return list(first.values())
