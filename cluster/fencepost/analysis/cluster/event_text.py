"""The descriptions of trace events, shared by the web UI and the HTML report.

An event is described by a predicate whose subject is the event's node. An event without an entry is not shown. Code
that needs an event's importance reads `weight` and `tone`, never the text.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.cluster.entities import ObservedGroup
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.processes import BACK
from fencepost.analysis.wording import count, listed, process_change, span
from fencepost.base.ids import NO_NODE, is_internal_topic
from fencepost.base.trace import clients, events, faults, gaps, groups, log_dirs, restarts, shares, transactions
from fencepost.base.trace.event import Traced, TraceEvent
from fencepost.base.units import US_PER_SECOND

_RANGE_MIN = 4

ROUTINE, NOTABLE, MAJOR = 0, 1, 2
"""Weights. Event lists omit routine events and emphasize major ones."""

_PHRASES_MAX = 4
"""A broker can become the leader of hundreds of partitions at one instant."""

_ROUTINE_ERRORS = ("MEMBER_ID_REQUIRED", "REBALANCE_IN_PROGRESS", "CONCURRENT_TRANSACTIONS")

_weight_of = attrgetter("weight")

Name = Callable[[int], str]


class Phrase(Struct, frozen=True, gc=False):
    """A predicate, such as `appends orders-0@12–14`. `tone` is empty, good, bad, control or lab.

    `first` and `end` are its offsets, if it has any. `subject` replaces the event's node.
    """

    verb: str
    weight: int = ROUTINE
    tone: str = ""
    partition: str = ""
    first: int = -1
    end: int = -1
    subject: str = ""

    def __str__(self) -> str:
        return f"{self.verb} {self.partition}@{span(self.first, self.end)}" if self.first >= 0 else self.verb


def phrase(event: TraceEvent, name: Name) -> Phrase | None:
    """Describe an event. `name` returns a node's name for its ID."""
    describe = _TEXTS.get(type(event))
    description = None if describe is None else describe(event, name)
    if description is not None and description.weight and is_internal_topic(getattr(event, "topic", "")):
        return replace(description, weight=ROUTINE)
    return description


def reset_phrase(event: groups.OffsetCommitted) -> Phrase:
    """Describe a commit that an operator made."""
    return Phrase(f"resets group {event.group} to offset {event.offset} of {_partition(event)}", MAJOR, "lab")


def concerns(traced: Traced) -> str:
    """Return what an event is about: `group:g1`, `orders-0`, `client:p1` or `quorum`. Empty for the whole cluster."""
    event: Any = traced.event
    if hasattr(event, "group"):
        return f"group:{event.group}"
    if hasattr(event, "partition"):
        return _partition(event)
    if isinstance(event, events.RaftRoleChanged | events.RaftVoted | events.RaftVotersChanged):
        return "quorum"
    if isinstance(event, transactions.TransactionResolved):
        return f"client:{traced.node}"
    return f"client:{event.client}" if hasattr(event, "client") else ""


def sentence(node: str, phrases: Sequence[Phrase]) -> tuple[str, int, str]:
    """Return the text, weight and tone of what a node did at one instant. Adjacent offsets are joined."""
    if len(phrases) == 1:
        (only,) = phrases
        return f"{only.subject or node} {only}", only.weight, only.tone
    main = max(phrases, key=_weight_of)
    kept: list[Phrase] = []
    for phrase in phrases:
        if main.weight and not phrase.weight:
            continue
        last = kept[-1] if kept else None
        if (
            last
            and phrase.first >= 0
            and (last.verb, last.partition, last.end) == (phrase.verb, phrase.partition, phrase.first)
        ):
            kept[-1] = replace(last, end=phrase.end)
        elif phrase != last:
            kept.append(phrase)
    texts = [f"{phrase.subject or node} {phrase}" for phrase in kept]
    if (more := len(texts) - _PHRASES_MAX) > 1:
        texts[_PHRASES_MAX:] = [f"{more} more"]
    return "; ".join(texts), main.weight, main.tone


def is_routine_error(event: clients.RequestFailed) -> bool:
    """Whether an error code is a normal part of the protocol."""
    return not event.injected and (event.error in _ROUTINE_ERRORS or event.api == "ApiVersions")


