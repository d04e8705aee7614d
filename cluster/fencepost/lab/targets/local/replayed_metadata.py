"""Leaves out the history that a restarted node replays from its metadata log.

A watcher that attached late knows the metadata only from some offset on. Older records would look like changes: topics
would appear and be deleted, and earlier leaders would return. Of those, only the ones that still held at that offset
are kept, because they show that the node has caught up.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from msgspec.structs import replace

from fencepost.base.trace.events import (
    BrokerStateChanged,
    NodeReady,
    PartitionMetadataApplied,
    TopicConfigApplied,
    TopicDeleted,
    TraceEvent,
)

_TopicMetadata = PartitionMetadataApplied | TopicConfigApplied


@dataclass(frozen=True, slots=True)
class KnownMetadata:
    """The metadata at one offset. Each of the `events` has that offset."""

    offset: int = -1
    events: frozenset[TraceEvent] = frozenset()

    @staticmethod
    def of_state(state: Iterable[TraceEvent]) -> KnownMetadata:
        """Return the metadata among the events with which a node describes its current state."""
        events = [event for event in state if isinstance(event, _TopicMetadata | BrokerStateChanged)]
        return KnownMetadata(max((event.metadata_offset for event in events), default=-1), frozenset(events))


class ReplayFilter:
    """Follows one process from its start."""

    def __init__(self, metadata: KnownMetadata) -> None:
        self._known = metadata
        self._reported_topics: set[str] = set()
        self._has_caught_up = False

    def keeps(self, event: TraceEvent) -> bool:
        """Whether the process's next event belongs in the trace."""
        self._has_caught_up = self._has_caught_up or isinstance(event, NodeReady)
        if self._has_caught_up or not isinstance(event, _TopicMetadata | TopicDeleted):
            return True
        is_old = event.metadata_offset <= self._known.offset
        if isinstance(event, TopicDeleted):
            # Records that are applied together all get the last one's offset, so an old deletion can look new.
            return not is_old and event.topic in self._reported_topics
        if is_old and replace(event, metadata_offset=self._known.offset) not in self._known.events:
            return False
        self._reported_topics.add(event.topic)
        return True
