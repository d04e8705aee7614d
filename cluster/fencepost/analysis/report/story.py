"""Build the story of one record from a trace: where it was stored and replicated, and what removed it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Any, NamedTuple, get_args

from msgspec import Struct

from fencepost.analysis.cluster.event_text import step_text
from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.logs.record_paths import RecordPath, record_paths
from fencepost.analysis.report.result import RecordStory, StoryEntry
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    ABORTED,
    CLIENT_EXITS,
    NodeFaulted,
    PartitionMetadataApplied,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    StepEnded,
    StepFired,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND

_ENDS = {"killed": "is killed", "stopped": "is stopped", "powered-off": "loses power", "paused": "is paused"}
_CIRCUMSTANCES = ("fault", "healed")
"""Entries that matter only if something happens to the record afterwards."""

_ProducerEvent = RecordSent | RecordAcknowledged | RecordFailed | RecordUnknown
_StepEvent = StepFired | StepEnded
_KINDS = get_args(_ProducerEvent | _StepEvent | RecordConsumed | PartitionMetadataApplied)


class ObservedAppend(Struct, frozen=True):
    """Identifies a record from an external producer by its client ID and the time of the leader's append."""

    client: str
    time_us: int


def build_story(
    trace: Sequence[Traced],
    partition: TopicPartition,
    offsets: Sequence[int],
    value: str,
    start_us: int,
    *,
    observed: ObservedAppend | None = None,
    epochs: Mapping[int, int] | None = None,
    incarnation: int | None = None,
) -> RecordStory:
    """Return the story of a value that was seen at the given offsets, in seconds since `start_us`.

    The leader epoch of the append distinguishes the record's copies from another record that reuses its offset.
    `epochs` has it by offset, for the copies whose epoch no acknowledgement shows. `incarnation` is needed if the
    topic was recreated.
    """
    all_reports: Iterable[Traced[Any]] = select(trace, RecordSent, RecordAcknowledged)
    reports = [traced for traced in all_reports if traced.event.value == value]
    sent_us = observed.time_us if observed else min((traced.time_us for traced in reports), default=inf)
    in_logs: list[_LogEntry] = []
    for offset in offsets:
        paths = [
            path
            for path in record_paths(trace, partition, offset)
            if incarnation in (None, path.incarnation) and path.append.time_us >= sent_us
        ]
        if own := _own_path(paths, reports, (epochs or {}).get(offset)):
            in_logs += _log_entries(
                own, is_only_copy=len(offsets) == 1 and _has_followers(trace, own), has_history=observed is None
            )
            in_logs += _reuse(own, paths[paths.index(own) + 1 :])
    builder = _StoryBuilder(partition, in_logs, value, start_us, observed)
    for traced in _select(trace, incarnation, *_KINDS, *(type(entry.traced.event) for entry in in_logs)):
        builder.on_event(traced)
    return RecordStory(str(partition), tuple(offsets), value, builder.entries())


def _select(trace: Sequence[Traced], incarnation: int | None, *kinds: type[TraceEvent]) -> Iterable[Traced]:
    """Select events, except those about other incarnations. A producer's are kept, as a send can outlast a topic."""
    if incarnation is None:
        return select(trace, *kinds)
    return (
        traced
        for traced, number in with_incarnations(trace, *kinds)
        if number in (None, incarnation) or isinstance(traced.event, _ProducerEvent)
    )


def _has_followers(trace: Sequence[Traced], path: RecordPath) -> bool:
    """Whether the partition had more than one replica when a record was appended."""
    append = path.append.event
    replicas = [
        state.event.replicas
        for state in select(trace, PartitionMetadataApplied)
        if (state.event.topic, state.event.partition) == (append.topic, append.partition)
        if state.time_us <= path.append.time_us
    ]
    return not replicas or len(replicas[-1]) > 1


