"""Decides where output may go: Fencepost replaces or deletes only what it wrote itself.

There are three kinds of output. A command checks each before its work starts, and gets a LabError (usage) otherwise.

    Files in a folder, such as a run's     `require_own`, and then `writing` or `write_own`
    A file that the user names             `require_replaceable`, and then `write_named`
    A file that the user will edit         `require_new`, and then `create`

Each folder has a manifest with the checksums of the files that Fencepost wrote there, so a file that was edited since
counts as the user's. In a folder without one, `output_signatures` recognizes the files by their content.
"""

from __future__ import annotations

import glob
import json
import os
import re
import zlib
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase
from itertools import count
from pathlib import Path

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_signatures import holds_work, recognized_files

MANIFEST = ".fencepost-files.json"

_Checksums = dict[str, int | None]
"""By file name. A pattern has None while its files are being written, so that a killed command still owns them."""

_BLOCK_BYTES = 1 << 20
_NAME_BYTES_MAX = 200
_UNSAFE_NAME = re.compile(r"^\.|^$|[/\\\x00-\x1f\ud800-\udfff]")


def require_own(folder: Path, patterns: Iterable[str], inputs: Iterable[Path] = ()) -> None:
    """Check that the files which match some glob patterns may be replaced. The patterns may name subfolders.

    `inputs` are the files that the command reads. One of them is replaced only if its checksum shows no edit.
    """
    patterns, inputs = list(patterns), list(inputs)
    for parent in sorted({folder / parent for pattern in patterns for parent in Path(pattern).parents}):
        if os.path.lexists(parent) and not parent.is_dir():
            raise LabError(f"{shown(str(parent))} is not a folder.", "Move it, or choose another folder.", USAGE)
    paths = _matches(folder, patterns)
    _reject_foreign([path for path in paths if _is_among(path, inputs) and not _is_in_manifest(path)])
    for parent in dict.fromkeys([folder, *(path.parent for path in paths)]):
        _adopt(parent)
    _reject_foreign([path for path in paths if not _is_in_manifest(path)])


@contextmanager
def writing(folder: Path, patterns: Collection[str]) -> Iterator[None]:
    """Create a folder, and record the files in it that match some patterns as Fencepost's. Raises OSError too."""
    require_own(folder, patterns)
    folder.mkdir(parents=True, exist_ok=True)
    _write_manifest(folder, (_read_manifest(folder) or {}) | dict.fromkeys(patterns))
    try:
        yield
    finally:
        earlier = _read_manifest(folder) or {}
        kept = {name: checksum for name, checksum in earlier.items() if name not in patterns}
        _write_manifest(folder, kept | _checksums(_matches(folder, patterns)))


def write_own(path: Path, content: str | bytes) -> None:
    """Write one file of an output folder. Raises OSError too."""
    with writing(path.parent, [glob.escape(path.name)]):
        path.write_bytes(content.encode(errors="backslashreplace") if isinstance(content, str) else content)


def remove_own(folder: Path, patterns: Iterable[str]) -> None:
    """Delete the matching files that Fencepost wrote, and leave the others. Raises OSError."""
    for path in [path for path in _matches(folder, patterns) if _is_own(path)]:
        path.unlink()


def free_path(path: Path) -> Path:
    """Return the path, or a numbered one such as `lost.2.svg` if the user has a file there."""
    for number in count(1):
        candidate = path if number == 1 else path.with_suffix(f".{number}{path.suffix}")
        if not os.path.lexists(candidate) or _is_own(candidate):
            break
    return candidate


