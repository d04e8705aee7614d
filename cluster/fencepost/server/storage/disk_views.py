"""Views of a node's disk: one of several log directories, and the access that one open log has."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Coroutine, Sequence
from errno import EBADF

from fencepost.base.ports import Buffer, Disk, DiskError, DiskSpace


class _DiskView(ABC):
    """A `Disk` that passes every path through `_resolve`."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk

    @abstractmethod
    def _resolve(self, path: str) -> str:
        """Return the path on the underlying disk."""

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        self._disk.append(self._resolve(path), chunks)

    def read(self, path: str, offset: int, size_bytes: int) -> bytes:
        return self._disk.read(self._resolve(path), offset, size_bytes)

    def size(self, path: str) -> int:
        return self._disk.size(self._resolve(path))

    def modified_ms(self, path: str) -> int:
        return self._disk.modified_ms(self._resolve(path))

    def truncate(self, path: str, size_bytes: int) -> None:
        self._disk.truncate(self._resolve(path), size_bytes)

    def replace(self, path: str, content: bytes) -> None:
        self._disk.replace(self._resolve(path), content)

    def put(self, path: str, content: bytes) -> None:
        self._disk.put(self._resolve(path), content)

    def exists(self, path: str) -> bool:
        return self._disk.exists(self._resolve(path))

    def list(self, directory: str) -> list[str]:
        return self._disk.list(self._resolve(directory))

    def rename(self, source: str, target: str) -> None:
        self._disk.rename(self._resolve(source), self._resolve(target))

    def delete(self, path: str) -> None:
        self._disk.delete(self._resolve(path))

    def space(self, folder: str = "") -> DiskSpace:
        return self._disk.space(self._resolve(folder))

    def sync(self, path: str) -> Coroutine[object, object, None]:
        return self._disk.sync(self._resolve(path))


class FolderDisk(_DiskView):
    """A `Disk` whose paths are relative to `folder`."""

    def __init__(self, disk: Disk, folder: str) -> None:
        super().__init__(disk)
        self._folder = folder

    def _resolve(self, path: str) -> str:
        return f"{self._folder}/{path}" if path else self._folder


class RevocableDisk(_DiskView):
    """The only way in which a log reaches its files. Once it is revoked, every operation raises DiskError.

    Files are addressed by name, and a later log can get the same name: a topic is created again, or a replica returns.
    A task that still holds the earlier log after an `await` would otherwise read and write the files of the later one.
    """

    def __init__(self, disk: Disk) -> None:
        super().__init__(disk)
        self.is_revoked = False

    def _resolve(self, path: str) -> str:
        if self.is_revoked:
            raise DiskError(EBADF, "the log is no longer open", path)
        return path

    def check_access(self, path: str) -> None:
        """Raise DiskError if this view has been revoked."""
        self._resolve(path)
