"""The events and gaps of a run that is evaluated afterwards."""

from __future__ import annotations

from dataclasses import dataclass, field

from fencepost.base.trace.event import Traced


@dataclass(frozen=True, slots=True)
class TraceGap:
    """Events of a node from `since_us` to `until_us` may be missing or out of order."""

    until_us: int
    cause: str
    node: str = ""
    since_us: int = 0
    is_open: bool = False
    """Whether the node was still unreachable when the recording ended."""


@dataclass(slots=True)
class TraceRecording:
    """All events with their own times, in the order of delivery, and all gaps."""

    events: list[Traced] = field(default_factory=list)
    gaps: list[TraceGap] = field(default_factory=list)
    clock_error_us: int = 0
    """How far the clocks of the nodes' hosts may differ."""
    estimated_until_us: int = 0
    """Until when an event may precede its causes on other nodes."""
