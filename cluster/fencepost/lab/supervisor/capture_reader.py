"""Follows the messages of a running cluster through its supervisor. The capture ends soon after the last poll."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import NamedTuple

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import GAP_EVENTS
from fencepost.analysis.sequence.live_messages import LiveMessages, MessageNumbering, NumberedMessage
from fencepost.analysis.sequence.starting_state import starting_state
from fencepost.base.limits import CAPTURE_BUFFER_BYTES_MAX
from fencepost.base.trace.events import Traced
from fencepost.base.trace.messages import CaptureInterrupted, MessageCaptured
from fencepost.base.trace.selection import select
from fencepost.base.trace_lines import decode_lines
from fencepost.lab.supervisor.client import send_command


class _Poll(NamedTuple):
    events: list[Traced]
    messages: list[NumberedMessage]
    size_bytes: int


class CaptureReader:
    """Times count from its creation. It and `poll` raise LabError if the cluster is not running."""

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        start = send_command(cluster, "messages")
        self._position: int = start["position"]
        self._zero_us: int = start["time_us"]
        self._now_us = self._zero_us
        self._clock_error_us = 0
        self._state = decode_lines(start["events"].encode())
        self._numbering = MessageNumbering()
        self._polls: deque[_Poll] = deque()
        self._pinned: list[_Poll] = []
        self._has_evicted = False

    def poll(self) -> Conversation:
        """Return what has happened since the last poll."""
        response = send_command(self._cluster, "messages", position=self._position)
        self._position = response["position"]
        events: list[Traced] = []
        if response["has_gap"]:
            events.append(Traced(self._now_us, "lab", CaptureInterrupted()))
            self._numbering.interrupt()
        events += decode_lines(response["events"].encode())
        self._now_us = events[-1].time_us if events else self._now_us
        self._clock_error_us = response["clock_error_us"]
        messages = [self._numbering.number(traced) for traced in select(events, MessageCaptured)]
        changes = [traced for traced in events if not isinstance(traced.event, MessageCaptured)]
        poll = _Poll(changes, messages, len(response["events"]))
        if events:
            self._polls.append(poll)
        while sum(kept.size_bytes for kept in self._polls) > CAPTURE_BUFFER_BYTES_MAX:
            evicted = self._polls.popleft()
            self._has_evicted = True
            if not self._pinned:
                self._state = starting_state([*self._state, *evicted.events])
        return self._conversation([poll])

    def pin(self) -> None:
        """Keep what is buffered now, besides the latest messages. It replaces what was pinned before."""
        self._pinned = list(self._polls)
        self._polls.clear()

    def recent(self) -> Conversation:
        """Return all that is still buffered."""
        return self._conversation([*self._pinned, *self._polls])

    def seconds_of_last(self, count: int) -> float:
        """Return the time from which there are at most this many messages."""
        times_us = [captured.message.time_us for poll in self._polls for captured in poll.messages]
        return self._conversation([]).seconds(min(times_us[-count:], default=self._zero_us))

    def _conversation(self, polls: Iterable[_Poll]) -> Conversation:
        trace, messages = list(self._state), []
        for poll in polls:
            trace += poll.events
            messages += poll.messages
        has_gaps = any(select(trace, *GAP_EVENTS))
        limitation = "The capture has gaps, so messages may be missing." if has_gaps else ""
        if self._has_evicted:
            limitation += " The buffer is full, so older messages were discarded."
        if self._clock_error_us:
            limitation += (
                f" Times of other hosts may be off by {self._clock_error_us / 1000:.1f} ms, which can reorder rows."
            )
        return Conversation(trace, LiveMessages(messages), limitation=limitation.strip(), zero_us=self._zero_us)
