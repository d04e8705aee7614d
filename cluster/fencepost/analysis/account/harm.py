"""The worst harm in a run's result, with what the result knows about the record that suffered it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from fencepost.analysis.outages.outage import CLIENT_KINDS, Outage

HarmKind = Literal[
    "write",
    "order",
    "read",
    "failed-send",
    "send-wait",
    "read-wait",
    "partition-outage",
    "quorum-outage",
    "final-state",
    "partition-state",
    "group-state",
]
"""`write`, `order` and `read` are anomalies, such as a loss, a reordering and a skip. They name their record."""


@dataclass(frozen=True, slots=True)
class Harm:
    """Times are seconds since the clients started."""

    kind: HarmKind
    summary: str
    """A sentence that restates the result's figure, such as `The run lost 4 records.`"""
    client: str = ""
    group: str = ""
    partition: str = ""
    offset: int = -1
    value: str = ""
    topics: tuple[str, ...] = ()
    """Those in which a record that waited may be."""
    start_s: float = 0.0
    end_s: float = 0.0
    path: tuple[str, ...] = ()
    """For a wait through a chain: the names of the record, and of each copy on its way."""
    source: str = ""
    """The producer at the start of that chain."""

    def is_during(self, outage: Outage) -> bool:
        """Whether it overlaps an outage of the same client or group."""
        subject = self.group if outage.kind == "group" else self.client
        has_same_subject = outage.kind in CLIENT_KINDS and outage.name == subject
        return has_same_subject and self.start_s < outage.end_s and outage.start_s < self.end_s
