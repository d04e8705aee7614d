"""Reads the output of `kafka-topics --describe`, from any Kafka version and with tabs or spaces."""

from __future__ import annotations

import re

from fencepost.base.features import ELR_FEATURE
from fencepost.importer.inventory import Inventory
from fencepost.tools.errors import usage

ROW = re.compile(r"\bTopic:\s*\S+\s+(?:TopicId|PartitionCount|Partition):")

_LABEL = re.compile(r"(?:^|\s)((?:Adding |Removing )?[A-Z][A-Za-z]+):")
_CONFIG_SEPARATOR = re.compile(r",\s*(?=[a-z][\w.-]*=)")  # values contain commas too: cleanup.policy=compact,delete
_FRAGMENT = re.compile(r"\b(?:Topic|Partition|ReplicationFactor|Configs|Replicas|Isr):|^\s*[\w.,]*=\S+\s*$")
_REMEDY = "Redirect the complete output to a file: kafka-topics --describe ... > topics.txt"


def read_topic_description(inventory: Inventory, text: str, source: str) -> None:
    """Add the described topics. Raises LabError for incomplete output, which could hide a fragile partition."""
    counts: dict[str, int] = {}
    for number, line in enumerate(text.split("\n"), 1):
        row = ROW.search(line)
        try:
            if row is not None:
                _read_row(inventory, line[row.start() :], counts)
            elif counts and _FRAGMENT.search(line):
                raise ValueError("part of a wrapped row")
            elif line.strip() and not line.startswith("#"):  # such as an error that cut the output short
                inventory.notes.cannot_apply(
                    f"lines of {source} that describe no topic", str(number), unknown="other-topics"
                )
        except (KeyError, ValueError):
            raise usage(f"{source}, line {number}, is truncated, wrapped or malformed.", _REMEDY) from None
    for name, count in counts.items():
        assignments = inventory.topic(name).replicas
        if not count:
            raise usage(f"{source} has no summary line for {name}, so its configs are unknown.", _REMEDY)
        if len(assignments) != count or max(assignments) != count - 1:
            raise usage(f"{source} lists {len(assignments)} of the {count} partitions of {name}.", _REMEDY)


def _read_row(inventory: Inventory, row: str, counts: dict[str, int]) -> None:
    _, *parts = (part.strip() for part in _LABEL.split(row))
    fields = dict(zip(parts[::2], parts[1::2], strict=True))
    name = fields["Topic"]
    if "PartitionCount" in fields:
        topic = inventory.topic(name)
        counts[name] = topic.partitions = int(fields["PartitionCount"])
        topic.replication_factor = int(fields.get("ReplicationFactor", 0))
        topic.may_omit_inherited_configs = "TopicId" not in fields  # releases before 2.8
        pairs = _CONFIG_SEPARATOR.split(fields["Configs"])
        inventory.configure_topic(name, dict(pair.split("=", 1) for pair in pairs if pair))
        return
    counts.setdefault(name, 0)
    if fields.get("Elr", "N/A") == "N/A" and ELR_FEATURE not in inventory.features:  # releases before 4.0
        inventory.features[ELR_FEATURE] = 0
        inventory.notes.assume("Assumed no eligible leader replicas, because the topic description has no Elr values")
    replicas = _ids(fields["Replicas"])
    for label, reason in (("Adding Replicas", "replicas that a reassignment is adding"), ("Observers", "observers")):
        if extra := _ids(fields.get(label, "")):
            replicas = [number for number in replicas if number not in extra]
            inventory.topic(name).is_placement_assumed = True
            inventory.notes.cannot_apply(reason, f"{name}-{fields['Partition']}")
    if not replicas:
        raise ValueError("no replicas")
    isr, is_offline = _ids(fields["Isr"]), fields.get("Leader") in ("none", "-1")
    inventory.add_partition(name, int(fields["Partition"]), replicas, [] if is_offline else isr)


def _ids(text: str) -> list[int]:
    return [int(part) for part in text.split(",")] if text else []
