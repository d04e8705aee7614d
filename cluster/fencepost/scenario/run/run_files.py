"""Writes the JSON Lines files of a saved run, which are gzipped if the run is long."""

from __future__ import annotations

import gzip
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import TypeVar

from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import decode_line, encode_lines

_T = TypeVar("_T")
_BATCH_SIZE = 4096


def in_batches(items: Iterable[_T]) -> Iterator[list[_T]]:
    """Return consecutive lists that are small enough to encode at once."""
    remaining = iter(items)
    return iter(lambda: list(islice(remaining, _BATCH_SIZE)), [])


def write_chunks(path: Path, chunks: Iterable[bytes], *, compress: bool) -> None:
    """Write a file, or its `.gz` form."""
    with gzip.open(f"{path}.gz", "wb", compresslevel=1) if compress else path.open("wb") as file:
        for chunk in chunks:
            file.write(chunk)


class MessageLog:
    """The network messages of a run. No check reads them, so they stay compressed until the run is saved."""

    def __init__(self) -> None:
        self._packed: list[bytes] = []
        self._recent: list[Traced] = []

    def append(self, traced: Traced) -> None:
        """Add a message."""
        self._recent.append(traced)
        if len(self._recent) == _BATCH_SIZE:
            self._packed.append(gzip.compress(encode_lines(self._recent), compresslevel=1, mtime=0))
            self._recent.clear()

    def chunks(self) -> Iterator[bytes]:
        """Yield the messages as JSON Lines."""
        yield from map(gzip.decompress, self._packed)
        yield encode_lines(self._recent)

    def __iter__(self) -> Iterator[Traced]:
        return (decode_line(line) for chunk in self.chunks() for line in chunk.splitlines())

    def __bool__(self) -> bool:
        return bool(self._packed or self._recent)


def event_chunks(events: Iterable[Traced]) -> Iterator[bytes]:
    """Return events as JSON Lines."""
    return events.chunks() if isinstance(events, MessageLog) else map(encode_lines, in_batches(events))
