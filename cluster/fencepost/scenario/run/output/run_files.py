"""Writes the JSON Lines files of a saved run, which are gzipped if the run is long."""

from __future__ import annotations

import gzip
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import TypeVar

from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import encode_lines
from fencepost.scenario.run.output.message_log import MessageLog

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


def write_events(path: Path, events: Iterable[Traced], *, compress: bool) -> None:
    """Write events as JSON Lines to a file, or to its `.gz` form."""
    chunks = events.chunks() if isinstance(events, MessageLog) else map(encode_lines, in_batches(events))
    write_chunks(path, chunks, compress=compress)
