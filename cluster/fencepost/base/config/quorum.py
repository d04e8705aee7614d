"""The controllers' ports, and a dynamic quorum's voters (KIP-853; Kafka: `kafka-storage --initial-controllers`)."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId

INITIAL_VOTERS = "fencepost.initial.voters"

FIRST_CONTROLLER = "fencepost.first.controller.id"
CONTROLLER_PORT = "fencepost.controller.port"
CONTROLLER_LISTENER = "CONTROLLER"

FAULT_TOLERANT_VOTERS = 3
"""The smallest quorum that survives the loss of any voter."""


def initial_voters(configs: Mapping[str, str], controllers: Collection[NodeId]) -> tuple[NodeId, ...]:
    """Return the first voters in order, or nothing for a static quorum. Raises KafkaError(INVALID_CONFIG)."""
    ids_by_text = {str(node_id): node_id for node_id in controllers}
    listed = [word.strip() for word in configs.get(INITIAL_VOTERS, "").split(",") if word.strip()]
    for word in listed:
        if word not in ids_by_text or listed.count(word) > 1:
            problem = (
                f"lists {word} twice" if word in ids_by_text else f"lists {word!r}, which is no controller's node ID"
            )
            raise KafkaError(
                ErrorCode.INVALID_CONFIG, f"{INITIAL_VOTERS} {problem}; choose from {', '.join(ids_by_text)}"
            )
    return tuple(sorted(ids_by_text[word] for word in listed))


def controller_ports(configs: Mapping[str, str], controllers: Collection[NodeId]) -> dict[NodeId, int]:
    """Return each controller's port for admin tools (KIP-919), or nothing if the configs ask for none."""
    first = int(configs.get(CONTROLLER_PORT, 0))
    return {node_id: port for port, node_id in enumerate(sorted(controllers), first)} if first else {}
