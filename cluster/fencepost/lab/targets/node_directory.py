"""A live node's data files, as disk faults see them. Its own log and trace are excluded."""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import msgspec

from fencepost.lab.errors import LabError
from fencepost.runtime.desktop_files import is_desktop_file
from fencepost.runtime.live.files.disk import UNSYNCED_FILE
from fencepost.runtime.live.files.node_paths import NodePaths, path_of
from fencepost.runtime.live.processes.launch_spec import LOG_FILE
from fencepost.runtime.live.tracing.trace_file import TRACE_FILE

_DIAGNOSTIC_FILES = (LOG_FILE, TRACE_FILE, UNSYNCED_FILE)
_OF_THE_VOLUME = ("lost+found", ".gitkeep", ".gitignore")


class NodeDirectory:
    """A node's files, with the interface that `damage` uses."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def sizes(self) -> Mapping[str, tuple[int, int]]:
        """Return each file's length and synced length, as its last process recorded; by default all is synced."""
        synced = self._synced_sizes()
        by_path: dict[str, tuple[int, int]] = {}
        for file in sorted(self._root.rglob("*")):
            path = path_of(file.relative_to(self._root).as_posix())
            if (
                not path.startswith(_DIAGNOSTIC_FILES)
                and path not in _OF_THE_VOLUME
                and not is_desktop_file(file.name)
                and file.is_file()
            ):
                with suppress(FileNotFoundError):  # the running node may delete files
                    size_bytes = file.stat().st_size
                    by_path[path] = size_bytes, min(size_bytes, synced.get(path, size_bytes))
        return by_path

    def _synced_sizes(self) -> dict[str, int]:
        """An empty note is one that an earlier release was killed before writing. Raises LabError for a damaged one."""
        note = self._root / UNSYNCED_FILE
        content = note.read_bytes() if note.exists() else b""
        try:
            return msgspec.json.decode(content or b"{}", type=dict[str, int])
        except msgspec.DecodeError as error:
            raise LabError(f"{note} is damaged: {error}.", "Delete it. All data then counts as synced.") from None

    def byte(self, path: str, offset: int) -> int | None:
        """Return one byte, or None if the file is missing or too short."""
        try:
            with self._file(path).open("rb") as file:
                file.seek(offset)
                content = file.read(1)
        except FileNotFoundError:
            return None
        return content[0] if content else None

    def flip(self, path: str, offset: int, mask: int) -> None:
        """XOR one byte with a mask."""
        before = self.byte(path, offset)
        if before is not None:
            with self._file(path).open("r+b") as file:
                file.seek(offset)
                file.write(bytes([before ^ mask]))

    def write(self, path: str, offset: int, content: bytes) -> None:
        """Overwrite bytes in place."""
        with self._file(path).open("r+b") as file:
            file.seek(offset)
            file.write(content)

    def delete(self, path: str) -> None:
        """Remove a file."""
        self._file(path).unlink()

    def cut(self, path: str, size_bytes: int) -> None:
        """Truncate a file."""
        os.truncate(self._file(path), size_bytes)

    def clear(self) -> None:
        """Remove all of the node's files."""
        for entry in self._root.iterdir():
            if entry.name in _OF_THE_VOLUME:
                continue
            if entry.is_dir() and not entry.is_symlink():  # the image has links in /kafka
                shutil.rmtree(entry)
            elif not entry.name.startswith(_DIAGNOSTIC_FILES):
                entry.unlink()

    def _file(self, path: str) -> Path:
        return Path(NodePaths(str(self._root)).full(path))
