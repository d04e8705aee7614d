"""The Partition view's headline: the most important fact about a partition, and its cause or consequence."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal, NamedTuple

from msgspec import Struct

from fencepost.analysis.cluster.wording import count, listed

LossCause = Literal["unreplicated", "disk", "election", "marker"]

_LOSS_CAUSES: dict[LossCause, str] = {
    "unreplicated": "They were acknowledged before the followers had them (acks=1), and the new leader lacks them.",
    "disk": "The leader had stored them, but restarted without them: they were not synced, or its disk lost them.",
    "election": "They were committed, but a replica that did not have them was elected leader.",
    "marker": "Their transaction was committed, but its commit marker was lost, so read_committed skips them.",
}


class Headline(NamedTuple):
    """`tone` is `loss` for data loss, a risk of it, or unavailability."""

    text: str
    detail: str
    tone: str = ""


class PartitionStatus(Struct, frozen=True):
    """`leader` is the elected one, running or not. `stalled_by`: ISR members that hold back the high watermark.

    `alone` counts acknowledged records that only the leader has, and `lost` those that it lacks. `diverged`:
    followers in the ISR whose committed records differ from the leader's.
    """

    partition: str
    leader: str | None
    replicas: Sequence[str]
    isr: Sequence[str]
    elr: Sequence[str]
    down: Sequence[str]
    paused: Sequence[str]
    min_isr: int
    can_elect: bool
    stale_leader: str | None
    stalled_by: Sequence[str]
    diverged: Sequence[str]
    alone: int
    lost: int
    loss_cause: LossCause

    @property
    def health(self) -> str:
        """One of offline, under-min-isr, at-min-isr, under-replicated and healthy."""
        if self.leader is None or self.leader in self.down:
            return "offline"
        if len(self.isr) >= len(self.replicas):
            return "healthy"
        if len(self.isr) < self.min_isr:
            return "under-min-isr"
        return "at-min-isr" if len(self.isr) == self.min_isr else "under-replicated"


def headline(now: PartitionStatus) -> Headline:
    """Return the headline. Unavailability and loss come first."""
    return _unavailable(now) or _at_risk(now) or _working(now)


def _unavailable(now: PartitionStatus) -> Headline | None:
    if now.leader is None:
        waiting = f"The controller is waiting for an eligible replica: {listed(now.elr)}."
        detail = waiting if now.elr else "No available replica is known to have all committed records."
        return Headline(f"{now.partition} has no leader, so it cannot be written or read.", detail, "loss")
    if now.leader not in (*now.down, *now.paused):
        return None
    others = [broker for broker in now.isr if broker not in (*now.down, *now.paused)]
    is_at_risk = now.alone and now.leader in now.down
    if not now.can_elect:
        outlook = "No new leader can be elected, because there is no active controller."
    elif others:
        without = ", without those records" if is_at_risk else ""
        outlook = f"{' or '.join(others)} can take over once the controller fences {now.leader}{without}."
    else:
        outlook = "No other in-sync replica is running."
    risk = f", and {count(now.alone, 'acknowledged record')} {_be(now.alone)} on no other replica" if is_at_risk else ""
    state = "down" if now.leader in now.down else "paused"
    return Headline(
        f"Leader {now.leader} is {state}{risk}.", f"{now.partition} cannot be written or read. {outlook}", "loss"
    )


def _at_risk(now: PartitionStatus) -> Headline | None:
    if now.diverged:
        text = f"{_are(now.diverged)} in the ISR, but with other records than leader {now.leader}."
        return Headline(
            text, "The logs have diverged: one offset holds different records on different replicas.", "loss"
        )
    if now.lost:
        return Headline(
            f"{now.leader} leads {now.partition}, and {count(now.lost, 'acknowledged record')} {_be(now.lost)} lost.",
            _LOSS_CAUSES[now.loss_cause],
            "loss",
        )
    if now.stale_leader is not None:
        return Headline(
            f"{now.stale_leader} still acts as the leader of {now.partition}, but {now.leader} has replaced it.",
            f"{now.stale_leader} has not seen the new leader epoch. Records that it accepts now cannot be committed.",
            "loss",
        )
    if len(now.isr) < now.min_isr:
        return Headline(
            f"{now.partition} rejects acks=all writes: {count(len(now.isr), 'replica')} in sync, "
            f"min.insync.replicas is {now.min_isr}.",
            f"{now.leader} still leads, and consumers can read committed records. The high watermark does not advance.",
            "loss",
        )
    if now.stalled_by:
        return Headline(
            f"The high watermark of {now.partition} is waiting for {listed(now.stalled_by)}.",
            "No record is committed until every in-sync replica has fetched it, or the ISR shrinks.",
        )
    if now.alone:
        why = "The leader is the only in-sync replica" if len(now.isr) == 1 else "acks=1 does not wait for followers"
        return Headline(
            f"{now.leader} is acknowledging records that no other replica has.",
            f"{why}, so one failure can lose them.",
            "loss",
        )
    return None


def _working(now: PartitionStatus) -> Headline:
    leads = f"{now.leader} leads {now.partition}"
    if absent := [broker for broker in now.isr if broker in (*now.down, *now.paused)]:
        return Headline(
            f"{leads}; {_are(absent)} not running, but still in the ISR.",
            "New records cannot be committed until the ISR shrinks.",
        )
    if lagging := [broker for broker in now.replicas if broker not in now.isr]:
        have = "has" if len(now.isr) == 1 else "have"
        return Headline(
            f"{leads}; {_are(lagging)} not in sync.", f"A record is committed when {listed(now.isr)} {have} it."
        )
    if followers := [broker for broker in now.isr if broker != now.leader]:
        return Headline(
            f"{leads}; {_are(followers)} in sync.",
            "A record is committed when every in-sync replica has it. Only then can consumers read it.",
        )
    return Headline(f"{leads}, which has no other replica.", "A record is committed as soon as it is appended.")


def _be(number: int) -> str:
    return "is" if number == 1 else "are"


def _are(names: Sequence[str]) -> str:
    return f"{listed(names)} {_be(len(names))}"
