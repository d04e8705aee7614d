"""Records a run's trace events, and a hash of every message and every instant at which something ran.

The hash includes no memory address and no individual callback, because asyncio schedules different callbacks in each
Python version. Runs with the same seed therefore have the same hash everywhere.
"""

from __future__ import annotations

import marshal
from collections.abc import Callable
from hashlib import blake2b
from typing import Protocol

from fencepost.base.trace.events import Traced, TraceEvent

NOTES_PER_BLOCK = 4096
"""Notes are hashed in blocks. A block ends with the first instant that follows this many notes."""


class StepRecorder:
    """A rolling blake2b. `notes` gets each instant, and each message's link and checksum. The loop calls `update`."""

    def __init__(self, *, is_hashing: bool) -> None:
        self.is_hashing = is_hashing
        self.notes: list[str | float] = []
        self._hash = blake2b(digest_size=16)

    def update(self) -> None:
        """Move the complete blocks into the hash. The result does not depend on when this is called."""
        end = NOTES_PER_BLOCK
        while end < len(self.notes):
            if isinstance(self.notes[end], float):  # an instant
                self._hash_block(end + 1)
                end = NOTES_PER_BLOCK
            else:
                end += 1

    def digest(self) -> str:
        """Return the hash of all that was noted, in hexadecimal."""
        self.update()
        self._hash_block(len(self.notes))
        return self._hash.hexdigest() if self.is_hashing else ""

    def _hash_block(self, size: int) -> None:
        self._hash.update(marshal.dumps(self.notes[:size], 2))  # later versions depend on reference counts
        del self.notes[:size]


class _HasElapsedTime(Protocol):
    elapsed_us: int


class TraceRecorder:
    """Passes trace events to subscribers as they happen. The first subscriber collects them in `events`."""

    def __init__(self, clock: _HasElapsedTime) -> None:
        self.events: list[Traced] = []
        self.clock = clock
        self.subscribers: list[Callable[[Traced], None]] = [self.events.append]

    def emit(self, node: str, event: TraceEvent) -> None:
        """Record an event at the current time."""
        traced = Traced(self.clock.elapsed_us, node, event)
        for on_event in self.subscribers:
            on_event(traced)


class SimTracer:
    """The tracer of one node."""

    def __init__(self, recorder: TraceRecorder, node: str, *, enabled: bool = True) -> None:
        self.enabled = enabled
        self._clock, self._subscribers = recorder.clock, recorder.subscribers
        self._node = node

    def emit(self, event: TraceEvent) -> None:
        """Record an event of this node at the current time."""
        if self.enabled:
            traced = Traced(self._clock.elapsed_us, self._node, event)
            for on_event in self._subscribers:
                on_event(traced)
