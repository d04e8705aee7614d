"""The Disk port for real files below one directory, with a cache of open files."""

from __future__ import annotations

import asyncio
import errno
import json
import os
import shutil
from collections import OrderedDict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from fencepost.base.ports import Buffer, DiskError, DiskSpace
from fencepost.runtime.live.files.descriptors import cached_files_max, syncs_max
from fencepost.runtime.live.files.node_paths import NodePaths

UNSYNCED_FILE = ".unsynced.json"
"""The synced size of each file, which a process writes just before an injected power loss."""

_CHUNKS_PER_WRITE_MAX = 512  # IOV_MAX is 1024 on Linux


class LiveDisk:
    """One node's files. A write is in the page cache when the call returns."""

    def __init__(self, root: Path, *, read_only: bool = False) -> None:
        self._root = str(root)
        self._paths = NodePaths(self._root)
        self._read_only = read_only
        self._synced: dict[str, int] = {}  # by opened file: the bytes that survive a power loss
        self._below: dict[str, dict[str, None]] = {}  # by directory: the files of `_synced` below it
        self._put: dict[str, dict[str, None]] = {}  # by directory: files that the next sync there makes durable
        self._descriptors: OrderedDict[str, int] = OrderedDict()
        self._sync_slots = asyncio.Semaphore(syncs_max())

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        """Write all chunks at the end of the file, creating it and its directories when missing."""
        try:  # inlined here and in `read`: a context manager costs a tenth of a small append
            _write_all(self._descriptor(path, create=True), chunks)
        except OSError as error:
            raise self._failure(error, path) from error

    def read(self, path: str, offset: int, size_bytes: int) -> bytes:
        """Return up to `size_bytes` from `offset`; fewer when the file ends before."""
        try:
            descriptor = self._descriptor(path)
            content = os.pread(descriptor, size_bytes, offset)
            while content and len(content) < size_bytes:  # one pread returns 2 GiB at most
                more = os.pread(descriptor, size_bytes - len(content), offset + len(content))
                if not more:
                    break
                content += more
            return content
        except OSError as error:
            raise self._failure(error, path) from error

    def size(self, path: str) -> int:
        """Return the file's length in bytes; 0 when it does not exist."""
        with self._errors(path):
            try:
                descriptor = self._descriptors.get(path)
                return (os.fstat(descriptor) if descriptor is not None else os.stat(self._full(path))).st_size
            except FileNotFoundError:
                return 0

    def modified_ms(self, path: str) -> int:
        """Return the wall-clock time of the file's last write."""
        with self._errors(path):
            return os.stat(self._full(path)).st_mtime_ns // 1_000_000

    def truncate(self, path: str, size_bytes: int) -> None:
        """Truncate the file to `size_bytes`."""
        with self._errors(path):
            os.ftruncate(self._descriptor(path), size_bytes)
            self._synced[path] = min(self._synced.get(path, 0), size_bytes)

    def replace(self, path: str, content: bytes) -> None:
        """Write the whole file atomically and durably."""
        self._write_whole(path, content, is_durable=True)
        with self._errors(path):
            _sync_directory(os.path.dirname(self._full(path)))
        self._put.get(os.path.dirname(path), {}).pop(path, None)

    def put(self, path: str, content: bytes) -> None:
        """Write the whole file atomically; the next sync in its directory makes it durable."""
        self._write_whole(path, content, is_durable=False)
        self._put.setdefault(os.path.dirname(path), {})[path] = None

    def _write_whole(self, path: str, content: bytes, *, is_durable: bool) -> None:
        full = self._full(path)
        scratch = f"{full}.tmp"
        with self._errors(path):
            descriptor = _opened(scratch, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, create=True)
            try:
                _write_all(descriptor, [content])
                if is_durable:
                    os.fsync(descriptor)
            finally:
                os.close(descriptor)
            if path in self._descriptors:
                os.close(self._descriptors.pop(path))  # the rename replaces this file
            os.rename(scratch, full)
            self._set_synced(path, len(content))

    def exists(self, path: str) -> bool:
        """Whether a file or a directory of that name exists."""
        return os.path.exists(self._full(path))

    def list(self, directory: str) -> list[str]:
        """Return the names in a directory, sorted; empty when it does not exist."""
        with self._errors(directory):
            return self._paths.names(directory)

    def rename(self, source: str, target: str) -> None:
        """Rename a file or directory, replacing any file at the target."""
        with self._errors(source):
            self._close_descriptors(source)
            self._close_descriptors(target)
            self._put.pop(source, None)  # the file is being quarantined or deleted
            os.rename(self._full(source), self._full(target))
            self._paths.removed(source)
            for name, synced_bytes in self._pop_synced(source).items():
                self._set_synced(target + name[len(source) :], synced_bytes)

    def delete(self, path: str) -> None:
        """Remove a file, or a directory and its contents. Does nothing if it is missing."""
        full = self._full(path)
        with self._errors(path):
            self._close_descriptors(path)
            self._put.pop(path, None)
            self._pop_synced(path)
            self._paths.removed(path)
            try:
                os.unlink(full)
            except FileNotFoundError:
                return
            except OSError as error:  # EISDIR on Linux, EPERM elsewhere
                if error.errno not in (errno.EISDIR, errno.EPERM):
                    raise
                shutil.rmtree(full)

    def space(self, folder: str = "") -> DiskSpace:
        """Return the root path, and the capacity and free space of the disk that holds a folder."""
        with self._errors(folder):
            usage = os.statvfs(self._full(folder))
        return DiskSpace(self._root, usage.f_blocks * usage.f_frsize, usage.f_bavail * usage.f_frsize)

    async def sync(self, path: str) -> None:
        """Make everything that was appended to the file before this call durable.

        One request can sync thousands of files, so a sync opens its file only when its turn has come. It fails if the
        file was deleted or renamed before that.
        """
        async with self._sync_slots:
            with self._errors(path):
                await self._sync(path)

    async def _sync(self, path: str) -> None:
        # Duplicate the descriptor, because the cache may close its own while the thread is in fsync.
        descriptor = os.dup(self._descriptor(path))
        size_bytes = os.fstat(descriptor).st_size
        directory = os.path.dirname(path)
        put = self._put.pop(directory, {})
        try:
            beside = [self._full(name) for name in put]
            await asyncio.get_running_loop().run_in_executor(None, _sync_and_close, descriptor, beside)
        except OSError:
            self._put[directory] = {**put, **self._put.get(directory, {})}
            raise
        if path in self._synced:  # unless it was deleted meanwhile
            self._synced[path] = max(self._synced[path], min(size_bytes, self.size(path)))

    def note_unsynced(self) -> None:
        """Record the files that have unsynced data, so that the lab can truncate them to simulate a power loss.

        Data that existed when the process started counts as synced. The kernel's own writeback does not.
        """
        rows = {path: synced for path, synced in self._synced.items() if self.size(path) > synced}
        note = self._full(UNSYNCED_FILE)
        Path(f"{note}.new").write_text(json.dumps(rows))
        os.replace(f"{note}.new", note)  # the process may be killed at any moment

    def discard_unsynced_note(self) -> None:
        """Remove the synced sizes that an earlier process recorded. They do not apply to this one."""
        if os.path.exists(note := self._full(UNSYNCED_FILE)):
            os.unlink(note)

    def close(self) -> None:
        """Close all cached descriptors."""
        while self._descriptors:
            os.close(self._descriptors.popitem()[1])

    def _full(self, path: str) -> str:
        return self._paths.full(path)

    def _descriptor(self, path: str, *, create: bool = False) -> int:
        descriptor = self._descriptors.get(path)
        if descriptor is not None:
            self._descriptors.move_to_end(path)
            return descriptor
        if self._read_only:
            descriptor = os.open(self._full(path), os.O_RDONLY | os.O_CLOEXEC)
        else:
            flags = os.O_RDWR | os.O_APPEND | (os.O_CREAT if create else 0)
            descriptor = _opened(self._full(path), flags, create=create)
        self._descriptors[path] = descriptor
        if path not in self._synced:
            self._set_synced(path, os.fstat(descriptor).st_size)
        while len(self._descriptors) > cached_files_max():
            os.close(self._descriptors.popitem(last=False)[1])
        return descriptor

    def _close_descriptors(self, path: str) -> None:
        """Close the cached descriptors at or below a path that is about to be renamed or deleted."""
        for name in (path, *self._below.get(path, ())):
            if name in self._descriptors:
                os.close(self._descriptors.pop(name))

    def _set_synced(self, path: str, synced_bytes: int) -> None:
        if path not in self._synced:
            for directory in _directories_of(path):
                self._below.setdefault(directory, {})[path] = None
        self._synced[path] = synced_bytes

    def _pop_synced(self, path: str) -> dict[str, int]:
        """Remove and return the synced sizes of the files at or below a path."""
        names = (path, *self._below.get(path, ()))
        forgotten = {name: self._synced.pop(name) for name in names if name in self._synced}
        for name in forgotten:
            for directory in _directories_of(name):
                del self._below[directory][name]
                if not self._below[directory]:
                    del self._below[directory]
        return forgotten

    @contextmanager
    def _errors(self, path: str) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise self._failure(error, path) from error

    def _failure(self, error: OSError, path: str) -> DiskError:
        if isinstance(error, DiskError):
            return error
        reason = os.strerror(error.errno) if error.errno else str(error)
        if error.errno == errno.ENOSPC:
            reason = f"{reason}: free some space, or choose another --data-dir"
        return DiskError(error.errno, reason, self._full(path))


