"""commits-fenced-by-member-epoch: a KIP-848 member cannot commit offsets in an earlier epoch, or after its removal.

A commit is evaluated as of its arrival. The response waits for replication, and the group can change meanwhile.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from msgspec import Struct, field

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import Subject
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.events import CoordinatorUnloaded, NodeStarted, Traced
from fencepost.base.trace.groups import (
    ConsumerGone,
    GroupStateChanged,
    MemberEpochChanged,
    OffsetCommitAsked,
    OffsetCommitted,
)
from fencepost.base.trace.selection import select

_Commit = tuple[str, str, int, str, int, int]


def _commit_of(event: OffsetCommitAsked | OffsetCommitted) -> _Commit:
    return event.group, event.client, event.generation, event.topic, event.partition, event.offset


def _commits_of_members(evidence: Evidence) -> Iterator[tuple[int, int]]:
    members = set()
    for traced in select(evidence.trace, MemberEpochChanged, OffsetCommitAsked):
        if isinstance(event := traced.event, MemberEpochChanged):
            members.add((event.group, event.member))
        elif isinstance(event, OffsetCommitAsked) and (event.group, event.member) in members:
            yield traced.time_us, 1


class _CoordinatorEpochs(Struct):
    """One coordinator's state. `epochs` has each group's member epochs, with None for a removed member."""

    epochs: dict[str, dict[str, int | None]] = field(default_factory=dict)
    valid: Counter[_Commit] = field(default_factory=Counter)
    fenced: dict[_Commit, None] = field(default_factory=dict)


class CommitsFencedByMemberEpoch(Invariant):
    """Classifies each commit request, and reports a fenced one that succeeds."""

    name = "commits-fenced-by-member-epoch"
    subject = Subject("KIP-848 offset commit", _commits_of_members)

    def __init__(self) -> None:
        super().__init__()
        self._coordinators: dict[str, _CoordinatorEpochs] = {}

    @property
    def handlers(self) -> Handlers:
        kinds = (
            ConsumerGone.kind,
            CoordinatorUnloaded.kind,
            GroupStateChanged.kind,
            MemberEpochChanged.kind,
            NodeStarted.kind,
            OffsetCommitAsked.kind,
            OffsetCommitted.kind,
        )
        return dict.fromkeys(kinds, self._on_event)

    def _on_event(self, traced: Traced, event: TraceEvent) -> None:
        """Follow the members' epochs, and match responses with requests."""
        known = self._coordinators.setdefault(traced.node, _CoordinatorEpochs())
        if isinstance(event, MemberEpochChanged):
            known.epochs.setdefault(event.group, {})[event.member] = event.epoch
        elif isinstance(event, ConsumerGone):
            known.epochs.setdefault(event.group, {})[event.member] = None
        elif isinstance(event, GroupStateChanged):
            if event.leader:  # its members continue in a classic group
                known.epochs.pop(event.group, None)
        elif isinstance(event, OffsetCommitAsked):
            epoch = known.epochs.get(event.group, {}).get(event.member, event.generation)
            if event.generation >= 0 and event.generation != epoch:
                known.fenced[_commit_of(event)] = None
            else:
                known.valid[_commit_of(event)] += 1
        elif isinstance(event, OffsetCommitted):
            self._on_committed(traced, event, known)
        else:  # its log may lack some of its in-memory state
            del self._coordinators[traced.node]

    def _on_committed(self, traced: Traced, event: OffsetCommitted, known: _CoordinatorEpochs) -> None:
        commit = _commit_of(event)
        pending = known.valid.pop(commit, 0)
        if pending > 1:
            known.valid[commit] = pending - 1
        elif not pending and commit in known.fenced:
            message = f"{event.group} accepts offset {event.offset} from {event.client} in old epoch {event.generation}"
            partition = TopicPartition(event.topic, event.partition)
            self.violated(Violation(traced.time_us, message, partition, event.offset))
