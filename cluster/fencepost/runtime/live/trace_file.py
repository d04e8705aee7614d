"""Writes a node's trace as JSON lines, in a file that is read while it grows.

Timestamps use the machine's monotonic clock, so the files of all nodes can be merged. An event is written before `emit`
returns, and therefore before any message that it causes. The merge relies on this order.
"""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Iterable
from pathlib import Path

from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.trace_lines import encode_lines

TRACE_FILE = "trace.jsonl"

log = logging.getLogger(__name__)


def monotonic_us() -> int:
    """Microseconds on the machine's monotonic clock."""
    return time.monotonic_ns() // 1000


class TraceFile:
    """Appends a node's events."""

    enabled = True

    def __init__(self, path: Path, node: str) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._path = path
        self._node = node
        self._descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)
        self._unwritten = b""  # while the disk is full

    def emit(self, event: TraceEvent) -> None:
        """Record what happened, now."""
        self._write(self._unwritten + encode_lines([Traced(monotonic_us(), self._node, event)]))

    def emit_at(self, events: Iterable[tuple[int, TraceEvent]]) -> None:
        """Record what happened at the times that are given."""
        self._write(self._unwritten + encode_lines([Traced(time_us, self._node, event) for time_us, event in events]))

    def flush(self) -> None:
        """Write what found no room before."""
        if self._unwritten:
            self._write(self._unwritten)

    def _write(self, content: bytes) -> None:
        was_behind = bool(self._unwritten)
        try:
            while content:
                content = content[os.write(self._descriptor, content) :]
        except OSError as error:  # a node works on without its trace
            if not was_behind:
                log.error("%s is delayed until disk space is available: %s", self._path, error.strerror)
        self._unwritten = content

    def close(self) -> None:
        """Write what found no room before, and be done."""
        self.flush()
        os.close(self._descriptor)
