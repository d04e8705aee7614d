"""Keeps a run's network messages until the run is saved.

Most runs only write them to a file, so they are kept as the compressed lines of that file. Even an idle cluster sends
heartbeats, so those of a long run go to a temporary file.
"""

from __future__ import annotations

import os
import weakref
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain, count
from operator import attrgetter
from tempfile import TemporaryFile
from typing import IO

from fencepost.base import lazy_cramjam as cramjam
from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import decode_lines, encode_lines

_BLOCK_SIZE = 8192
_BLOCKS_IN_MEMORY = 8


class MessageLog:
    """An append-only log of message events. Iterating returns equal events, not the same objects."""

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._blocks: list[bytes | tuple[int, int]] = []  # each block, or its offset and size in the file
        self._block_ends_us: list[int] = []
        self._decoded: tuple[int, list[Traced]] = -1, []
        self._tail: list[Traced] = []

    def append(self, traced: Traced) -> None:
        """Add an event."""
        self._tail.append(traced)
        if len(self._tail) >= _BLOCK_SIZE:
            block = bytes(cramjam.zstd.compress(encode_lines(self._tail), level=1))
            self._blocks.append(block if len(self._blocks) < _BLOCKS_IN_MEMORY else self._spill(block))
            self._block_ends_us.append(traced.time_us)
            self._tail = []

    def chunks(self) -> Iterator[bytes]:
        """Yield the events as JSON Lines, many at a time."""
        yield from map(self._read, range(len(self._blocks)))
        if self._tail:
            yield encode_lines(self._tail)

    def follow(self) -> Iterator[Traced | None]:
        """Yield every event, including those that are appended later, and None whenever there is no new one."""
        for number in count():
            block = self._tail if number == len(self._blocks) else list(decode_lines(self._read(number)))
            for position in range(_BLOCK_SIZE):
                while position == len(block):
                    yield None
                yield block[position]

    def since(self, time_us: float) -> Iterator[tuple[int, Traced]]:
        """Yield the events from a time on, each with its position."""
        for number in range(bisect_left(self._block_ends_us, time_us), len(self._blocks) + 1):
            if number < len(self._blocks) and number != self._decoded[0]:
                self._decoded = number, decode_lines(self._read(number))
            block = self._tail if number == len(self._blocks) else self._decoded[1]
            first = bisect_left(block, time_us, key=attrgetter("time_us"))
            yield from enumerate(block[first:], number * _BLOCK_SIZE + first)

    def _spill(self, block: bytes) -> bytes | tuple[int, int]:
        """A full or read-only disk must not cost the run its verdict, so the block then stays in memory."""
        with suppress(OSError):
            if self._file is None:
                self._file = TemporaryFile(buffering=0)  # noqa: SIM115 - it lives as long as the log
                weakref.finalize(self, self._file.close)
            offset = self._file.seek(0, os.SEEK_END)
            if self._file.write(block) == len(block):
                return offset, len(block)
        return block

    def _read(self, number: int) -> bytes:
        block = self._blocks[number]
        if isinstance(block, tuple):
            assert self._file is not None
            offset, size = block
            self._file.seek(offset)
            block = self._file.read(size)
        return bytes(cramjam.zstd.decompress(block))

    def __bool__(self) -> bool:
        return bool(self._blocks or self._tail)

    def __iter__(self) -> Iterator[Traced]:
        return chain.from_iterable(map(decode_lines, self.chunks()))
