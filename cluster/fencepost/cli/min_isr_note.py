"""The note for a `min.insync.replicas` that is larger than the replication factor."""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.analysis.wording import count
from fencepost.cli.show import say

MIN_ISR = "min.insync.replicas"


def note_capped_min_isr(topic: str, configs: Mapping[str, object], replicas: int) -> None:
    """Explain that Kafka accepts such a value, and uses the replication factor instead (`effectiveMinIsr`)."""
    value = str(configs.get(MIN_ISR, "")).strip()
    if value.isdecimal() and int(value) > replicas > 0:
        say(
            f"Note: {topic} has {count(replicas, 'replica')}, so Kafka treats {MIN_ISR}={value} as {replicas}. "
            "acks=all writes succeed only while every replica is in sync."
        )