def safe_name(name: str, reserved: Collection[str] = ()) -> str:
    """Return a name from a user's file as one component of a path. An unsafe or reserved one gets a checksum."""
    encoded = name.encode(errors="backslashreplace")
    if not _UNSAFE_NAME.search(name) and len(encoded) <= _NAME_BYTES_MAX and name.lower() not in reserved:
        return name
    words = re.findall(r"[A-Za-z0-9]+", name[: _NAME_BYTES_MAX // 2])
    return "-".join([*words, f"{zlib.crc32(encoded):08x}"])


def require_replaceable(path: Path, inputs: Iterable[Path] = ()) -> None:
    """Check that a file which the user named is none of the command's `inputs`, and holds no work of the user's."""
    if _is_among(path, inputs):
        raise LabError(f"{path} is also an input, and would be overwritten.", "Choose another name.", USAGE)
    if path.is_file() and holds_work(path) and not _is_in_manifest(path):
        raise LabError(f"{path} already exists, and holds something else.", "Choose another name, or delete it.", USAGE)


def require_folder_of(path: Path) -> None:
    """Check that a file can be created."""
    if not path.parent.is_dir():
        raise LabError(f"The folder of {path} does not exist.", "Create it, or choose another place.", USAGE)


def write_named(path: Path, text: str, encoding: str = "utf-8") -> None:
    """Write a file that the user named."""
    with _writable(path):
        path.write_text(text, encoding=encoding)


def write_page(path: Path, page: str) -> None:
    """Check and write a report that a Python test named, and create its folder. Raises OSError too."""
    require_replaceable(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    write_named(path, page)


def require_new(path: Path) -> None:
    """Check that nothing is in the way of a file that the user will edit."""
    if os.path.lexists(path):
        raise LabError(f"{path} already exists.", "Choose another name, or delete it.", USAGE)


def create(path: Path, text: str) -> None:
    """Write a file that the user will edit, and that is therefore never replaced."""
    require_new(path)
    with _writable(path), path.open("x", encoding="utf-8") as file:
        file.write(text)


@contextmanager
def _writable(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise LabError(f"{path} cannot be written: {error.strerror}.", "Choose another place.", USAGE) from None


def _reject_foreign(paths: Collection[Path]) -> None:
    if paths:
        names = shown(", ".join(map(str, paths)), 300)
        cause = f"The output would replace files that Fencepost did not write, or that were edited since: {names}."
        raise LabError(cause, "Choose another folder, or move them.", USAGE)


def _matches(folder: Path, patterns: Iterable[str]) -> list[Path]:
    return sorted({folder / name for pattern in patterns for name in glob.glob(pattern, root_dir=folder)})


def _is_among(path: Path, others: Iterable[Path]) -> bool:
    return path.exists() and any(other.exists() and path.samefile(other) for other in others)


def _is_own(path: Path) -> bool:
    if _read_manifest(path.parent) is None:
        return path in recognized_files(path.parent)
    return _is_in_manifest(path)


def _is_in_manifest(path: Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    checksums = _read_manifest(path.parent) or {}
    is_unfinished = any(checksum is None and fnmatchcase(path.name, name) for name, checksum in checksums.items())
    return is_unfinished or (path.name in checksums and checksums[path.name] == _checksum(path))


def _adopt(folder: Path) -> None:
    """Write the manifests of a folder from an earlier release, before the files that identify it are replaced."""
    if _read_manifest(folder) is not None:
        return
    files = recognized_files(folder)
    for parent in sorted({path.parent for path in files}):
        if _read_manifest(parent) is None:
            found = (path for path in files | recognized_files(parent) if path.parent == parent)
            _write_manifest(parent, _checksums(found))


def _checksums(paths: Iterable[Path]) -> _Checksums:
    return {path.name: _checksum(path) for path in paths if path.is_file()}


def _checksum(path: Path) -> int:
    checksum = 0
    with path.open("rb") as file:
        while block := file.read(_BLOCK_BYTES):
            checksum = zlib.crc32(block, checksum)
    return checksum


def _read_manifest(folder: Path) -> _Checksums | None:
    """Return None if the manifest is missing, or if a full disk has cut it short."""
    try:
        checksums = json.loads((folder / MANIFEST).read_bytes())
    except (FileNotFoundError, NotADirectoryError, ValueError):
        return None
    return checksums if isinstance(checksums, dict) else None


def _write_manifest(folder: Path, checksums: _Checksums) -> None:
    (folder / MANIFEST).unlink(missing_ok=True)  # it may be a link in a folder that someone sent
    (folder / MANIFEST).write_text(json.dumps(checksums, sort_keys=True) + "\n", encoding="utf-8")
