"""An in-memory disk that tracks which bytes would survive a power loss.

Only file contents go through the page cache. Creating, truncating, renaming and deleting are durable at once, roughly
as with a journaling file system. Unsynced data becomes durable after the writeback time. In a power loss, a seeded part
of the rest survives, truncated at any byte and sometimes followed by zeros.
"""

from __future__ import annotations

import asyncio
import errno
import sys
from collections import deque
from collections.abc import Callable, Sequence
from random import Random
from typing import NoReturn

from sortedcontainers import SortedList

from fencepost.base.ports import Buffer, DiskError, DiskSpace

SYNC_MS_MIN = 0.2
SYNC_MS_MAX = 2.0
UNLIMITED_BYTES = 2**40
"""The capacity that a disk reports."""

WRITEBACK_MARKS_MAX = 16
"""The resolution at which the age of dirty bytes is tracked, in marks per writeback period."""

WRITEBACK_AGE_MAX = 1 + 1 / WRITEBACK_MARKS_MAX
"""The age at which every byte is durable, in writeback periods."""

OLD_NAME_CHANCE = 0.5
"""The probability that a power loss reverts an unsynced `put`."""

ZEROED_TAIL_CHANCE = 0.1
ZEROED_TAIL_BYTES_MAX = 512


class SimFile:
    """A file's content and the length of its durable prefix."""

    __slots__ = ("content", "durable_bytes", "marks", "modified_s", "syncs")

    def __init__(self) -> None:
        self.content = bytearray()
        self.durable_bytes = 0
        self.modified_s = 0.0
        self.marks: deque[list[float]] = deque()  # [written from this time on, size after]
        self.syncs: list[list[int]] = []  # sizes that running syncs will make durable

    def truncate(self, size_bytes: int) -> None:
        """Truncate the file, and keep pending syncs and writebacks from covering the removed range."""
        del self.content[size_bytes:]
        self.durable_bytes = min(self.durable_bytes, size_bytes)
        for mark in self.marks:
            mark[1] = min(mark[1], size_bytes)
        for sync in self.syncs:
            sync[0] = min(sync[0], size_bytes)

    def written(self, now: float, writeback_s: float) -> None:
        """Record a write. Each new mark also writes back the bytes that are old enough."""
        marks = self.marks
        if marks and now - marks[-1][0] < writeback_s / WRITEBACK_MARKS_MAX:
            marks[-1][1] = len(self.content)
        else:
            self.write_back(now, writeback_s)
            marks.append([now, len(self.content)])

    def write_back(self, now: float, writeback_s: float) -> None:
        """Make old dirty bytes durable. All bytes of a mark count as being as old as its newest one."""
        age_s = writeback_s * WRITEBACK_AGE_MAX
        while self.marks and self.marks[0][0] + age_s <= now:
            self.durable_bytes = max(self.durable_bytes, int(self.marks.popleft()[1]))


class _Files(dict[str, SimFile]):
    """Files by path in the order of their creation, with a sorted index for finding the contents of a directory."""

    def __init__(self, disk_name: str) -> None:
        self._disk_name = disk_name
        self._sorted = SortedList()

    def __missing__(self, path: str) -> NoReturn:
        raise DiskError(errno.ENOENT, f"no such file on {self._disk_name}", path)

    def __setitem__(self, path: str, file: SimFile) -> None:
        if path not in self:
            self._sorted.add(path)
        super().__setitem__(path, file)

    def remove(self, path: str) -> SimFile:
        self._sorted.remove(path)
        return self.pop(path)

    def under(self, prefix: str) -> list[str]:
        return list(self._sorted.irange(prefix, prefix + chr(sys.maxunicode)))


