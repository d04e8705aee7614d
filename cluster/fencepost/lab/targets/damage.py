"""Corrupt a node's stored files, simulated or real: torn writes, flipped bits, missing files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from random import Random
from typing import Protocol

from msgspec import Struct

from fencepost.base.fault_catalogue import DAMAGES
from fencepost.base.log_dirs import is_selected

TORN_BYTES_MAX = 60
"""A batch header has 61 bytes, so cutting up to this many leaves a partial batch."""

LOGS = ("*/[0-9]*.log",)
"""Partition segments. A voter's Raft log is excluded, because it cannot be fetched from other nodes."""


class NodeFiles(Protocol):
    """External access to one node's files."""

    def sizes(self) -> Mapping[str, tuple[int, int]]:
        """Return each file's length and durable length, by path."""

    def byte(self, path: str, offset: int) -> int | None:
        """Return one byte, or None if the file is missing or too short."""

    def flip(self, path: str, offset: int, mask: int) -> None:
        """XOR one byte with a mask."""

    def write(self, path: str, offset: int, content: bytes) -> None:
        """Overwrite bytes in place."""

    def delete(self, path: str) -> None:
        """Remove a file."""

    def cut(self, path: str, size_bytes: int) -> None:
        """Truncate a file."""

    def clear(self) -> None:
        """Remove every file."""


QUORUM_STATE_FILES = "__cluster_metadata-*"
"""A controller's quorum state. No other node can restore its vote, so it does not start without these files."""


class Flip(Struct, frozen=True):
    """A corrupted byte, with what is needed to restore it if it has not changed since."""

    path: str
    offset: int
    mask: int
    now: int


def tear(files: NodeFiles, rng: Random) -> None:
    """Truncate the tail of each log, as a power loss during a write would. Synced data is kept."""
    for path, (size_bytes, synced_bytes) in sorted(files.sizes().items()):
        if size_bytes > synced_bytes and fnmatchcase(path, LOGS[0]):
            files.cut(path, max(synced_bytes, size_bytes - rng.randrange(1, TORN_BYTES_MAX + 1)))


def wipe(files: NodeFiles, folders: Sequence[str]) -> None:
    """Remove the files of some log directories' folders, or else all files."""
    if not folders:
        files.clear()
        return
    for path in sorted(files.sizes()):
        if is_selected(path, (), folders):
            files.delete(path)


def cut_unsynced(files: NodeFiles) -> None:
    """Truncate all unsynced data."""
    for path, (size_bytes, synced_bytes) in sorted(files.sizes().items()):
        if size_bytes > synced_bytes:
            files.cut(path, synced_bytes)


def spoil(
    files: NodeFiles, patterns: Sequence[str], way: str | None, rng: Random, folders: Sequence[str] = ()
) -> str | None:
    """Corrupt one file at a random position and return its path, or None if no file matches or changes.

    The kind of file is drawn first, so that the many logs do not crowd out the single checkpoint.
    """
    kinds: dict[str, list[str]] = {}
    for path in sorted(files.sizes()):
        if is_selected(path, patterns, folders) and (patterns or not fnmatchcase(path, QUORUM_STATE_FILES)):
            kinds.setdefault(path.rpartition("/")[2].lstrip("0123456789"), []).append(path)
    if not kinds:
        return None
    path = rng.choice(kinds[rng.choice(list(kinds))])
    size_bytes = files.sizes()[path][0]
    way = way or rng.choice(DAMAGES)
    position = rng.randrange(size_bytes) if size_bytes else 0
    if way == "missing":
        files.delete(path)
    elif not size_bytes:
        return None
    elif way == "empty":
        files.cut(path, 0)
    elif way == "cut":
        files.cut(path, position)
    elif way == "zeros":
        files.write(path, position, bytes(size_bytes - position))
    else:
        files.write(path, position, bytes([(files.byte(path, position) or 0) ^ rng.randrange(1, 256)]))
    return path


def rot_candidates(files: NodeFiles, patterns: Sequence[str], folders: Sequence[str] = ()) -> list[tuple[str, int]]:
    """Return the path and size of each file that `rot` can change."""
    wanted = patterns or LOGS
    return [
        (path, size_bytes)
        for path, (size_bytes, _) in sorted(files.sizes().items())
        if size_bytes and is_selected(path, wanted, folders)
    ]


def rot(
    files: NodeFiles, patterns: Sequence[str], count: int, rng: Random, folders: Sequence[str] = ()
) -> tuple[Flip, ...]:
    """Flip `count` bits; none if no file matches."""
    candidates = rot_candidates(files, patterns, folders)
    flips: list[Flip] = []
    for _ in range(count if candidates else 0):
        path, size_bytes = rng.choice(candidates)
        offset, mask = rng.randrange(size_bytes), 1 << rng.randrange(8)
        files.flip(path, offset, mask)
        flips.append(Flip(path, offset, mask, files.byte(path, offset) or 0))
    return tuple(flips)


def restore(files: NodeFiles, flips: Sequence[Flip]) -> None:
    """Restore the flipped bytes that have not changed since."""
    for flip in reversed(flips):
        if files.byte(flip.path, flip.offset) == flip.now:
            files.flip(flip.path, flip.offset, flip.mask)
