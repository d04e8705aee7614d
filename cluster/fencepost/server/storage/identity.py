"""Kafka's `meta.properties`, which keeps a node from using another node's data directory."""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import read_properties, write_properties

IDENTITY_PATH = "meta.properties"


def check_identity(disk: Disk, cluster_id: str, node_id: NodeId) -> None:
    """Claim a data directory for this node, or make sure that it is this node's (class MetaProperties).

    A file that says nothing or fails its checksum is recreated. Raises
    KafkaError(INCONSISTENT_CLUSTER_ID), with cause and remedy, when it is another cluster's or another node's.
    """
    wanted = {"cluster.id": cluster_id, "node.id": str(node_id)}
    found = read_properties(disk, IDENTITY_PATH, "=")
    if not found:
        write_properties(disk, IDENTITY_PATH, "=", {"version": "1", **wanted})
        return
    for name, value in wanted.items():
        if found.get(name) != value:
            owner = f"has {name} {found[name]}" if name in found else f"names no {name}"
            raise KafkaError(
                ErrorCode.INCONSISTENT_CLUSTER_ID,
                f"{IDENTITY_PATH} in the data directory {owner}, but this node has {name} {value}. The directory is "
                f"another node's: give this one its own data directory. If it does belong to this node, delete "
                f"{IDENTITY_PATH} in it: it is recreated, and no record is lost.",
            )
