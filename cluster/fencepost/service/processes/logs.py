"""Follow the log files that programs append to, limit their size, and mask secrets in them."""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from functools import cache
from pathlib import Path

from fencepost.lab.tasks import cancel_on_exit
from fencepost.service.processes.masking import NO_MASK, Mask
from fencepost.service.processes.process import Instance

_LIMIT_BYTES = 8 << 20
_POLL_S = 0.02
_READ_BYTES_MAX = 256 << 10
"""Per poll, so that a flood of output cannot delay the faults."""

_COLOR = re.compile(r"\x1b\[[0-9;]*m")
_NOTICE = b"\n[Fencepost removed the middle of this log, which had reached its size limit.]\n"


def trim_log(path: Path, limit_bytes: int = _LIMIT_BYTES) -> None:
    """Keep the start and the end of a log that is too large. Its writer must have opened it in append mode."""
    kept = limit_bytes // 4
    with suppress(FileNotFoundError), path.open("r+b") as log:  # a program that has not started has no log
        if log.seek(0, os.SEEK_END) > limit_bytes:
            log.seek(-kept, os.SEEK_END)
            tail = log.read(kept)
            log.seek(kept)
            log.write(_NOTICE + tail)
            log.truncate()


def mask_log(path: Path, mask: Mask) -> None:
    """Mask what no reader has seen in a log whose writer has ended."""
    content = path.read_bytes()
    if (masked := mask.in_bytes(content)) != content:
        path.write_bytes(masked)


class LogReader:
    """Reads the lines that are appended to a log, trims it, and masks them in the file at once."""

    def __init__(self, path: Path, limit_bytes: int = _LIMIT_BYTES, mask: Mask = NO_MASK) -> None:
        self._path = path
        self._mask = mask
        self._limit_bytes = limit_bytes
        self._position = 0

    def new_lines(self) -> list[str]:
        """Return the complete lines since the last call. Those that are unread when the log is trimmed are skipped."""
        size = self._path.stat().st_size
        if size == self._position:
            return []
        with self._path.open("rb") as log:
            log.seek(self._position)
            content = log.read(_READ_BYTES_MAX)
        if b"\n" in content or len(content) < _READ_BYTES_MAX:
            content = content[: content.rfind(b"\n") + 1]
        if (masked := self._mask.in_bytes(content)) != content:
            with self._path.open("r+b") as log:
                log.seek(self._position)
                log.write(masked)
        self._position += len(content)
        if size > self._limit_bytes:
            trim_log(self._path, self._limit_bytes)
            self._position = self._path.stat().st_size
        return _COLOR.sub("", masked.decode(errors="replace")).expandtabs(4).splitlines()


@asynccontextmanager
async def followed_logs(instances: Sequence[Instance], on_line: Callable[[str, str], None]) -> AsyncIterator[None]:
    """Report each new line of some instances' logs, with the name of its process if there are several."""
    reader_of = cache(LogReader)

    def read() -> None:
        for instance in instances:
            for part, path in instance.logs.items() if instance.is_launched else ():
                source = f"{instance.name if len(instances) > 1 else ''} {part}".strip()
                with suppress(FileNotFoundError):  # the program may delete its own log
                    for line in reader_of(path, mask=instance.mask).new_lines():
                        on_line(source, line)

    async def keep_reading() -> None:
        while True:
            await asyncio.sleep(_POLL_S)
            read()

    try:
        async with cancel_on_exit(asyncio.create_task(keep_reading())):
            yield
    finally:
        read()
