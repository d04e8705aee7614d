"""Corrupt a node's stored files, simulated or real: torn writes, flipped bits, missing files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from random import Random
from typing import Protocol

from fencepost.base.fault_catalogue import DAMAGES

TORN_BYTES_MAX = 60
"""A record batch has a header of 61 bytes: one that lacks up to so many was written by half."""

LOGS = ("*/[0-9]*.log",)
"""The segments of partitions. A voter's own log is not among them: it cannot be fetched from others."""


class NodeFiles(Protocol):
    """One node's files from outside."""

    def sizes(self) -> Mapping[str, tuple[int, int]]:
        """Each file's length, and how much of it would survive a power loss; by path."""

    def byte(self, path: str, offset: int) -> int | None:
        """Return one byte; None when the file is not there or shorter."""

    def flip(self, path: str, offset: int, mask: int) -> None:
        """Change the bits of one byte that the mask has."""

    def write(self, path: str, offset: int, content: bytes) -> None:
        """Put other bytes in place of those that are there."""

    def delete(self, path: str) -> None:
        """Remove a file."""

    def cut(self, path: str, size_bytes: int) -> None:
        """Shorten a file."""

    def clear(self) -> None:
        """Remove every file."""


VOTERS_OWN = "__cluster_metadata-*"
"""What a controller stores for the quorum: no other node can stand in for its vote, so it does not start without."""


@dataclass(frozen=True, slots=True)
class Flip:
    """One byte that was changed: what to change it back with, if it is still what it was made."""

    path: str
    offset: int
    mask: int
    now: int


def tear(files: NodeFiles, rng: Random) -> None:
    """Cut the end of each log as if power had gone while it was written; what was synced stays."""
    for path, (size_bytes, synced_bytes) in sorted(files.sizes().items()):
        if size_bytes > synced_bytes and fnmatchcase(path, LOGS[0]):
            files.cut(path, max(synced_bytes, size_bytes - rng.randrange(1, TORN_BYTES_MAX + 1)))


def cut_unsynced(files: NodeFiles) -> None:
    """Cut all that was not synced."""
    for path, (size_bytes, synced_bytes) in sorted(files.sizes().items()):
        if size_bytes > synced_bytes:
            files.cut(path, synced_bytes)


def spoil(files: NodeFiles, patterns: Sequence[str], way: str | None, rng: Random) -> str | None:
    """Damage one file, at any byte; return which, None when there is none.

    Its kind is drawn first: of logs there are many, of checkpoints one.
    """
    kinds: dict[str, list[str]] = {}
    for path in sorted(files.sizes()):
        if any(fnmatchcase(path, pattern) for pattern in patterns) or not (patterns or fnmatchcase(path, VOTERS_OWN)):
            kinds.setdefault(path.rpartition("/")[2].lstrip("0123456789"), []).append(path)
    if not kinds:
        return None
    path = rng.choice(kinds[rng.choice(list(kinds))])
    size_bytes = files.sizes()[path][0]
    way = way or rng.choice(DAMAGES)
    position = rng.randrange(size_bytes) if size_bytes else 0
    if way == "missing":
        files.delete(path)
    elif way == "empty" or not size_bytes:
        files.cut(path, 0)
    elif way == "cut":
        files.cut(path, position)
    elif way == "zeros":
        files.write(path, position, bytes(size_bytes - position))
    else:
        files.write(path, position, bytes([(files.byte(path, position) or 0) ^ rng.randrange(1, 256)]))
    return path


def rot_candidates(files: NodeFiles, patterns: Sequence[str]) -> list[tuple[str, int]]:
    """Return the path and size of each file that `rot` can change."""
    wanted = patterns or LOGS
    return [
        (path, size_bytes)
        for path, (size_bytes, _) in sorted(files.sizes().items())
        if size_bytes and any(fnmatchcase(path, pattern) for pattern in wanted)
    ]


def rot(files: NodeFiles, patterns: Sequence[str], count: int, rng: Random) -> tuple[Flip, ...]:
    """Flip `count` bits; none if no file matches."""
    candidates = rot_candidates(files, patterns)
    flips: list[Flip] = []
    for _ in range(count if candidates else 0):
        path, size_bytes = rng.choice(candidates)
        offset, mask = rng.randrange(size_bytes), 1 << rng.randrange(8)
        files.flip(path, offset, mask)
        flips.append(Flip(path, offset, mask, files.byte(path, offset) or 0))
    return tuple(flips)


def restore(files: NodeFiles, flips: Sequence[Flip]) -> None:
    """Flip bits back, where the byte is still there as it was left."""
    for flip in reversed(flips):
        if files.byte(flip.path, flip.offset) == flip.now:
            files.flip(flip.path, flip.offset, flip.mask)
