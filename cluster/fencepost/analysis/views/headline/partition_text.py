"""Words each condition of a partition. Nothing here decides which one applies."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from fencepost.analysis.views.headline.losses import LossCause
from fencepost.analysis.views.headline.status import Condition, PartitionStatus
from fencepost.analysis.wording import count, listed

_LOSS_CAUSES: dict[LossCause, str] = {
    "unreplicated": "The old leader did not wait for its followers (acks=1), and the new leader had not caught up.",
    "disk": "The leader had stored them, but restarted without them: they were not synced, or its disk lost them.",
    "election": "They were committed, but a replica that did not have them was elected leader.",
    "marker": "Their transaction was committed, but its commit marker was lost, so read_committed skips them.",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Headline:
    """`plain` and `plain_detail` use only the terms that the missions introduce, and call records orders."""

    text: str
    detail: str
    plain: str
    plain_detail: str = ""
    label: str = ""
    """What the timeline shows instead of the leader and the size of the ISR. It has no figure that keeps changing."""
    tone: str = ""
    """`loss` for data loss, a risk of it, or unavailability."""


def partition_headline(now: PartitionStatus) -> Headline:
    """Return the headline of a partition's worst condition."""
    return _WORDINGS[now.condition](now)


def with_subject(text: str, partition: str) -> str:
    """Return a headline for a list of several partitions."""
    return text if partition in text else f"{partition}: {text}"


def names_are(names: Sequence[str]) -> str:
    """Format the start of a sentence, such as `b1 and b2 are`."""
    return f"{listed(names)} {_be(len(names))}"


def count_is(number: int, what: str) -> str:
    """Format the start of a sentence, such as `2 records are`."""
    return f"{count(number, what)} {_be(number)}"


def _no_leader(now: PartitionStatus) -> Headline:
    waiting = f"The controller is waiting for an eligible replica: {listed(now.elr)}."
    return Headline(
        text=f"{now.partition} has no leader, so it cannot be written or read.",
        detail=waiting if now.elr else "No available replica is known to have all committed records.",
        plain="There is no leader.",
        plain_detail="No running broker is known to have every order.",
        label="no leader",
        tone="loss",
    )


def _leader_down(now: PartitionStatus) -> Headline:
    is_down = now.leader in now.down
    state, risk = "down" if is_down else "paused", ""
    if now.leader in now.starting:
        state = "still starting"
    if is_down and now.alone:
        risk = f", and {count_is(now.alone, 'acknowledged record')} on no other replica"
    return Headline(
        text=f"Leader {now.leader} is {state}{risk}.",
        detail=f"{now.partition} cannot be written or read. {_outlook(now, loses_records=bool(risk))}",
        plain=f"The leader {now.leader} is {state}, so orders have to wait.",
        plain_detail=_plain_outlook(now),
        label="no leader" if is_down else f"leader {now.leader} is paused",
        tone="loss",
    )


def _rejecting(now: PartitionStatus) -> Headline:
    commits = _stall(now) or "It commits nothing until more replicas are in sync."
    return Headline(
        text=f"{now.partition} rejects acks=all writes: {_isr_figures(now)}.",
        detail=f"{now.leader} still leads, and accepts acks=1 writes. {commits}",
        plain=f"{now.leader} rejects acks=all orders: only {names_are(now.isr)} in sync.",
        plain_detail=f"It needs {now.min_isr} brokers in sync, including itself.",
        label=f"{now.leader} leads, too few in sync",
        tone="loss",
    )


def _leader_unobserved(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"Leader {now.leader} is unreachable, so the state of {now.partition} is unknown.",
        detail="It may be down, or still serve clients that can reach it.",
        plain=f"The leader {now.leader} does not respond.",
        label=f"leader {now.leader} is unreachable",
        tone="loss",
    )


def _diverged(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{names_are(now.diverged)} in the ISR, but with other records than leader {now.leader}.",
        detail="The logs have diverged: one offset holds different records on different replicas.",
        plain=f"The orders on {listed(now.diverged)} differ from those of the leader {now.leader}.",
        label="the logs have diverged",
        tone="loss",
    )


def _leader_cut_off(now: PartitionStatus) -> Headline:
    text = f"{now.leader} is cut off from the controllers, but is still the leader of {now.partition}."
    plain = f"The leader {now.leader} is cut off from the {'other brokers' if now.apart else 'controllers'}."
    if now.alone:
        text = f"{now.leader} is cut off, with {count(now.alone, 'acknowledged record')} that no other replica has."
        plain = f"{now.leader} has acknowledged {count(now.alone, 'order')} that no other broker has."
    return Headline(
        text=text,
        detail=f"{_stall(now)} {_outlook(now)}".lstrip(),
        plain=plain,
        plain_detail=_plain_outlook(now),
        label=f"leader {now.leader} is cut off",
        tone="loss",
    )