def _own_path(paths: Sequence[RecordPath], reports: Sequence[Traced], epoch: int | None) -> RecordPath | None:
    """Choose among the records of one offset: the last one before the acknowledgement, or else the one of an epoch.

    A record can get the same offset twice: from a leader that fails before replicating it, and from the next leader
    when the producer retries.
    """
    for acknowledged in select(reports, RecordAcknowledged):
        for path in reversed(paths):
            if path.offset == acknowledged.event.offset and path.append.time_us <= acknowledged.time_us:
                return path
    return next((path for path in paths if epoch in (None, path.epoch)), None)


def _producer_entry(event: _ProducerEvent) -> tuple[str, str]:
    """Return the kind and the text of a workload's entry."""
    if isinstance(event, RecordSent):
        return "sent", "sends it"
    if isinstance(event, RecordAcknowledged):
        return "acknowledged", "receives the acknowledgement" if event.offset >= 0 else "counts it as delivered"
    if isinstance(event, RecordFailed):
        return "failed", "aborts its transaction" if event.error == ABORTED else "receives an error"
    ending = "exits" if event.error in CLIENT_EXITS else "gives up"
    return "unknown", f"{ending} without knowing the outcome"


class _LogEntry(NamedTuple):
    """An entry about a replica. Its subject is `node`, or else the event's node."""

    traced: Traced
    kind: str
    action: str
    node: str = ""


def _log_entries(path: RecordPath, *, is_only_copy: bool, has_history: bool) -> Iterator[_LogEntry]:
    """Describe a path. A broker's response is listed only if no history shows what the producer received."""
    is_alone = is_only_copy
    for kind, traced in path.changes:
        event = traced.event
        match kind:
            case "appended":
                yield _LogEntry(
                    traced, kind, f"appends it at offset {path.offset} as leader (leader epoch {path.epoch})"
                )
            case "replicated":
                is_alone = False
                yield _LogEntry(traced, kind, f"replicates offset {path.offset}")
            case "completed" if not has_history:
                yield _response_entry(traced)
            case "faulted":
                yield _fault_entry(traced, is_alone=is_alone)
            case "truncated":
                yield _LogEntry(traced, kind, f"truncates its log to offset {event.to_offset}, removing it")
            case "missing":
                yield _LogEntry(traced, "truncated", "no longer has it on disk")
            case "deleted" if event.reason != "leader":
                yield _LogEntry(traced, kind, f"deletes offsets below {event.log_start_offset} ({event.reason})")
            case "topic-deleted":
                yield _LogEntry(traced, "deleted", "deletes the topic")
                return
            case "elected-without" if event.log_end_offset <= path.offset and traced.time_us >= path.append.time_us:
                yield _LogEntry(traced, "elected", f"becomes leader without it (leader epoch {event.leader_epoch})")


def _reuse(path: RecordPath, later: Sequence[RecordPath]) -> Iterator[_LogEntry]:
    """Describe the next append at a record's offset, if there is one."""
    for successor in later[:1]:
        if path.offset_in(successor.produced) == path.offset:
            yield _LogEntry(successor.append, "appended", f"appends the producer's retry at offset {path.offset}")
        else:
            yield _LogEntry(successor.append, "overwritten", f"reuses offset {path.offset} for another record")


def _fault_entry(traced: Traced[NodeFaulted], *, is_alone: bool) -> _LogEntry:
    event = traced.event
    if event.state not in _ENDS:
        return _LogEntry(traced, "healed", f"is {event.state}", event.target)
    ending = "exits" if event.reason else _ENDS[event.state]
    return _LogEntry(
        traced, "fault", ending + (" before any follower has fetched it" if is_alone else ""), event.target
    )


def _response_entry(traced: Traced[ProduceCompleted]) -> _LogEntry:
    event = traced.event
    client, acks = shown(event.client), "all" if event.acks < 0 else event.acks
    if event.is_acknowledged:
        return _LogEntry(traced, "acknowledged", f"acknowledges it to {client} (acks={acks})")
    if event.responded:
        return _LogEntry(traced, "failed", f"responds to {client} with {event.error}")
    return _LogEntry(traced, "unknown", f"sends {client} no response")


