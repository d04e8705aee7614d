"""Trace events of external programs that run as scenario clients."""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent

TRACE_RECORDS = "fencepost.trace.records.enable"
"""The config that makes brokers emit `BatchReceived`."""


class ProgramStarted(TraceEvent, frozen=True):
    """An instance of a program was launched. The node of this event, and of its exit, is the program's name."""

    instance: str


class ProgramExited(TraceEvent, frozen=True):
    """An instance ended. `status` is its exit code or negated signal; `requested` means that the run ended it.

    `expired_grace_s` is set if it got SIGKILL because it was still running that long after SIGTERM.
    """

    instance: str
    status: int
    requested: bool
    last_line: str = ""
    expired_grace_s: float | None = None


class RecordsHeld(TraceEvent, frozen=True):
    """A simulated process ended while its handlers had these polled records, or had them in a queue."""

    instance: str
    topic: str
    partition: int
    offsets: tuple[int, ...]


class BatchReceived(TraceEvent, frozen=True):
    """A broker received a batch, which it may yet reject. `content` is the batch in Base64, or empty if it is large.

    The events of its outcome have the same partition and `checksum`.
    """

    client: str
    topic: str
    partition: int
    checksum: int
    acks: int
    content: str = ""
    connection: int = 0
