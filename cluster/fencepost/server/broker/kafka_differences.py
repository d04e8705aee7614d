"""Reads the intentional differences from Apache Kafka in `kafka_differences.yaml`, for parity tests and docs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from msgspec import Struct


class ObservedDifference(Struct, frozen=True):
    """A field of replies that differs: `*` is any text, `?` any character, and what is not said may be anything."""

    api: str = "*"
    field: str = "*"
    kafka: str = "*"
    fencepost: str = "*"
    conversation: str = "*"

    def covers(self, conversation: str, api: str, field: str, kafka: object, fencepost: object) -> bool:
        """Whether a difference is this one."""
        patterns = (self.conversation, self.api, self.field, self.kafka, self.fencepost)
        return all(map(_fits, patterns, (conversation, api, field, kafka, fencepost)))


class KafkaDifference(Struct, frozen=True):
    """One thing that Fencepost does in another way."""

    kafka: str
    fencepost: str
    why: str
    seen: Sequence[ObservedDifference] = ()


@cache
def kafka_differences() -> Sequence[KafkaDifference]:
    """Return all of them, in the order of the file."""
    entries: list[Mapping[str, Any]] = yaml.safe_load(Path(__file__).with_name("kafka_differences.yaml").read_text())
    return tuple(
        KafkaDifference(
            entry["kafka"],
            entry["fencepost"],
            entry["why"],
            tuple(ObservedDifference(**each) for each in entry.get("seen", ())),
        )
        for entry in entries
    )


def _fits(pattern: str, value: object) -> bool:
    if pattern == "*":
        return True
    return _compiled(str(pattern)).fullmatch(str(value)) is not None and (value is not None or pattern == "None")


@cache
def _compiled(pattern: str) -> re.Pattern[str]:
    return re.compile(re.escape(pattern).replace(r"\*", ".*").replace(r"\?", "."), re.DOTALL)
