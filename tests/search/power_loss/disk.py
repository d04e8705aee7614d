"""A disk that reports each of its changes, and lists what a power loss could leave of it.

As in the simulator, only appended bytes and `put` can be lost. Creating, truncating, renaming and deleting are durable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from posixpath import dirname

from tests.doubles.memory_disk import MemoryDisk

from fencepost.base.ports import Buffer


class WatchedDisk(MemoryDisk):
    def __init__(self) -> None:
        super().__init__()
        self.on_change: Callable[[str], None] = lambda _operation: None
        self._before_put: dict[str, bytes | None] = {}

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        super().append(path, chunks)
        self.on_change(f"append {path}")

    def truncate(self, path: str, size_bytes: int) -> None:
        super().truncate(path, size_bytes)
        self.on_change(f"truncate {path}")

    def replace(self, path: str, content: bytes) -> None:
        self._settle(path)
        super().replace(path, content)
        self.on_change(f"replace {path}")

    def put(self, path: str, content: bytes) -> None:
        self._before_put.setdefault(path, bytes(self.files[path]) if path in self.files else None)
        super().replace(path, content)
        self.on_change(f"put {path}")

    def rename(self, source: str, target: str) -> None:
        self._settle(source)
        super().rename(source, target)
        self.on_change(f"rename {source}")

    def delete(self, path: str) -> None:
        if self.exists(path):
            self._settle(path)
            super().delete(path)
            self.on_change(f"delete {path}")

    def sync_now(self, path: str) -> None:
        super().sync_now(path)
        self._before_put = {name: old for name, old in self._before_put.items() if dirname(name) != dirname(path)}
        self.on_change(f"sync {path}")

    def _settle(self, path: str) -> None:
        self._before_put = {
            name: old for name, old in self._before_put.items() if not f"{name}/".startswith(f"{path}/")
        }

    def after_kill(self) -> WatchedDisk:
        """Return a copy that still has the page cache."""
        copy = self._with_contents({})
        copy.synced, copy._before_put = dict(self.synced), dict(self._before_put)
        return copy

    def after_total_loss(self) -> WatchedDisk:
        return self._with_contents(self._durable_contents())

    def after_partial_losses(self) -> Iterator[tuple[str, WatchedDisk]]:
        """Yield the disks on which one unsynced file is lost, is torn, or is the only one to survive."""
        durable = self._durable_contents()
        for path, content in durable.items():
            yield f"{path} is lost", self._with_contents({path: content})
            yield f"only {path} survives", self._with_contents(durable | {path: bytes(self.files[path])})
            middle = (len(content or b"") + len(self.files[path])) // 2
            yield f"{path} is torn", self._with_contents({path: bytes(self.files[path][:middle]) + bytes(3)})

    def _durable_contents(self) -> dict[str, bytes | None]:
        """Return what is certain to remain of each file with unsynced changes."""
        sizes = {path: self.synced.get(path, 0) for path in self.files}
        tails = {path: bytes(self.files[path][:size]) for path, size in sizes.items() if size < len(self.files[path])}
        return tails | self._before_put

    def _with_contents(self, contents: Mapping[str, bytes | None]) -> WatchedDisk:
        copy = WatchedDisk()
        copy.files = {path: bytearray(each) for path, each in {**self.files, **contents}.items() if each is not None}
        copy.synced = {path: len(content) for path, content in copy.files.items()}
        return copy