def step_text(event: events.StepFired) -> str:
    """Describe a step: `kill b1`, `partition b1 | b2, b3`, or its note or condition if it only marks a time."""
    if event.action in ("when", "note"):
        return event.note or event.options or event.step
    if event.action == "scale" and event.targets:  # they are the instances that it added or retired
        return f"scale {event.targets[0].rpartition('-')[0]}"
    sides = [_with_ranges(side) for side in sides_of(event) or [list(event.targets)]]
    return f"{event.action} {(' | ' if event.action == 'partition' else ' → ').join(sides)} {event.directory}".strip()


def _with_ranges(names: Sequence[str]) -> str:
    """List names, with many consecutive instances as `worker-1 to worker-12`."""
    runs: list[list[str]] = []
    successor = None
    for name in names:
        if name != successor:
            runs.append([])
        runs[-1].append(name)
        stem, _, number = name.rpartition("-")
        successor = f"{stem}-{int(number) + 1}" if number.isdecimal() else None
    return ", ".join(f"{run[0]} to {run[-1]}" if len(run) >= _RANGE_MIN else ", ".join(run) for run in runs)


def _partition(event: Any) -> str:
    return f"{event.topic}-{event.partition}"


def _names(numbers: Iterable[int], name: Name) -> str:
    return listed([name(number) for number in numbers])


def _appended(event: events.BatchAppended, name: Name) -> Phrase:
    verb = "appends" if event.role == "leader" else "replicates"
    return Phrase(verb, ROUTINE, "", _partition(event), event.base_offset, event.last_offset + 1)


def _acknowledged(event: events.RecordAcknowledged, name: Name) -> Phrase:
    if event.offset < 0:
        return Phrase(f"assumes that {event.value} is stored")
    return Phrase("gets the acknowledgement for", ROUTINE, "good", _partition(event), event.offset, event.offset + 1)


def _metadata(event: events.PartitionMetadataApplied, name: Name) -> Phrase:
    leader = "no leader" if event.leader == NO_NODE else f"leader {name(event.leader)}"
    return Phrase(
        f"sees {_partition(event)}: {leader}, leader epoch {event.leader_epoch}, ISR {_names(event.isr, name)}",
        ROUTINE,
        "control",
    )


def _role(event: events.PartitionRoleChanged, name: Name) -> Phrase:
    where = f"{_partition(event)} in leader epoch {event.leader_epoch}"
    if event.role == "leader":
        return Phrase(f"leads {where} from offset {event.log_end_offset}", MAJOR, "control")
    return Phrase(f"{'follows' if event.role == 'follower' else 'stops serving'} {where}", ROUTINE, "control")


def _isr_response(event: events.IsrChangeAnswered, name: Name) -> Phrase:
    if event.error == "NONE":
        return Phrase(f"changes the ISR of {_partition(event)}", ROUTINE, "good")
    return Phrase(f"cannot change the ISR of {_partition(event)}: {event.error}", NOTABLE, "bad")


def shown_state(event: events.NodeFaulted) -> str:
    """Return a node's state for people. The trace has `killed` for every abrupt exit, including a crash."""
    has_crashed = event.reason not in ("", restarts.KILLED_FROM_OUTSIDE)
    return "crashed" if has_crashed else event.state


def _faulted(subject: str, state: str, reason: str = "") -> Phrase:
    if reason:
        return Phrase(f"exits: {reason}", MAJOR, "bad", subject=subject)
    return Phrase(process_change(state), MAJOR, "good" if state in BACK else "bad", subject=subject)


def entry_text(event: events.RaftAppended, name: Name) -> str:
    """Return what an entry of the metadata log does, with the names of its nodes."""
    return re.sub(r"#(\d+)", lambda match: name(int(match[1])), event.summary)


def _entry_appended(event: events.RaftAppended, name: Name) -> Phrase | None:
    if event.is_earlier or not event.summary:
        return None
    return Phrase(f"appends entry {event.index}: {entry_text(event, name)}")


def _restart_phase(event: restarts.BrokerPhaseBegan) -> Phrase:
    duration = f"{event.duration_us / US_PER_SECOND:.1f} s"
    if event.phase == restarts.RECOVERING:
        return Phrase(f"needs {duration} to recover {event.size_bytes:,} bytes of its logs", MAJOR, "bad")
    return Phrase(f"needs {duration} to {'start' if event.phase == restarts.STARTING else 'close its logs'}", NOTABLE)


def _fired(event: events.StepFired, name: Name) -> Phrase:
    if event.action in ("when", "note") and not event.note:
        return Phrase("is reached", NOTABLE, "lab", subject=f"step {event.step}")
    return Phrase(step_text(event), MAJOR, "lab", subject=f"{event.step}:")


