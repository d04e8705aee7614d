"""Kafka's `meta.properties`, which keeps a node from using another node's data directory."""

from __future__ import annotations

from base64 import urlsafe_b64decode
from uuid import UUID

from fencepost.base.errors import DamageDetected, ErrorCode
from fencepost.base.ids import IDENTITY_PATH, NodeId, id_text
from fencepost.base.ports import Disk, Rng
from fencepost.server.storage.checkpoints import read_properties, write_properties


def check_identity(disk: Disk, cluster_id: str, node_id: NodeId) -> None:
    """Claim a data directory for this node, or verify that it belongs to this node (Kafka: `MetaProperties`).

    An empty or corrupt file is recreated. Raises DamageDetected(INCONSISTENT_CLUSTER_ID), with cause and remedy, if the
    directory belongs to another cluster or node.
    """
    expected = {"cluster.id": cluster_id, "node.id": str(node_id)}
    found = read_properties(disk, IDENTITY_PATH, "=")
    if not found:
        write_properties(disk, IDENTITY_PATH, "=", {"version": "1", **expected})
        return
    for name, value in expected.items():
        if found.get(name) != value:
            owner = f"has {name} {found[name]}" if name in found else f"names no {name}"
            raise DamageDetected(
                ErrorCode.INCONSISTENT_CLUSTER_ID,
                f"{IDENTITY_PATH} in the data directory {owner}, but this node has {name} {value}. The directory is "
                f"another node's: give this one its own data directory. If it does belong to this node, delete "
                f"{IDENTITY_PATH} in it: it is recreated, and no record is lost.",
            )


def claim_directory(disk: Disk, cluster_id: str, node_id: NodeId, rng: Rng) -> UUID:
    """Return the ID of one of several log directories (KIP-858). An empty one gets a new ID.

    Raises like `check_identity`, and DiskError.
    """
    check_identity(disk, cluster_id, node_id)
    found = read_properties(disk, IDENTITY_PATH, "=") or {}
    try:
        return UUID(bytes=urlsafe_b64decode(found.get("directory.id", "") + "=="))
    except ValueError:
        directory_id = UUID(int=rng.getrandbits(128), version=4)
    identity = {
        "version": "1",
        "cluster.id": cluster_id,
        "node.id": str(node_id),
        "directory.id": id_text(directory_id),
    }
    write_properties(disk, IDENTITY_PATH, "=", identity)
    return directory_id
