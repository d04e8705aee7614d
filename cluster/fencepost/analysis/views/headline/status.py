"""What is known about a partition at one instant, and the worst condition that follows from it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from functools import cached_property

from fencepost.analysis.outages.write_waits import NO_WAITS, Waits
from fencepost.analysis.views.headline.losses import LossCause


class Condition(IntEnum):
    """The conditions of a partition, worst first."""

    NO_LEADER = auto()
    LEADER_DOWN = auto()
    REJECTING = auto()
    LEADER_UNOBSERVED = auto()
    DIVERGED = auto()
    LEADER_CUT_OFF = auto()
    STALLED = auto()
    LOSING = auto()
    LOST = auto()
    STALE_LEADER = auto()
    FAILING = auto()
    FOLLOWER_ABSENT = auto()
    SLOW = auto()
    PRODUCER_WAITING = auto()
    SINGLE_COPY = auto()
    NO_SPARE = auto()
    UNDER_REPLICATED = auto()
    HEALTHY = auto()

    @property
    def is_working(self) -> bool:
        """Whether the headline reports nothing that delays or fails a write, and no loss."""
        return self >= Condition.SINGLE_COPY


@dataclass(frozen=True)
class PartitionStatus:
    """`leader` is the elected one, running or not. What has not been observed keeps its default."""

    partition: str
    leader: str | None
    replicas: Sequence[str]
    isr: Sequence[str]
    elr: Sequence[str]
    min_isr: int
    down: Sequence[str] = ()
    starting: Sequence[str] = ()
    """Those of `down` whose process runs again, but does not serve the partition yet."""
    paused: Sequence[str] = ()
    unobserved: Sequence[str] = ()
    """The replicas that do not respond to the watcher. They may still serve clients."""
    cut_off: Sequence[str] = ()
    """The replicas that a fault separates from a majority of the controllers."""
    apart: Sequence[str] = ()
    """The replicas that a fault separates from the leader."""
    can_elect: bool = True
    stale_leader: str | None = None
    diverged: Sequence[str] = ()
    """The followers in the ISR whose committed records differ from the leader's."""
    waits: Waits = NO_WAITS
    committing: Sequence[str] = ()
    """The leaders that have just committed records. Their metadata may be older than the controller's."""
    alone: int = 0
    """The acknowledged records that only the leader has."""
    doomed: int = 0
    """The part of `lost` that the stale leader has yet to truncate."""
    lost: int = 0
    loss_cause: LossCause = "unreplicated"
    lost_us: int = 0
    is_loss_new: bool = False

    @property
    def absent(self) -> list[str]:
        """The followers in the ISR that cannot fetch."""
        unable = (*self.down, *self.paused, *self.apart)
        return [broker for broker in self.isr if broker != self.leader and broker in unable]

    @property
    def health(self) -> str:
        """The state in Kafka's metrics: offline, under-min-isr, at-min-isr, under-replicated or healthy."""
        if self.leader is None or self.leader in self.down:
            return "offline"
        if len(self.isr) >= len(self.replicas):
            return "healthy"
        if len(self.isr) < self.min_isr:
            return "under-min-isr"
        return "at-min-isr" if len(self.isr) == self.min_isr else "under-replicated"

    @cached_property
    def condition(self) -> Condition:
        """The worst condition that applies."""
        in_sync = len(self.isr)
        is_under_replicated = in_sync < len(self.replicas)
        applies = {
            Condition.NO_LEADER: self.leader is None and self.stale_leader is None,
            Condition.LEADER_DOWN: self.leader in (*self.down, *self.paused) and not self.committing,
            Condition.REJECTING: self.leader is not None and in_sync < self.min_isr and not self.committing,
            Condition.LEADER_UNOBSERVED: self.leader in self.unobserved,
            Condition.DIVERGED: self.diverged,
            Condition.LEADER_CUT_OFF: self.leader in self.cut_off,
            Condition.STALLED: self.waits.uncommitted_s,
            Condition.LOSING: self.doomed and self.loss_cause != "marker",  # those records stay in the log
            Condition.LOST: self.leader is not None and self.is_loss_new,
            Condition.STALE_LEADER: self.stale_leader,
            Condition.FAILING: self.waits.error,
            Condition.FOLLOWER_ABSENT: self.absent,
            Condition.SLOW: self.waits.last_commit_s,
            Condition.PRODUCER_WAITING: self.waits.producer_s,
            Condition.SINGLE_COPY: self.alone,
            Condition.NO_SPARE: is_under_replicated and in_sync <= self.min_isr,
            Condition.UNDER_REPLICATED: is_under_replicated,
        }
        return min(filter(applies.get, applies), default=Condition.HEALTHY)