def _directories_of(path: str) -> Iterator[str]:
    while "/" in path:
        path = path.rpartition("/")[0]
        yield path


def _write_all(descriptor: int, chunks: Sequence[Buffer]) -> None:
    if len(chunks) == 1 and chunks[0]:  # a log appends one chunk, which needs none of the work below
        written = os.write(descriptor, chunks[0])
        if written == len(chunks[0]):
            return
        chunks = _after(chunks, written)
    left = sum(map(len, chunks))
    while left:
        written = os.writev(descriptor, chunks[:_CHUNKS_PER_WRITE_MAX])
        left -= written
        if left:  # rare: a full disk, very many chunks, or more than 2 GiB
            chunks = _after(chunks, written)


def _after(chunks: Sequence[Buffer], size_bytes: int) -> list[Buffer]:
    """Return the chunks without their first `size_bytes` bytes."""
    remaining: list[Buffer] = []
    for chunk in chunks:
        if size_bytes >= len(chunk):
            size_bytes -= len(chunk)
        else:
            remaining.append(memoryview(chunk)[size_bytes:])
            size_bytes = 0
    return remaining


def _opened(full: str, flags: int, *, create: bool) -> int:
    try:
        return os.open(full, flags | os.O_CLOEXEC, 0o644)
    except FileNotFoundError:
        if not create:
            raise
    os.makedirs(os.path.dirname(full), exist_ok=True)
    return os.open(full, flags | os.O_CLOEXEC, 0o644)


def _sync_and_close(descriptor: int, put: Sequence[str]) -> None:
    """Sync the files written with `put` and their directories, then sync and close the descriptor."""
    try:
        for full in put:
            with suppress(FileNotFoundError):  # deleted meanwhile
                beside = os.open(full, os.O_RDONLY | os.O_CLOEXEC)
                try:
                    os.fsync(beside)
                finally:
                    os.close(beside)
        for directory in dict.fromkeys(os.path.dirname(full) for full in put):
            _sync_directory(directory)
            _sync_directory(os.path.dirname(directory))
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _sync_directory(full: str) -> None:
    descriptor = os.open(full, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        with suppress(OSError):  # some file systems cannot sync a directory
            os.fsync(descriptor)
    finally:
        os.close(descriptor)
