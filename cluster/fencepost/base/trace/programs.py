"""Trace events of external programs that run as scenario clients. The event's node is the program's name."""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent


class ProgramStarted(TraceEvent, frozen=True):
    """An instance of a program was launched."""

    instance: str


class ProgramExited(TraceEvent, frozen=True):
    """An instance ended. `status` is its exit code or negated signal; `requested` means that the run ended it."""

    instance: str
    status: int
    requested: bool
    last_line: str = ""
