"""The descriptions of state changes in a diagram, where they differ from those in lists of events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.cluster.event_text import Name, Phrase, phrase
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import partition_of
from fencepost.analysis.wording import count, listed
from fencepost.base.ids import NO_NODE
from fencepost.base.trace import events, groups, messages, shares, waits
from fencepost.base.trace.event import Traced, TraceEvent
from fencepost.base.trace.selection import select


def row_phrase(conversation: Conversation, traced: Traced, partition: str) -> Phrase | None:
    """Describe an event. `partition` is the diagram's own, whose name need not be repeated."""
    event, name = traced.event, conversation.name
    match event:
        case events.HighWatermarkAdvanced() if partition:
            return Phrase(f"advances the high watermark to {event.high_watermark}")
        case events.RaftRoleChanged(role="follower") if event.leader >= 0:
            return Phrase(f"follows {name(event.leader)} in term {event.term}")
        case events.RaftVoted() if name(event.candidate) == traced.node:
            return Phrase("votes for itself")
        case events.RecordUnknown() if event.error in events.CLIENT_EXITS:
            return Phrase(f"exits without an outcome for {event.value}", tone="bad")
        case events.StepFired() if step := phrase(event, name):
            operations = (traced.event for traced in select(conversation.trace, waits.OperationRequested))
            details = next(
                (operation.arguments for operation in operations if operation.step == event.step), event.options
            )
            return replace(step, verb=f"{step.verb} {details}".rstrip())
    return _TEXTS.get(type(event), phrase)(event, name)


def _partition_state(event: events.PartitionMetadataApplied, name: Name) -> Phrase:
    leader = "no leader" if event.leader == NO_NODE else f"leader {name(event.leader)}"
    return Phrase(f"records {partition_of(event)}: {leader}, ISR [{', '.join(map(name, event.isr))}]", tone="control")


def _broker_name(broker: int, name: Name) -> str:
    return name(broker) if broker >= 0 else "a bootstrap server"


def _connection(event: waits.ConnectionFailed, name: Name) -> Phrase:
    return Phrase(f"has no connection to {_broker_name(event.broker, name)}: {event.reason}", tone="bad")


_TEXTS: Mapping[type[TraceEvent], Callable[[Any, Name], Phrase | None]] = {
    events.PartitionMetadataApplied: _partition_state,
    events.RaftCommitted: lambda event, _: Phrase(f"commits up to entry {event.index}"),
    events.DiskFailed: lambda event, _: Phrase(
        f"cannot write {partition_of(event)}: its disk {'is full' if event.is_full else 'has failed'}", tone="bad"
    ),
    events.RecordConsumed: lambda event, _: Phrase(f"processes {partition_of(event)}@{event.offset}"),
    shares.ShareRecordProcessed: lambda event, _: Phrase(
        f"{event.acknowledgement}s {partition_of(event)}@{event.offset} in delivery {event.delivery_count}"
    ),
    shares.ShareRecordsAcquired: lambda event, _: Phrase(
        f"locks it for delivery {event.delivery_count} of at most {event.delivery_limit}"
    ),
    shares.ShareStartOffsetStored: lambda event, _: Phrase(f"moves the group's start offset to {event.start_offset}"),
    # In a classic group, one of the members computes the assignment.
    groups.GroupAssigned: lambda event, _: Phrase(
        f"relays to {event.client or event.member} that it gets {listed(event.partitions)}"
    ),
    groups.OffsetRemoved: lambda event, _: Phrase(
        f"removes the committed offset of {event.group}: {event.reason}", tone="bad"
    ),
    waits.ConnectionFailed: _connection,
    waits.ConnectionReset: lambda event, name: Phrase(
        f"loses its connection to {_broker_name(event.broker, name)}: it was reset", tone="bad"
    ),
    waits.WorkloadFailed: lambda event, _: Phrase(event.problem, tone="bad"),
    messages.CaptureInterrupted: lambda *_: Phrase(
        "was interrupted, so messages are missing", tone="bad", subject="the capture"
    ),
    messages.MessagesSkipped: lambda event, _: Phrase(
        f"was too busy to capture {count(event.count, 'message')}", tone="bad"
    ),
}
