"""Reads the intentional differences from Apache Kafka in `kafka_differences.yaml`, for parity tests and docs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from msgspec import Struct

_FILE = Path(__file__).resolve().parents[2] / "cluster/fencepost/server/broker/kafka_differences.yaml"


class ObservedDifference(Struct, frozen=True):
    """A pattern for a response field that differs. `*` matches any text (the default), and `?` any character."""

    api: str = "*"
    field: str = "*"
    kafka: str = "*"
    fencepost: str = "*"
    conversation: str = "*"

    def covers(self, conversation: str, api: str, field: str, kafka: object, fencepost: object) -> bool:
        """Whether an observed difference matches this pattern."""
        patterns = (self.conversation, self.api, self.field, self.kafka, self.fencepost)
        return all(map(_matches, patterns, (conversation, api, field, kafka, fencepost)))


class KafkaDifference(Struct, frozen=True):
    """One intentional difference from Kafka."""

    kafka: str
    fencepost: str
    why: str
    seen: Sequence[ObservedDifference] = ()
    risk: str = ""
    warning: str = ""
    is_internal: bool = False


@cache
def kafka_differences() -> Sequence[KafkaDifference]:
    """Return the differences in file order."""
    entries: list[Mapping[str, Any]] = yaml.safe_load(_FILE.read_text())
    return tuple(
        KafkaDifference(
            entry["kafka"],
            entry["fencepost"],
            entry["why"],
            tuple(ObservedDifference(**observation) for observation in entry.get("seen", ())),
            entry.get("risk", ""),
            entry.get("warning", ""),
            entry.get("internal", False),
        )
        for entry in entries
    )


def _matches(pattern: str, value: object) -> bool:
    if pattern == "*":
        return True
    return _compiled(str(pattern)).fullmatch(str(value)) is not None and (value is not None or pattern == "None")


@cache
def _compiled(pattern: str) -> re.Pattern[str]:
    return re.compile(re.escape(pattern).replace(r"\*", ".*").replace(r"\?", "."), re.DOTALL)