def _awaiting_write(now: PartitionStatus) -> Headline:
    """After min.insync.replicas is lowered (Kafka: the callers of `Partition.maybeIncrementLeaderHW`)."""
    return Headline(
        text=f"{now.leader} needs no other replica, but has not advanced the high watermark of {now.partition}.",
        detail="It does so at its next write or ISR change. A waiting producer first has to reach request.timeout.ms.",
        plain=f"{now.leader} needs no other broker now, but notices that only when the next order arrives.",
        plain_detail="The producer first waits for its last request to time out.",
        label="the high watermark waits for a write",
    )


def _stalled(now: PartitionStatus) -> Headline:
    if not now.waits.lacking and not _followers(now):
        return _awaiting_write(now)
    awaited = _awaited(now)
    detail = "acks=all writes and consumers wait until every in-sync replica has the records, or the ISR shrinks."
    if now.alone:
        detail = f"{now.leader} is acknowledging records that no other replica has, so one failure can lose them."
    return Headline(
        text=f"The high watermark of {now.partition} has been waiting for {awaited} for {now.waits.uncommitted_s} s.",
        detail=f"{_absence(now)}. {detail}" if now.absent else detail,
        plain=f"{now.leader} is waiting for {awaited} to copy its orders.",
        plain_detail=f"The oldest has waited for {now.waits.uncommitted_s} s.",
        label=f"acks=all writes wait for {awaited}",
        tone="loss" if now.alone else "",
    )


def _losing(now: PartitionStatus) -> Headline:
    stale = now.stale_leader
    state = "is cut off" if stale in now.cut_off else "is no longer the leader"
    return Headline(
        text=f"{stale} {state}, but has acknowledged writes: {count(now.doomed)} will be lost.",
        detail=f"{now.leader} now leads {now.partition} without them. When {stale} learns of that, it discards them.",
        plain=f"{count_is(now.lost, 'acknowledged order')} lost.",
        plain_detail=_elected_without(now),
        label=f"{now.leader} elected, {stale} still acts as leader",
        tone="loss",
    )


def _lost(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{now.leader} leads {now.partition}, and {count_is(now.lost, 'acknowledged record')} lost.",
        detail=_LOSS_CAUSES[now.loss_cause],
        plain=f"{count_is(now.lost, 'acknowledged order')} lost.",
        plain_detail=_elected_without(now),
        tone="loss",
    )


def _stale_leader(now: PartitionStatus) -> Headline:
    stale = now.stale_leader
    change = f"{now.leader} has replaced it" if now.leader else "the controller has removed it"
    outcome = "Records that it accepts now cannot be committed."
    if stale in now.committing:
        outcome = "It still commits records."
    elif now.leader is None:
        outcome = "Clients that look the partition up find no leader."
    return Headline(
        text=f"{stale} still acts as the leader of {now.partition}, but {change}.",
        detail=f"{stale} has not seen the new leader epoch. {outcome}",
        plain=f"{stale} still acts as the leader, but {change}.",
        label=f"{now.leader or 'none'} elected, {stale} still acts as leader",
        tone="loss",
    )


def _failing(now: PartitionStatus) -> Headline:
    waits = now.waits
    return Headline(
        text=f"Writes of {_producer(now)} to {now.partition} fail with {waits.error}.",
        detail=f"None has succeeded for {waits.producer_s} s. The elected leader is {now.leader}.",
        plain=f"The orders of {_producer(now)} are rejected.",
        label=f"writes of {_producer(now)} fail",
        tone="loss",
    )


def _follower_absent(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{now.leader} leads {now.partition}; {_absence(now)}, but still in the ISR.",
        detail="New records cannot be committed until the ISR shrinks, so acks=all writes wait.",
        plain=f"{now.leader} is waiting for {listed(now.absent)} to copy its orders.",
        label=f"acks=all writes wait for {listed(sorted(now.absent))}",
    )


def _slow(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{now.partition} has just committed records that had waited for {now.waits.last_commit_s} s.",
        detail=f"{now.leader} leads it, with {count(len(now.isr), 'replica')} in sync.",
        plain=f"{now.leader} is the leader. Its last orders had to wait for {now.waits.last_commit_s} s.",
    )


def _producer_waiting(now: PartitionStatus) -> Headline:
    producer, waited_s = _producer(now), now.waits.producer_s
    if now.waits.is_silent:
        return Headline(
            text=f"No write of {producer} has reached {now.partition} for {waited_s} s.",
            detail=f"{now.leader} leads it. Brokers cannot see whether the producer is waiting or has nothing to send.",
            plain=f"No order of {producer} has arrived for {waited_s} s.",
            label=f"no writes of {producer}",
        )
    return Headline(
        text=f"{producer} has been waiting for an acknowledgement from {now.partition} for {waited_s} s.",
        detail=f"{now.leader} leads it, with {count(len(now.isr), 'replica')} in sync.",
        plain=f"{now.leader} is the leader, but {producer} has waited {waited_s} s for an acknowledgement.",
        label=f"{now.leader} leads, {producer} waits",
    )


