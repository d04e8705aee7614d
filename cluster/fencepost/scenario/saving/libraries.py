"""Gives a workload the library that its client announced to the brokers (KIP-511), if the simulator has it."""

from __future__ import annotations

from typing import Any

from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import model_refusal
from fencepost.scenario.saving.draft import ScenarioDraft

_JAVA = ("apache-kafka-java", "fencepost")
"""The second is the name of the built-in model of the first."""


def use_announced_library(draft: ScenarioDraft, name: str, software: str) -> None:
    """Set the library of a workload whose other keys are complete, or note why it stays java."""
    keys, announced = draft.clients[name], software.partition(" ")[0]
    if not announced or announced in _JAVA:
        return
    if reason := _obstacle(keys, software):
        draft.assumptions.append(f"{name} announced {announced}, but has library: java, because {reason}.")
        return
    keys["library"] = "librdkafka"
    if "consume" in keys:  # librdkafka has the other default
        keys["config"].setdefault("isolation.level", "read_uncommitted")


def _obstacle(keys: dict[str, Any], software: str) -> str:
    if not _is_librdkafka(software):
        return "the simulator has no model of that library"
    if "share-group" in keys:
        return "the simulator's model of librdkafka has no share groups"
    cause, _ = model_refusal(Client.model_validate(keys | {"library": "librdkafka"})) or ("", "")
    return cause


def _is_librdkafka(software: str) -> bool:
    """Confluent's bindings replace its name with theirs. Others keep it, or put it into the version."""
    return software.startswith("confluent-kafka-") or "rdkafka" in software
