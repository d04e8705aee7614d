"""Saves the files in a test's `tmp_path`, so that a control run does not find what the first run wrote."""

from __future__ import annotations

from pathlib import Path


class SavedFiles:
    """Can return the regular files and the directories in a folder to their present state."""

    def __init__(self, folder: Path | None) -> None:
        self._folder = folder
        self._contents = self._read()

    def restore(self) -> None:
        """Undo the changes since. A file is rewritten in place, because a fixture may have it open."""
        now = self._read()
        for path in sorted(now.keys() - self._contents.keys(), reverse=True):
            if path.is_file():
                path.unlink()
            elif not any(path.iterdir()):
                path.rmdir()
        for path, content in self._contents.items():
            if content is None:
                path.mkdir(exist_ok=True)
            elif content != now.get(path):
                path.write_bytes(content)

    def _read(self) -> dict[Path, bytes | None]:
        """Return each file's content, and None for each directory. Links may lead outside, and are left alone."""
        paths = sorted(path for path in self._folder.rglob("*") if not path.is_symlink()) if self._folder else []
        directories = dict.fromkeys(path for path in paths if path.is_dir())
        return directories | {path: path.read_bytes() for path in paths if path.is_file()}