def _single_copy(now: PartitionStatus) -> Headline:
    why = "The leader is the only in-sync replica" if len(now.isr) == 1 else "acks=1 does not wait for followers"
    return Headline(
        text=f"{now.leader} is acknowledging records that no other replica has.",
        detail=f"{why}, so one failure can lose them.",
        plain=f"{now.leader} acknowledges orders that no other broker has.",
        tone="loss",
    )


def _no_spare(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{now.partition} has no replica to spare: {_isr_figures(now)}.",
        detail=f"{now.leader} leads; {_out_of_sync(now)}. If another replica fails, so do acks=all writes.",
        plain=_plain_roles(now),
    )


def _under_replicated(now: PartitionStatus) -> Headline:
    return Headline(
        text=f"{now.leader} leads {now.partition}; {_out_of_sync(now)}.",
        detail=f"A record is committed once the leader knows that {listed(now.isr)} have it.",
        plain=_plain_roles(now),
    )


def _healthy(now: PartitionStatus) -> Headline:
    leads = f"{now.leader} leads {now.partition}"
    if followers := _followers(now):
        text = f"{leads}; {names_are(followers)} in sync."
        detail = "A record is committed once the leader knows that every in-sync replica has it. Then it can be read."
    else:
        text, detail = f"{leads}, which has no other replica.", "A record is committed as soon as it is appended."
    return Headline(text=text, detail=detail, plain=_plain_roles(now))


_WORDINGS: dict[Condition, Callable[[PartitionStatus], Headline]] = {
    Condition.NO_LEADER: _no_leader,
    Condition.LEADER_DOWN: _leader_down,
    Condition.REJECTING: _rejecting,
    Condition.LEADER_UNOBSERVED: _leader_unobserved,
    Condition.DIVERGED: _diverged,
    Condition.LEADER_CUT_OFF: _leader_cut_off,
    Condition.STALLED: _stalled,
    Condition.LOSING: _losing,
    Condition.LOST: _lost,
    Condition.STALE_LEADER: _stale_leader,
    Condition.FAILING: _failing,
    Condition.FOLLOWER_ABSENT: _follower_absent,
    Condition.SLOW: _slow,
    Condition.PRODUCER_WAITING: _producer_waiting,
    Condition.SINGLE_COPY: _single_copy,
    Condition.NO_SPARE: _no_spare,
    Condition.UNDER_REPLICATED: _under_replicated,
    Condition.HEALTHY: _healthy,
}


def _outlook(now: PartitionStatus, *, loses_records: bool = False) -> str:
    if not now.can_elect:
        return "No new leader can be elected, because there is no active controller."
    successors = [broker for broker in now.isr if broker not in (*now.down, *now.paused, *now.cut_off)]
    if not successors:
        return "No other in-sync replica can take over."
    without = ", without those records" if loses_records else ""
    return f"{' or '.join(successors)} can take over once the controller fences {now.leader}{without}."


def _plain_outlook(now: PartitionStatus) -> str:
    return (
        "It has not been replaced yet." if now.can_elect else "No controller is in charge, so nothing can replace it."
    )


def _stall(now: PartitionStatus) -> str:
    waited_s = now.waits.uncommitted_s
    return f"The high watermark has been waiting for {_awaited(now)} for {waited_s} s." if waited_s else ""


def _awaited(now: PartitionStatus) -> str:
    """A follower that has the oldest waiting record, but cannot fetch, holds up the later ones."""
    return listed(sorted({*now.waits.lacking, *now.absent})) if now.waits.lacking else "the ISR"


def _absence(now: PartitionStatus) -> str:
    is_network = any(broker in now.apart for broker in now.absent)
    return f"{names_are(now.absent)} {'cut off from the leader' if is_network else 'not running'}"


def _out_of_sync(now: PartitionStatus) -> str:
    return f"{names_are([broker for broker in now.replicas if broker not in now.isr])} not in sync"


def _isr_figures(now: PartitionStatus) -> str:
    return f"{count(len(now.isr), 'replica')} in sync, min.insync.replicas is {now.min_isr}"


def _elected_without(now: PartitionStatus) -> str:
    return f"{now.leader} became the leader without {'it' if now.lost == 1 else 'them'}."


def _plain_roles(now: PartitionStatus) -> str:
    followers = _followers(now)
    if not followers:
        return f"{now.leader} is the leader."
    return f"{now.leader} is the leader, and {listed(followers)} {'copy' if followers[1:] else 'copies'} its orders."


def _followers(now: PartitionStatus) -> list[str]:
    return [broker for broker in now.isr if broker != now.leader]


def _producer(now: PartitionStatus) -> str:
    return now.waits.producer or "(no client.id)"


def _be(number: int) -> str:
    return "is" if number == 1 else "are"
