"""Writes the JSON Lines files of a saved run, which are gzipped if the run is long."""

from __future__ import annotations

import gzip
import tempfile
import weakref
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import accumulate, chain, islice
from pathlib import Path
from typing import IO, TypeVar

from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import decode_lines, encode_lines

_T = TypeVar("_T")
_BATCH_SIZE = 4096
_MEMBERS_IN_MEMORY = 32


def in_batches(items: Iterable[_T]) -> Iterator[list[_T]]:
    """Return consecutive lists that are small enough to encode at once."""
    remaining = iter(items)
    return iter(lambda: list(islice(remaining, _BATCH_SIZE)), [])


def write_chunks(path: Path, chunks: Iterable[bytes], *, compress: bool) -> None:
    """Write a file, or its `.gz` form."""
    with gzip.open(f"{path}.gz", "wb", compresslevel=1) if compress else path.open("wb") as file:
        for chunk in chunks:
            file.write(chunk)


class EncodedEvents:
    """Events as gzipped JSON Lines, ready to be saved. Those of a long run wait in a temporary file."""

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._sizes: list[int] = []  # sizes of the gzip members in the file
        self._members: list[bytes] = []  # later members, still in memory

    def add(self, events: Sequence[Traced]) -> bytes:
        """Add one gzip member, and return it."""
        member = gzip.compress(encode_lines(events), compresslevel=1, mtime=0)
        self._members.append(member)
        if len(self._members) % _MEMBERS_IN_MEMORY == 0:
            with suppress(OSError):  # without a writable temporary directory, they stay in memory
                self._spill()
        return member

    def _spill(self) -> None:
        if self._file is None:
            self._file = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 - it lives as long as this object
            weakref.finalize(self, self._file.close)
        self._file.seek(sum(self._sizes))
        content = b"".join(self._members)
        if self._file.write(content) == len(content):
            self._sizes += map(len, self._members)
            self._members.clear()

    def members(self) -> Iterator[bytes]:
        """Return the members, which together form one gzip file."""
        for start, size in zip(accumulate(self._sizes, initial=0), self._sizes, strict=False):
            assert self._file is not None
            self._file.seek(start)
            yield self._file.read(size)
        yield from self._members

    def __iter__(self) -> Iterator[Traced]:
        return chain.from_iterable(map(decode_lines, map(gzip.decompress, self.members())))


def write_events(path: Path, events: Iterable[Traced], *, compress: bool) -> None:
    """Write events as JSON Lines to a file, or to its `.gz` form."""
    if not isinstance(events, EncodedEvents):
        write_chunks(path, map(encode_lines, in_batches(events)), compress=compress)
    elif compress:
        write_chunks(Path(f"{path}.gz"), events.members(), compress=False)
    else:
        write_chunks(path, map(gzip.decompress, events.members()), compress=False)