class _StoryBuilder:
    """Puts the entries about replicas in the order of the trace, among those about clients and steps."""

    def __init__(
        self,
        partition: TopicPartition,
        in_logs: Sequence[_LogEntry],
        value: str,
        start_us: int,
        observed: ObservedAppend | None,
    ) -> None:
        self._partition = partition
        self._in_logs: defaultdict[Traced, list[_LogEntry]] = defaultdict(list)
        for entry in in_logs:
            of_event = self._in_logs[entry.traced]
            if entry not in of_event:  # one event can do the same to both copies of a record
                of_event.append(entry)
        self._value = value
        self._start_us = start_us
        self._observed = observed
        self._entries: list[StoryEntry] = []
        self._active_faults: dict[str, StoryEntry] = {}
        self._fault_texts: dict[str, str] = {}
        self._readers: set[str] = set()
        self._metadata: PartitionMetadataApplied | None = None

    def entries(self) -> tuple[StoryEntry, ...]:
        """Return the story, without the faults that came after the last change to the record."""
        passive = (*_CIRCUMSTANCES, "replicated", "consumed")
        last = max((index for index, entry in enumerate(self._entries) if entry.kind not in passive), default=0)
        return tuple(
            entry for index, entry in enumerate(self._entries) if index <= last or entry.kind not in _CIRCUMSTANCES
        )

    def on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, _ProducerEvent):
            if event.value == self._value and self._observed is None:
                self._add(traced, *_producer_entry(event))
        elif isinstance(event, RecordConsumed):
            if event.value == self._value and self._observed is None and traced.node not in self._readers:
                self._readers.add(traced.node)
                self._add(traced, "consumed", "reads it")
        elif isinstance(event, _StepEvent):
            self._on_step(traced, event)
        elif isinstance(event, PartitionMetadataApplied):
            self._on_metadata(traced, event)
        else:
            for entry in self._in_logs.pop(traced, ()):
                if self._observed is not None and not self._entries:
                    self._add(traced, "sent", "sends it", shown(self._observed.client))
                self._add(*entry)

    def _entry(self, traced: Traced, kind: str, node: str, text: str) -> StoryEntry:
        return StoryEntry((traced.time_us - self._start_us) / US_PER_SECOND, kind, node, text, traced)

    def _add(self, traced: Traced, kind: str, action: str, node: str = "") -> None:
        if not self._entries:
            self._entries += self._active_faults.values()
        node = node or traced.node
        self._entries.append(self._entry(traced, kind, node, f"{node} {action}"))

    def _on_step(self, traced: Traced, event: StepFired | StepEnded) -> None:
        if isinstance(event, StepFired):
            kind = kind_of(event.action)
            if not (kind.spares_processes or kind.damages_disk):
                return
            text = self._fault_texts[event.step] = step_text(event)
            entry = self._entry(traced, "fault", traced.node, f"Fault begins: {text}")
            if kind.spares_processes:
                self._active_faults[event.step] = entry
        elif self._active_faults.pop(event.step, None):
            entry = self._entry(traced, "healed", traced.node, f"Fault ends: {self._fault_texts[event.step]}")
        else:
            return
        if self._entries:
            self._entries.append(entry)

    def _on_metadata(self, traced: Traced, event: PartitionMetadataApplied) -> None:
        """Show a reassignment when the first node applies it. It changes which brokers have the record."""
        previous = self._metadata
        if (event.topic, event.partition) != self._partition or (
            previous and event.metadata_offset <= previous.metadata_offset
        ):
            return
        self._metadata = event
        if (
            previous
            and self._entries
            and (previous.is_reassigning, {*previous.replicas}) != (event.is_reassigning, {*event.replicas})
        ):
            verb = "begins" if event.is_reassigning else "ends"
            self._entries.append(
                self._entry(traced, "fault", traced.node, f"A reassignment of {self._partition} {verb}")
            )
