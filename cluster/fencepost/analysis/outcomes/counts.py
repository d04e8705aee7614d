"""Record counts by outcome. Each record has exactly one outcome in its topic, and one for each consumer group."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, get_args

from fencepost.analysis.wording import count
from fencepost.base.plain_text import shown

LogOutcome = Literal["stored", "blocked", "aborted", "removed", "lost", "rejected", "dropped", "unknown"]
GroupOutcome = Literal[
    "processed", "delivered", "skipped", "repeated", "pending", "before_subscription", "aborted", "unknown"
]

LOG_OUTCOMES: tuple[LogOutcome, ...] = get_args(LogOutcome)
GROUP_OUTCOMES: tuple[GroupOutcome, ...] = get_args(GroupOutcome)
SHARE_OUTCOMES = (
    "accepted",
    "rejected",
    "archived",
    "released",
    "delivered",
    "skipped",
    "pending",
    "before_subscription",
    "aborted",
    "unknown",
)


def _with_config(label: str, config: str) -> str:
    return f"{label} ({config})" if config else label


@dataclass(frozen=True, slots=True)
class TopicRecords:
    """The outcomes of the records sent to a topic. `duplicates` are extra copies, which are also counted by outcome.

    A `blocked` record is in the log but cannot be read: its partition has no leader, or an open transaction holds it
    back. A `removed` one was deleted on purpose, and a `dropped` one is gone but was never acknowledged.
    """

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
    compaction_config: str = ""
    """The topic's `cleanup.policy` as `name=value`, if compaction removed records."""

    def __str__(self) -> str:
        counts = {name: getattr(self, name) for name in LOG_OUTCOMES}
        labels = {"removed": _with_config("removed", self.compaction_config)}
        parts = [
            f"{number:,} {labels.get(name, name)}"
            for name, number in counts.items()
            if number or name in ("stored", "lost")
        ]
        copies = f"; {count(self.duplicates, 'duplicate')} in all" if self.duplicates else ""
        return f"{self.topic}: {', '.join(parts)}{copies}"


@dataclass(frozen=True, slots=True)
class GroupRecords:
    """The outcomes of the committed records in a group's partitions. Without `is_reported`, at best `delivered`.

    `aborted` counts records of aborted transactions that the group processed although it should not have.
    """

    group: str
    processed: int = 0
    repeated: int = 0
    delivered: int = 0
    pending: int = 0
    skipped: int = 0
    before_subscription: int = 0
    unknown: int = 0
    is_reported: bool = False
    aborted: int = 0
    reset_config: str = ""
    """`auto.offset.reset` as `name=value`, if that is known to have put the first position after some records."""

    @property
    def done(self) -> int:
        """The committed records that the group finished, as far as the evidence shows."""
        return self.processed + self.repeated + self.delivered

    @property
    def missed(self) -> int:
        """The committed records that the group is known not to have finished."""
        return self.pending + self.skipped + self.before_subscription

    @property
    def total(self) -> int:
        """The committed records in the group's partitions."""
        return self.done + self.missed + self.unknown

    @property
    def shortfall(self) -> str:
        """Describe a group that missed most of its records. It is empty for any other."""
        if 2 * self.missed <= self.total:  # at most half
            return ""
        finished = f"only {self.done:,}" if self.done else "none"
        return f"group {shown(self.group)} {self.verb} {finished} of {count(self.total, 'record')}"

    @property
    def verb(self) -> str:
        """What the group did with the records that are `done`. Only its own reports show that it processed them."""
        return "processed" if self.is_reported else "received"

    def __str__(self) -> str:
        always = ("processed" if self.is_reported else "delivered",)
        return f"{shown(self.group)}: {self._listed(GROUP_OUTCOMES, always, {})}"

    def _listed(self, outcomes: Sequence[str], always: Collection[str], labels: Mapping[str, str]) -> str:
        """Format counts as in `3 skipped, 0 backlog`. A count of zero is left out unless it is in `always`."""
        labels = {
            "pending": "backlog",
            "before_subscription": _with_config("before its first position", self.reset_config),
            "aborted": "aborted but processed",
            **labels,
        }
        counts = {name: getattr(self, name) for name in outcomes}
        return ", ".join(
            f"{number:,} {labels.get(name, name)}" for name, number in counts.items() if number or name in always
        )


@dataclass(frozen=True, slots=True)
class ShareGroupRecords(GroupRecords):
    """The outcomes for a share group. `delivered` records are locked by a member, and `pending` ones were never.

    `redelivered`, `processed` and `repeated` are not outcomes here: each such record also has one of the others.
    """

    accepted: int = 0
    rejected: int = 0
    released: int = 0
    archived: int = 0
    redelivered: int = 0

    @property
    def done(self) -> int:
        """The committed records that a member accepted or rejected."""
        return self.accepted + self.rejected

    @property
    def missed(self) -> int:
        """The committed records that no member has finished, and that none is working on."""
        return self.pending + self.skipped + self.before_subscription + self.released + self.archived

    @property
    def total(self) -> int:
        """The committed records in the group's partitions."""
        return self.done + self.missed + self.delivered + self.unknown

    @property
    def verb(self) -> str:
        """What the group did with the records that are `done`."""
        return "finished"

    def __str__(self) -> str:
        labels = {"archived": "archived at the delivery limit", "delivered": "locked", "pending": "never delivered"}
        labels["before_subscription"] = "before its first start offset"  # it is set seconds after a member has joined
        outcomes = self._listed(SHARE_OUTCOMES, ("accepted", "skipped", "pending"), labels)
        again = self._listed(("redelivered", "repeated"), (), {"repeated": "processed again"})
        return f"{shown(self.group)}: {outcomes}" + (f" ({again})" if again else "")
