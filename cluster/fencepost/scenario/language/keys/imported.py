"""The `imported` section of a scenario: what its findings need to know about the real cluster."""

from __future__ import annotations

import re
from typing import Literal

from pydantic import Field, field_validator

from fencepost.lab.strict_models import ConfigText, Strict

FailureKind = Literal["broker", "controller", "rack", "disk", "restart", "power"]
UnknownValue = Literal[
    "topics",
    "other-topics",
    "topic-settings",
    "inherited-configs",
    "placement",
    "brokers",
    "racks",
    "broker-configs",
    "controllers",
    "controller-configs",
    "controller-racks",
    "zookeepers",
    "storage",
]

ONLY_FAILURE = ""
"""The key in `failures` of a scenario without variants, such as that of a saved run."""

DURABLE = "durable"
"""The ID of the check that every import has."""

_KINDS_WITH_FURTHER_CASES = ("broker-crash-", "zone-crash-")
_ROW = re.compile(r"\s*(?:[\w.-]+(?:\s+\d+(?:,\d+)*)+\s*)?", re.ASCII)


class RealTopics(Strict):
    """Topics with the same durability configs, of which the scenario simulates some partitions or none."""

    config: dict[str, ConfigText] = Field(default_factory=dict)
    placement: str = Field(description="A line per topic: its name, and the broker IDs of each partition.")

    @field_validator("placement")
    @classmethod
    def _valid_rows(cls, text: str) -> str:
        for number, row in enumerate(text.splitlines(), 1):
            if not _ROW.fullmatch(row):
                raise ValueError(f"row {number} is not a topic and its partitions, such as: orders 1,2,3 2,3,1")
        return text

    def replicas(self) -> dict[str, list[tuple[str, ...]]]:
        """Return the brokers of each topic's partitions by name."""
        rows = filter(None, map(str.split, self.placement.splitlines()))
        return {name: [tuple(f"b{number}" for number in ids.split(",")) for ids in rest] for name, *rest in rows}


class Imported(Strict):
    """Written by `fencepost import`. Only `accepted-outages` is for you to edit."""

    accepted_outages: list[str] = Field(
        default_factory=list,
        description="The topics that need not survive a failure, or `controllers`.",
    )
    failures: dict[str, FailureKind] = Field(default_factory=dict, description="The cases that the findings report.")
    fixes: list[str] = Field(default_factory=list, description="The variants that repeat a failure with the cures.")
    ephemeral: list[str] = Field(default_factory=list, description="The nodes that lose their storage when they stop.")
    limits: dict[str, str] = Field(
        default_factory=dict, description="The producer or group:NAME of each check that limits a wait."
    )
    assumptions: list[str] = Field(default_factory=list, description="What the input did not confirm.")
    not_understood: list[str] = Field(default_factory=list, description="Relevant input that was not applied.")
    unknown: list[UnknownValue] = Field(default_factory=list, description="The values that had to be guessed.")
    stand_ins: dict[str, str] = Field(default_factory=dict, description="The simulated broker for each omitted one.")
    assumed_placement: ConfigText = Field("", description="The topics whose real placement is not fully known.")
    assumed_brokers: list[str] = Field(default_factory=list, description="The brokers whose IDs no source gives.")
    in_sync: dict[str, list[str]] = Field(default_factory=dict, description="The ISR of under-replicated partitions.")
    parts: dict[str, ConfigText] = Field(
        default_factory=dict, description="The real topic of each simulated one that holds some of its partitions."
    )
    topics: list[RealTopics] = Field(default_factory=list)

    def failure_key(self, variant: str | None) -> str:
        """Return the key that a run has in `failures`, if it is one of them.

        A further case of the same loss, such as `broker-crash-b1-lagging`, has the key of the plain one.
        """
        if ONLY_FAILURE in self.failures or not variant:
            return ONLY_FAILURE
        if variant in self.failures or not variant.startswith(_KINDS_WITH_FURTHER_CASES):
            return variant
        return max((key for key in self.failures if variant.startswith(f"{key}-")), key=len, default=variant)

    def failure_kind(self, variant: str | None) -> FailureKind | None:
        """Return what fails in a run, or None if it is not one of the `failures`."""
        return self.failures.get(self.failure_key(variant))