def generation_text(group: groups.GroupStateChanged | ObservedGroup) -> str:
    """Return a classic group's generation, or the epoch of a KIP-848 or share group, which has no leader."""
    has_epoch = not group.leader and group.state in ("Stable", "Assigning", "Reconciling")
    return f"{'epoch' if has_epoch else 'generation'} {group.generation}"


def _group(event: groups.GroupStateChanged, name: Name) -> Phrase:
    state = f"{event.state} ({generation_text(event)}, {count(len(event.members), 'member')})"
    return Phrase(f"moves group {event.group} to {state}", NOTABLE, "control")


def _assigned(event: groups.ConsumerAssigned | shares.ShareMemberAssigned, name: Name) -> Phrase:
    partitions = listed(event.partitions) if event.partitions else "no partition"
    return Phrase(f"assigns {partitions} to {event.client or event.member}", NOTABLE, "control")


def _marker(event: transactions.TransactionEnded, name: Name) -> Phrase:
    kind, tone = ("a commit", "good") if event.is_commit else ("an abort", "")  # it may be deliberate
    return Phrase(f"writes {kind} marker at", NOTABLE, tone, _partition(event), event.offset, event.offset + 1)


def _resolved(event: transactions.TransactionResolved, name: Name) -> Phrase:
    tone = {"committed": "good", "aborted": "bad"}.get(event.outcome, "")
    return Phrase(f"ends transaction {event.attempt} ({count(len(event.values))}): {event.outcome}", NOTABLE, tone)


def _request_failed(event: clients.RequestFailed, name: Name) -> Phrase | None:
    if is_routine_error(event):
        return None
    weight = ROUTINE if event.api in ("Metadata", "FindCoordinator") else NOTABLE  # clients poll these
    return Phrase(f"returns {event.error} to {event.client} ({event.api})", weight, "bad")


def _directory(event: log_dirs.LogDirectoryChanged, name: Name) -> Phrase:
    if event.is_online:
        return Phrase(f"opens the log directory {event.directory}")
    return Phrase(f"takes the log directory {event.directory} offline", MAJOR, "bad")


def _placed(event: log_dirs.ReplicaPlaced, name: Name) -> Phrase:
    if event.moving_to:
        return Phrase(f"copies {_partition(event)} from {event.directory} to {event.moving_to}", NOTABLE, "control")
    return Phrase(f"stores {_partition(event)} in {event.directory}", NOTABLE)


