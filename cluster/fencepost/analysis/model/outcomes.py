"""Record counts by outcome. Each record has exactly one outcome in its topic, and one for each consumer group."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, get_args

from fencepost.base.plain_text import shown

LogOutcome = Literal["stored", "blocked", "aborted", "removed", "lost", "rejected", "dropped", "unknown"]
GroupOutcome = Literal["processed", "delivered", "skipped", "repeated", "pending", "before_subscription", "unknown"]

LOG_OUTCOMES: tuple[LogOutcome, ...] = get_args(LogOutcome)
GROUP_OUTCOMES: tuple[GroupOutcome, ...] = get_args(GroupOutcome)


@dataclass(frozen=True, slots=True)
class TopicRecords:
    """The outcomes of the records sent to a topic. `duplicates` are extra copies, which are also counted by outcome."""

    topic: str
    stored: int = 0
    blocked: int = 0
    aborted: int = 0
    removed: int = 0
    lost: int = 0
    rejected: int = 0
    dropped: int = 0
    unknown: int = 0
    duplicates: int = 0

    def __str__(self) -> str:
        counts = {name: getattr(self, name) for name in LOG_OUTCOMES}
        parts = [f"{count:,} {name}" for name, count in counts.items() if count or name in ("stored", "lost")]
        copies = f" ({self.duplicates:,} of them duplicates)" if self.duplicates else ""
        return f"{self.topic}: {', '.join(parts)}{copies}"


@dataclass(frozen=True, slots=True)
class GroupRecords:
    """The outcomes of the committed records in a group's partitions. Without `is_reported`, at best `delivered`."""

    group: str
    processed: int = 0
    repeated: int = 0
    delivered: int = 0
    pending: int = 0
    skipped: int = 0
    before_subscription: int = 0
    unknown: int = 0
    is_reported: bool = False

    def __str__(self) -> str:
        always = ("skipped", "pending", *(("processed", "repeated") if self.is_reported else ("delivered",)))
        counts = {name: getattr(self, name) for name in GROUP_OUTCOMES}
        parts = [f"{count:,} {name}" for name, count in counts.items() if count or name in always]
        return f"{shown(self.group)}: {', '.join(parts)}".replace("before_subscription", "before it subscribed")
