"""The headline of a topic: its worst problem, a count of the others, and a dated line for an earlier loss."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from fencepost.analysis.views.headline.monitor import QuorumStatus
from fencepost.analysis.views.headline.partition_text import Headline, count_is, names_are, partition_headline
from fencepost.analysis.views.headline.status import Condition, PartitionStatus
from fencepost.analysis.wording import count, first_few, listed

_NAMES_MAX = 3
_UNDER_REPLICATED = ("under-min-isr", "at-min-isr", "under-replicated")


@dataclass(frozen=True, slots=True)
class Surroundings:
    """The problems of a cluster that belong to no partition."""

    quorum: QuorumStatus
    troubled: Sequence[tuple[str, str]] = ()
    """Nodes and clients, each with a state such as `down`."""
    abandoned: Sequence[tuple[str, Sequence[str]]] = ()
    """The group and the partitions of each member that has disconnected without leaving."""
    internal_problem: str = ""
    """The result of the function of that name."""


def topic_headline(topic: str, partitions: Sequence[PartitionStatus], around: Surroundings) -> Headline:
    """Return the headline. Of equally bad partitions, it describes the first."""
    worst = min(partitions, key=lambda status: status.condition)
    if not worst.condition.is_working:
        return _with_the_rest(worst, partitions, around.quorum)
    if not around.quorum.can_elect:
        return _no_controller(around.quorum, worst)
    if abandoned := _abandoned(partitions, around):
        return abandoned
    if worst.condition != Condition.HEALTHY:
        return _with_the_rest(worst, partitions, around.quorum)
    healthy = partition_headline(worst)
    if around.internal_problem:
        return _with_internal_problem(topic, worst, around)
    if around.troubled:
        trouble = _trouble(around.troubled)
        text = f"{trouble}, but every partition of {topic} has a leader."
        return replace(healthy, text=text, plain=f"{trouble}, but {worst.leader} still accepts orders.")
    if len(partitions) == 1:
        return healthy
    return replace(healthy, text=f"Every partition of {topic} has a leader, and all replicas are in sync.")


def internal_problem(health: Mapping[str, int]) -> str:
    """Return a clause about the internal partitions, given the number in each state. It is empty if all are healthy."""
    if offline := health.get("offline"):
        return f"{count_is(offline, 'internal partition')} offline"
    under_replicated = sum(health.get(state, 0) for state in _UNDER_REPLICATED)
    return f"{count_is(under_replicated, 'internal partition')} under-replicated" if under_replicated else ""


def earlier_loss(partitions: Sequence[PartitionStatus], date: Callable[[int], str], noun: str = "record") -> str:
    """Return the second line, with the lost records that the headline of these partitions does not count."""
    losing = [status for status in partitions if status.lost]
    if not losing:
        return ""
    worst = min(partitions, key=lambda status: status.condition)
    lost = sum(status.lost for status in losing)
    in_headline = {Condition.LOST: worst.lost, Condition.LOSING: worst.doomed}.get(worst.condition, 0)
    if lost == in_headline:
        return ""
    when = date(max(status.lost_us for status in losing))
    if lost == 1:
        return f"Earlier, 1 acknowledged {noun} was lost, at {when}."
    return f"{'In all' if in_headline else 'Earlier'}, {lost} acknowledged {noun}s were lost, the last at {when}."


def _with_the_rest(worst: PartitionStatus, partitions: Sequence[PartitionStatus], quorum: QuorumStatus) -> Headline:
    headline = partition_headline(worst)
    sentences = [headline.detail]
    explains_election = worst.condition in (Condition.LEADER_DOWN, Condition.LEADER_CUT_OFF)
    if not quorum.can_elect and not explains_election:
        sentences.append("No controller is active.")
    if others := sum(status.condition != Condition.HEALTHY for status in partitions) - 1:
        sentences.append(f"Also affected: {count(others, 'more partition')}.")
    return replace(headline, detail=" ".join(sentences))


def _with_internal_problem(topic: str, partition: PartitionStatus, around: Surroundings) -> Headline:
    trouble = _trouble(around.troubled) if around.troubled else ""
    return Headline(
        text=f"{trouble}, and {around.internal_problem}." if trouble else f"{around.internal_problem}.",
        detail=f"They store the state of groups and transactions. All replicas of {topic} are in sync.",
        plain=f"{trouble or around.internal_problem}, but {partition.leader} still accepts orders.",
        plain_detail=partition_headline(partition).plain_detail,
    )


def _no_controller(quorum: QuorumStatus, partition: PartitionStatus) -> Headline:
    text, plain = "No controller is active: they have to elect one.", "The controllers have to choose one to lead."
    if not quorum.has_majority:
        text = f"No controller is active: {quorum.available} of {quorum.voters} available is no majority."
        plain = f"{count_is(quorum.voters - quorum.available, 'controller')} out, so there is no quorum."
    return Headline(
        text=text,
        detail="Partitions keep their leaders and continue to work, but no leader or ISR can change.",
        plain=plain,
        plain_detail=f"{partition.leader} still accepts orders.",
        tone="" if quorum.has_majority else "loss",
    )


def _abandoned(partitions: Sequence[PartitionStatus], around: Surroundings) -> Headline | None:
    for group, owned in around.abandoned:
        if names := [status.partition for status in partitions if status.partition in owned]:
            return Headline(
                text=f"A member of {group} has disconnected, but still owns {listed(first_few(names, _NAMES_MAX))}.",
                detail="It did not leave the group, so no other member takes over until its session times out.",
                plain=f"A consumer of {group} has gone, and no other has taken over yet.",
            )
    return None


def _trouble(troubled: Sequence[tuple[str, str]]) -> str:
    by_state: dict[str, list[str]] = {}
    for name, state in troubled:
        by_state.setdefault(state, []).append(name)
    return listed([f"{names_are(first_few(names, _NAMES_MAX))} {state}" for state, names in by_state.items()])
