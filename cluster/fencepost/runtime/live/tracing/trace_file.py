"""A node's trace as JSON lines, which the node writes and the lab reads while it grows.

    trace.jsonl            the segment that is being written
    trace.jsonl.<number>   full segments; the reader deletes each one that it has read
    trace.jsonl.delayed    exists while the node holds events in memory because it cannot write them

Timestamps use the machine's monotonic clock, so the files of all nodes can be merged. An event is written before `emit`
returns, and therefore before any message that it causes. The merge relies on this order.
"""

from __future__ import annotations

import asyncio
import errno
import logging
import os
import time
from contextlib import suppress
from pathlib import Path

from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.trace_lines import encode_lines

TRACE_FILE = "trace.jsonl"

_SEGMENT_BYTES = 1 << 20
_UNREAD_SEGMENTS_MAX = 256
_UNWRITTEN_BYTES_MAX = 16 << 20
_RETRY_S = 0.1
_READ_BYTES = 1 << 20

log = logging.getLogger(__name__)


def monotonic_us() -> int:
    """Microseconds on the machine's monotonic clock."""
    return time.monotonic_ns() // 1000


def remove_trace(path: Path) -> None:
    """Delete all files of a node's trace."""
    with suppress(OSError):  # the node reports a directory that it cannot write
        for file in path.parent.glob(f"{path.name}*"):
            file.unlink()


def _full_segments(path: Path) -> list[Path]:
    return sorted(path.parent.glob(f"{path.name}.[0-9]*"))


def _delay_marker(path: Path) -> Path:
    return path.with_name(f"{path.name}.delayed")


class TraceFile:
    """Appends a node's events. A write error never reaches the node: events are buffered, and dropped past a limit."""

    enabled = True

    def __init__(self, path: Path, node: str, segment_bytes: int = _SEGMENT_BYTES) -> None:
        self._path = path
        self._node = node
        self._segment_bytes = segment_bytes
        self._descriptor: int | None = None
        self._size_bytes = 0
        self._unwritten = bytearray()
        self._retry: asyncio.TimerHandle | None = None
        with suppress(OSError):  # the first write tries again, and reports the error
            self._open()

    def emit(self, event: TraceEvent) -> None:
        """Record an event at the current time."""
        self._append(encode_lines([Traced(monotonic_us(), self._node, event)]))

    def flush(self) -> None:
        """Try again to write the buffered events."""
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None
        if not self._unwritten:
            return
        try:
            while self._unwritten:
                del self._unwritten[: self._write(self._unwritten)]
            _delay_marker(self._path).unlink(missing_ok=True)
        except OSError:
            self._retry_later()

    def close(self) -> None:
        """Write the buffered events if possible, and close the file."""
        self.flush()
        self._unwritten.clear()
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None

    def _append(self, lines: bytes) -> None:
        if self._unwritten:
            if len(self._unwritten) < _UNWRITTEN_BYTES_MAX:
                self._unwritten += lines
            self.flush()
            return
        try:
            if self._size_bytes >= self._segment_bytes:
                self._roll()
            while lines:
                lines = lines[self._write(lines) :]
        except OSError as error:
            log.error("%s is delayed until disk space is available: %s", self._path, error.strerror)
            self._unwritten += lines
            self._retry_later()

    def _retry_later(self) -> None:
        with suppress(OSError):
            _delay_marker(self._path).touch()  # an empty file fits on a full disk
        with suppress(RuntimeError):  # without an event loop, the next event retries
            self._retry = asyncio.get_running_loop().call_later(_RETRY_S, self.flush)

    def _write(self, content: bytes | bytearray) -> int:
        descriptor = self._descriptor
        if descriptor is None:
            descriptor = self._open()
        written = os.write(descriptor, content)
        self._size_bytes += written
        return written

    def _open(self) -> int:
        """Begin a segment. An earlier process's file is not continued, because its last line may be incomplete."""
        self._path.parent.mkdir(parents=True, exist_ok=True)
        if len(_full_segments(self._path)) >= _UNREAD_SEGMENTS_MAX:
            raise OSError(errno.ENOSPC, "too many unread segments")
        with suppress(FileNotFoundError):
            if self._path.stat().st_size:
                self._path.rename(f"{self._path}.{time.monotonic_ns():020d}")
        self._descriptor = os.open(self._path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)
        return self._descriptor

    def _roll(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
        self._descriptor, self._size_bytes = None, 0


class TraceFileReader:
    """Follows a node's trace through its segments. The files need not exist yet."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._marker = _delay_marker(path)
        self._descriptor: int | None = None
        self._partial = b""

    @property
    def is_delayed(self) -> bool:
        """Whether the node has events that it could not write."""
        return os.access(self._marker, os.F_OK)

    def writer_exited(self) -> None:
        """Stop waiting for the events that a node had buffered when its process ended."""
        with suppress(OSError):
            self._marker.unlink()

    def read_lines(self) -> bytes:
        """Return the lines since the last call, without a line that its writer never finished.

        A kill can cut a write short. That event has caused no message, so the trace is complete without it.
        """
        chunks = [self._partial]
        while (descriptor := self._descriptor or self._open()) is not None:
            is_full = self._is_rolled(descriptor)  # before reading: a full segment does not grow any more
            while more := os.read(descriptor, _READ_BYTES):
                chunks.append(more)
            if not is_full:
                break
            if chunks[-1] and not chunks[-1].endswith(b"\n"):
                finished, newline, _ = b"".join(chunks).rpartition(b"\n")
                chunks = [finished + newline]
            for oldest in _full_segments(self.path)[:1]:
                if os.path.samestat(os.fstat(descriptor), oldest.stat()):
                    oldest.unlink()
            self.close()
        lines, newline, self._partial = b"".join(chunks).rpartition(b"\n")
        return lines + newline

    def close(self) -> None:
        """Close the current segment."""
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None

    def _open(self) -> int | None:
        """Open the oldest segment. The active one is opened first, in case the node rolls it meanwhile."""
        with suppress(FileNotFoundError):
            self._descriptor = os.open(self.path, os.O_RDONLY | os.O_CLOEXEC)
        for oldest in _full_segments(self.path)[:1]:
            self.close()
            self._descriptor = os.open(oldest, os.O_RDONLY | os.O_CLOEXEC)
        return self._descriptor

    def _is_rolled(self, descriptor: int) -> bool:
        """Whether the node has begun a later segment than the open one."""
        try:
            return not os.path.samestat(os.fstat(descriptor), os.stat(self.path))
        except FileNotFoundError:
            return False
