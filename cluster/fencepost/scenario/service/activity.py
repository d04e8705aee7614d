"""An index of the trace for one program: its requests to the brokers, and the faults that affected it."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable
from typing import TypeVar, cast

from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import (
    NodeFaulted,
    PartitionRoleChanged,
    StepEnded,
    StepFired,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.faults import ClientFaulted, FaultHits
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    GroupAssigned,
    GroupStateChanged,
    OffsetCommitted,
    OffsetFetched,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.trace.transactions import TransactionEnded

_E = TypeVar("_E", bound=TraceEvent)


class Activity:
    """`owns` says whether a client ID is the program's. `recent` holds counts since `changed_us`, the latest step."""

    def __init__(self, name: str, owns: Callable[[str], bool]) -> None:
        self.name = name
        self.changed_us = 0
        self.recent: Counter[str] = Counter()
        self.client_ids: set[str] = set()
        self.groups: set[str] = set()
        self.commits: dict[tuple[str, int], list[tuple[int, int]]] = {}
        """For each partition, the times at which its committed offset reached a new maximum, and that offset."""
        self.open_transactions_us: dict[tuple[str, int, int], int] = {}
        self._owns = owns
        self._appends: dict[tuple[str, int], list[tuple[int, ProduceAppended]]] = defaultdict(list)
        self._acknowledged: set[tuple[str, int, int, int]] = set()
        self._members: dict[str, set[str]] = defaultdict(set)
        self._events: dict[str, list[tuple[int, str, TraceEvent]]] = defaultdict(list)

    def on_event(self, traced: Traced) -> None:
        """Index one event, unless it is about another client."""
        event, time_us = traced.event, traced.time_us
        client = getattr(event, "client", None)
        if isinstance(event, StepFired | StepEnded | NodeFaulted | ClientFaulted):
            self.changed_us = time_us
            self.recent.clear()
        elif isinstance(event, ProgramStarted | ProgramExited) and traced.node != self.name:
            return
        elif client is not None:
            if not self._owns(client):
                return
            self.client_ids.add(client)
        self._events[event.kind].append((time_us, traced.node, event))
        match event:
            case GroupAssigned() | ConsumerAssigned() | TxnOffsetCommitted():
                self.groups.add(event.group)
            case OffsetCommitted() | OffsetFetched():  # a fetch reveals a commit whose response was lost
                self.groups.add(event.group)
                self._commit(event.topic, event.partition, event.offset, time_us)
            case TxnOffsetResolved(is_commit=True) if event.group in self.groups:
                self._commit(event.topic, event.partition, event.offset, time_us)
            case GroupStateChanged():
                before, self._members[event.group] = self._members[event.group], set(event.members)
                if event.group in self.groups:
                    self.recent["joined"] += len(set(event.members) - before)
                    self.recent["left"] += len(before - set(event.members))
            case FaultHits(final=False):
                self.recent["hits"] += 1
            case ProduceCompleted(is_acknowledged=True):
                self._acknowledged.add((event.topic, event.partition, event.base_offset, event.leader_epoch))
            case ProduceAppended():
                appends = self._appends[event.topic, event.partition]
                while appends and appends[-1][1].base_offset >= event.base_offset:
                    appends.pop()  # truncated
                appends.append((time_us, event))
                self.recent["writes"] += 1
                if event.transactional_id:
                    self.open_transactions_us.setdefault((event.topic, event.partition, event.producer_id), time_us)
            case TransactionEnded():
                self.open_transactions_us.pop((event.topic, event.partition, event.producer_id), None)

    def timed(self, kind: type[_E]) -> list[tuple[int, str, _E]]:
        """Return the events of one kind with their times and nodes."""
        return cast("list[tuple[int, str, _E]]", self._events[kind.kind])

    def events(self, kind: type[_E]) -> list[_E]:
        """Return the events of one kind."""
        return [event for _, _, event in self.timed(kind)]

    def latest_us(self, kind: type[TraceEvent]) -> int:
        """Return the time of the latest event of one kind, or 0."""
        return max((time_us for time_us, _, _ in self.timed(kind)), default=0)

    def exits(self) -> list[tuple[int, ProgramExited]]:
        """Return the exits that the run did not request."""
        return [(time_us, event) for time_us, _, event in self.timed(ProgramExited) if not event.requested]

    def is_transactional(self) -> bool:
        """Whether it has written in a transaction."""
        return any(batch.transactional_id for _, _, batch in self.timed(ProduceAppended))

    def commit_past(self, topic: str, partition: int, offset: int) -> tuple[int, int] | None:
        """Return the time and the offset of the first commit that covers a record."""
        return next((commit for commit in self.commits.get((topic, partition), ()) if commit[1] > offset), None)

    def fetch_times_us(self, topic: str, partition: int, offset: int) -> list[int]:
        """Return when a record was sent to the program."""
        return [
            time_us
            for time_us, _, fetch in self.timed(RecordsFetched)
            if (fetch.topic, fetch.partition) == (topic, partition)
            and fetch.first_offset <= offset <= fetch.last_offset
        ]

    def write_of(self, topic: str, partition: int, offset: int) -> tuple[int, ProduceAppended] | None:
        """Return the latest append at an offset, with its time."""
        appends = self._appends[topic, partition]
        index = bisect_right(appends, offset, key=lambda append: append[1].base_offset) - 1
        return (
            appends[index] if index >= 0 and offset < appends[index][1].base_offset + appends[index][1].count else None
        )

    def was_acknowledged(self, batch: ProduceAppended) -> bool:
        """Whether a successful response was sent for a batch."""
        return (batch.topic, batch.partition, batch.base_offset, batch.leader_epoch) in self._acknowledged

    def truncated_writes(self) -> list[tuple[str, ProduceCompleted]]:
        """Return the batches that the program believed stored and a later leader lacked, with the old leader."""
        elections = [event for event in self.events(PartitionRoleChanged) if event.role == "leader"]
        return [
            (node, batch)
            for _, node, batch in self.timed(ProduceCompleted)
            if (batch.is_acknowledged or batch.acks == 0)
            and not batch.duplicate
            and any(
                (new.topic, new.partition) == (batch.topic, batch.partition)
                and new.leader_epoch > batch.leader_epoch
                and new.log_end_offset <= batch.base_offset
                for new in elections
            )
        ]

    def _commit(self, topic: str, partition: int, offset: int, time_us: int) -> None:
        if offset > self.commits.get((topic, partition), [(0, 0)])[-1][1]:
            self.commits.setdefault((topic, partition), []).append((time_us, offset))
            self.recent["commits"] += 1