_TEXTS: Mapping[type[TraceEvent], Callable[[Any, Name], Phrase | None]] = {
    events.NodeStarted: lambda event, _: Phrase("starts", NOTABLE, "good"),
    events.NodeReady: lambda event, _: Phrase("accepts clients", NOTABLE, "good"),
    restarts.BrokerPhaseBegan: lambda event, _: _restart_phase(event),
    restarts.RegistrationRejected: lambda event, _: Phrase(f"cannot register: {event.reason}", MAJOR, "bad"),
    restarts.GracePeriodExpired: lambda event, _: Phrase(
        f"has not shut down within {event.grace_us / US_PER_SECOND:g} s", MAJOR, "bad", subject=event.target
    ),
    events.NodeStopped: lambda event, _: Phrase("shuts down gracefully", NOTABLE),
    events.NodeFaulted: lambda event, _: _faulted(event.target, event.state, event.reason),
    gaps.TraceInterrupted: lambda event, _: Phrase(
        f"is unreachable ({event.reason}); its state is unknown from here on", MAJOR, "bad", subject=event.target
    ),
    gaps.TraceResumed: lambda event, _: Phrase(
        "is reachable again, after a gap in its events" if event.has_gap else "is reachable again",
        MAJOR,
        "lab",
        subject=event.target,
    ),
    faults.ClientFaulted: lambda event, _: _faulted(event.client, event.state),
    events.BrokerStateChanged: lambda event, name: Phrase(
        f"sees that {name(event.broker)} is {event.state}", ROUTINE, "bad" if event.state == "fenced" else "control"
    ),
    events.RaftRoleChanged: lambda event, _: Phrase(f"becomes {event.role} in term {event.term}", NOTABLE, "control"),
    events.RaftVoted: lambda event, name: Phrase(f"votes for {name(event.candidate)} in term {event.term}", NOTABLE),
    events.RaftVotersChanged: lambda event, name: Phrase(
        f"has the voters {listed([name(voter) for voter in event.voters])}" if event.voters else "has no voter set yet",
        NOTABLE,
    ),
    events.RaftAppended: _entry_appended,
    events.RaftSynced: lambda event, _: Phrase(f"syncs the metadata log up to entry {event.index}"),
    events.RaftCommitted: lambda event, _: Phrase(f"advances its commit index to {event.index}"),
    events.ControllerActivated: lambda event, _: Phrase(
        f"becomes the active controller in term {event.epoch}", MAJOR, "good"
    ),
    events.ControllerResigned: lambda event, _: Phrase("resigns as the active controller", MAJOR, "bad"),
    events.PartitionMetadataApplied: _metadata,
    events.TopicDeleted: lambda event, _: Phrase(f"deletes topic {event.topic}", NOTABLE),
    log_dirs.LogDirectoryChanged: _directory,
    log_dirs.ReplicaPlaced: _placed,
    events.PartitionRoleChanged: _role,
    events.BatchAppended: _appended,
    events.LogTruncated: lambda event, _: Phrase(
        "truncates", MAJOR, "bad", _partition(event), event.to_offset, event.from_offset
    ),
    events.LogFlushed: lambda event, _: Phrase(f"syncs {_partition(event)} to disk up to offset {event.end_offset}"),
    events.LogStartMoved: lambda event, _: Phrase(
        f"deletes the records before {_partition(event)}@{event.log_start_offset}", NOTABLE
    ),
    events.LogCompacted: lambda event, _: Phrase(f"compacts {_partition(event)} up to {event.end_offset}", NOTABLE),
    events.HighWatermarkAdvanced: lambda event, _: Phrase(
        f"advances the high watermark of {_partition(event)} to {event.high_watermark}"
    ),
    events.FollowerProgressed: lambda event, name: Phrase(
        f"gets a Fetch from {name(event.follower)} for {_partition(event)}@{event.log_end_offset}"
    ),
    events.IsrChangeRequested: lambda event, name: Phrase(
        f"requests ISR {_names(event.isr, name)} for {_partition(event)}", NOTABLE, "control"
    ),
    events.IsrChangeAnswered: _isr_response,
    events.ReplicaFenced: lambda event, _: Phrase(
        f"rejects leader epoch {event.given_epoch} for {_partition(event)}: {event.error}", NOTABLE, "bad"
    ),
    events.RecordSent: lambda event, _: Phrase(f"sends {event.value}"),
    events.RecordAcknowledged: _acknowledged,
    events.RecordFailed: lambda event, _: Phrase(
        f"aborts {event.value}" if event.error == events.ABORTED else f"fails to send {event.value}: {event.error}",
        NOTABLE,
        "bad",
    ),
    events.RecordUnknown: lambda event, _: Phrase(
        f"gives up on {event.value}, outcome unknown: {event.error}", NOTABLE, "bad"
    ),
    events.RecordConsumed: lambda event, _: Phrase(
        "reads", ROUTINE, "", _partition(event), event.offset, event.offset + 1
    ),
    clients.RequestFailed: _request_failed,
    clients.HandshakeFailed: lambda event, _: Phrase(f"closes a client's connection: {event.reason}", NOTABLE, "bad"),
    clients.LoginFailed: lambda event, _: Phrase(f"rejects the login of {event.client}: {event.error}", NOTABLE, "bad"),
    groups.GroupStateChanged: _group,
    groups.ConsumerAssigned: _assigned,
    shares.ShareMemberAssigned: _assigned,
    groups.OffsetCommitted: lambda event, _: Phrase(
        f"commits offset {event.offset} of {_partition(event)} for {event.group}"
    ),
    transactions.TransactionStateChanged: lambda event, _: Phrase(
        f"moves {event.transactional_id} to {event.state}, producer epoch {event.producer_epoch}", ROUTINE, "control"
    ),
    transactions.TransactionDecided: lambda event, _: Phrase(
        f"requests to {'commit' if event.is_commit else 'abort'} transaction {event.attempt}"
    ),
    transactions.TransactionEnded: _marker,
    transactions.TransactionResolved: _resolved,
    events.StepFired: _fired,
    events.StepEnded: lambda event, _: Phrase(event.outcome, MAJOR, "lab", subject=f"{event.step}:"),
    events.PhaseBegan: lambda event, _: Phrase("begins", NOTABLE, "lab", subject=f"the {event.phase} phase"),
    events.OvertimeBegan: lambda event, _: Phrase("begins, and the faults stay", NOTABLE, "lab", subject="overtime"),
    events.LoadStopped: lambda event, _: Phrase("stops", NOTABLE, "lab", subject="the load"),
}
