"""Compares an existing topic with a request, before the request's error counts as its own effect."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.base.config.configs import canonical_value
from fencepost.protocol.wire import Fields

_DEFAULT = -1


def is_as_requested(entry: Fields, replicas: Sequence[Sequence[int]], configs: Mapping[str, str | None]) -> bool:
    """Whether a topic has everything that its entry in a CreateTopics or CreatePartitions request states.

    `replicas` has the brokers of each partition, and `configs` the values that the topic itself sets.
    """
    assigned = [list(assignment["broker_ids"]) for assignment in entry["assignments"] or ()]
    # CreatePartitions assigns only the partitions that it adds.
    has_assignments = not assigned or [list(brokers) for brokers in replicas[-len(assigned) :]] == assigned
    if "count" in entry:
        return has_assignments and len(replicas) == entry["count"]
    has_partitions = (len(assigned) or entry["num_partitions"]) in (_DEFAULT, len(replicas))
    has_replication_factor = entry["replication_factor"] in (_DEFAULT, len(replicas[0]))
    has_configs = all(
        canonical_value(config["name"], config["value"]) == canonical_value(config["name"], configs.get(config["name"]))
        for config in entry["configs"]
    )
    return has_assignments and has_partitions and has_replication_factor and has_configs