class SimDisk:
    """An in-memory `Disk`. Only the rules of a `FaultyDisk` limit its size."""

    def __init__(
        self,
        name: str,
        rng: Random,
        now: Callable[[], float],
        writeback_ms: float,
        wall_time_s: Callable[[], float] | None = None,
    ) -> None:
        self.has_rotted = False  # bits were flipped, so reads may return data that was never written
        self._name = name
        self._rng = rng
        self._now = now
        self._wall_time_s = wall_time_s or now
        self._writeback_s = writeback_ms / 1000
        self._files = _Files(name)
        self._put: dict[str, tuple[float, bytes | None]] = {}  # unsynced puts: the time and the previous content
        self._used_bytes = 0

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        """Add bytes to a file, which is created if necessary."""
        if path not in self._files:
            self._files[path] = SimFile()
        file = self._files[path]
        for chunk in chunks:
            file.content += chunk
            self._used_bytes += len(chunk)
            file.modified_s = self._wall_time_s()
            file.written(self._now(), self._writeback_s)

    def read(self, path: str, offset: int, size_bytes: int) -> bytes:
        """Return a part of a file."""
        return bytes(memoryview(self._files[path].content)[offset : offset + size_bytes])

    def size(self, path: str) -> int:
        """Return the length, 0 for a file that does not exist."""
        file = self._files.get(path)
        return len(file.content) if file is not None else 0

    def modified_ms(self, path: str) -> int:
        """Return the wall-clock time of the file's last write."""
        return int(self._files[path].modified_s * 1000)

    def truncate(self, path: str, size_bytes: int) -> None:
        """Truncate a file. Raises DiskError if it is shorter than `size_bytes`."""
        file = self._files[path]
        if size_bytes > len(file.content):
            raise DiskError(errno.EINVAL, f"the file has only {len(file.content)} bytes, not {size_bytes}", path)
        self._used_bytes -= len(file.content) - size_bytes
        file.truncate(size_bytes)
        file.modified_s = self._wall_time_s()

    def replace(self, path: str, content: bytes) -> None:
        """Replace a file atomically and durably."""
        old_bytes = self.size(path)
        self._put.pop(path, None)
        file = self._files[path] = SimFile()
        file.content += content
        file.durable_bytes = len(content)
        file.modified_s = self._wall_time_s()
        self._used_bytes += len(content) - old_bytes

    def put(self, path: str, content: bytes) -> None:
        """Replace a file atomically. A power loss may revert this until a file in the same directory is synced."""
        before = bytes(self._files[path].content) if path in self._files else None
        _, before = self._put.get(path, (0.0, before))
        self.replace(path, content)
        self._put[path] = (self._now(), before)

    def exists(self, path: str) -> bool:
        """Whether there is a file of that name, or a directory with a file in it."""
        return path in self._files or bool(self._files.under(f"{path}/"))

    def list(self, directory: str) -> list[str]:
        """Return the names in a directory, sorted."""
        inside = f"{directory.rstrip('/')}/" if directory not in ("", ".", "/") else ""
        names = {name[len(inside) :].split("/", 1)[0]: None for name in self._files.under(inside)}
        return sorted(names)

    def rename(self, source: str, target: str) -> None:
        """Rename a file, or a directory and its contents. Raises DiskError when there is no source."""
        self._settle(source)
        self._settle(target)
        if source in self._files:
            self._used_bytes -= self.size(target)
            self._files[target] = self._files.remove(source)
            return
        inside = f"{source}/"
        moved = self._files.under(inside)
        if not moved:
            raise DiskError(errno.ENOENT, "no such file or directory", source)
        for name in moved:
            self._files[f"{target}/{name[len(inside) :]}"] = self._files.remove(name)

    def delete(self, path: str) -> None:
        """Remove a file, or a directory and its contents."""
        self._settle(path)
        for name in [path] if path in self._files else self._files.under(f"{path}/"):
            self._used_bytes -= len(self._files.remove(name).content)

    def space(self, folder: str = "") -> DiskSpace:
        """Return the capacity and free space."""
        return DiskSpace(f"/{self._name}", UNLIMITED_BYTES, max(0, UNLIMITED_BYTES - self._used_bytes))

    def _settle(self, path: str) -> None:
        """Treat the puts at or below a path as durable, before it is renamed or deleted."""
        for name in (path, *self._files.under(f"{path}/")):
            self._put.pop(name, None)

    async def sync(self, path: str) -> None:
        """After a seeded delay, make the file's current content and the puts in its directory durable.

        Never completes if the process is killed first.
        """
        file = self._files[path]
        directory = path.rpartition("/")[0]
        near = self._files.under(f"{directory}/") if directory else self._put
        beside = {name: self._put[name] for name in near if name in self._put and name.rpartition("/")[0] == directory}
        sync = [len(file.content)]
        file.syncs.append(sync)
        delay_ms = SYNC_MS_MIN + self._rng.random() * (SYNC_MS_MAX - SYNC_MS_MIN)
        try:
            await asyncio.sleep(delay_ms / 1000)
            file.durable_bytes = max(file.durable_bytes, sync[0])
            for name, put in beside.items():
                if self._put.get(name) == put:
                    del self._put[name]
        finally:
            file.syncs = [other for other in file.syncs if other is not sync]

    def lose_power(self) -> None:
        """Simulate a power loss: each file keeps its durable bytes and a seeded part of the rest."""
        now = self._now()
        for file in self._files.values():
            file.write_back(now, self._writeback_s)
            written_bytes = len(file.content)
            survivors = self._rng.randint(file.durable_bytes, written_bytes)
            del file.content[survivors:]
            lost_bytes = written_bytes - survivors
            if lost_bytes and self._rng.random() < ZEROED_TAIL_CHANCE:
                file.content += bytes(self._rng.randint(1, min(lost_bytes, ZEROED_TAIL_BYTES_MAX)))
            self._used_bytes -= written_bytes - len(file.content)
            file.durable_bytes = len(file.content)
            file.marks.clear()
            file.syncs = []
        for path, (put_at, before) in self._put.items():
            if put_at + self._writeback_s > now and self._rng.random() < OLD_NAME_CHANCE:
                self._used_bytes -= len(self._files.remove(path).content)
                if before is not None:
                    file = self._files[path] = SimFile()
                    file.content += before
                    file.durable_bytes = len(before)
                    self._used_bytes += len(before)
        self._put.clear()

    # --- injected corruption ---

    def sizes(self) -> dict[str, tuple[int, int]]:
        """Return each file's length and durable length, by path."""
        for file in self._files.values():
            file.write_back(self._now(), self._writeback_s)
        return {path: (len(file.content), file.durable_bytes) for path, file in self._files.items()}

    def byte(self, path: str, offset: int) -> int | None:
        """Return one byte, or None if the file is missing or too short."""
        file = self._files.get(path)
        return None if file is None or offset >= len(file.content) else file.content[offset]

    def flip(self, path: str, offset: int, mask: int) -> None:
        """XOR one byte with a mask."""
        self._files[path].content[offset] ^= mask
        self.has_rotted = True

    def write(self, path: str, offset: int, content: bytes) -> None:
        """Overwrite bytes in place."""
        self._files[path].content[offset : offset + len(content)] = content

    def cut(self, path: str, size_bytes: int) -> None:
        """Truncate a file."""
        self.truncate(path, size_bytes)

    def clear(self) -> None:
        """Remove every file."""
        self._files = _Files(self._name)
        self._put.clear()
        self._used_bytes = 0
        self.has_rotted = False
