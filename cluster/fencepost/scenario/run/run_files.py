"""Writes the JSON Lines files of a saved run, which are gzipped if the run is long."""

from __future__ import annotations

import gzip
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from pathlib import Path
from typing import TypeVar

from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import decode_lines, encode_lines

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


class EncodedEvents:
    """Events as gzipped JSON Lines, ready to be saved."""

    def __init__(self) -> None:
        self.members: list[bytes] = []
        """Together they form one gzip file."""

    def add(self, events: Sequence[Traced]) -> None:
        """Add one member."""
        self.members.append(gzip.compress(encode_lines(events), compresslevel=1, mtime=0))

    def __iter__(self) -> Iterator[Traced]:
        return chain.from_iterable(map(decode_lines, map(gzip.decompress, self.members)))


def write_events(path: Path, events: Iterable[Traced], *, compress: bool) -> None:
    """Write events as JSON Lines to a file, or to its `.gz` form."""
    if not isinstance(events, EncodedEvents):
        write_chunks(path, map(encode_lines, in_batches(events)), compress=compress)
    elif compress:
        write_chunks(Path(f"{path}.gz"), events.members, compress=False)
    else:
        write_chunks(path, map(gzip.decompress, events.members), compress=False)
