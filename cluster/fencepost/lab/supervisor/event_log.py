"""Write a running cluster's merged trace to `events.jsonl`, and follow that file from another process."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator
from pathlib import Path

from fencepost.base.trace.events import Traced
from fencepost.base.trace_lines import decode_lines, encode_lines
from fencepost.lab.targets.local.target import LocalTarget

_READ_BYTES = 1 << 20


class EventLog:
    """Writes what a target tells, from its start on."""

    def __init__(self, target: LocalTarget, path: Path) -> None:
        """Raises OSError where no file can be made."""
        self._target = target
        self._path = path
        self._events: list[Traced] = []
        self._writing: asyncio.Handle | None = None
        path.write_bytes(b"")
        target.subscribe(self._on_event)

    def close(self) -> None:
        """Write no more, and remove the file."""
        self._target.unsubscribe(self._on_event)
        if self._writing is not None:
            self._writing.cancel()
        self._path.unlink(missing_ok=True)

    def _on_event(self, traced: Traced) -> None:
        self._events.append(traced)
        if self._writing is None:
            self._writing = asyncio.get_running_loop().call_soon(self._write)  # events arrive in batches

    def _write(self) -> None:
        self._writing = None
        events, self._events = self._events, []
        with self._path.open("ab") as file:
            file.write(encode_lines(events))


def follow_events(path: Path) -> Iterator[list[Traced]]:
    """Yield what a growing file has more than at the last turn; an empty list when it has nothing new."""
    partial = b""
    with path.open("rb") as file:
        while True:
            content = partial + file.read(_READ_BYTES)
            lines, newline, partial = content.rpartition(b"\n")
            yield decode_lines(lines + newline)
            if os.fstat(file.fileno()).st_size < file.tell():  # the cluster was restarted
                return
