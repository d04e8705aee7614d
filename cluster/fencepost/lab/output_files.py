"""Decides where output may go: Fencepost replaces or deletes only what it wrote, and never what the command reads.

A command checks all its outputs after it has read its inputs and before its work starts. The checks create nothing, so
a rejected command has changed nothing. There are four kinds of output:

    Files in a folder, such as a run's     `require_folder`, and then `writing` or `write_own`
    Markdown or HTML that the user names   `require_replaceable`, and then `write_signed`
    Any other file that the user names     `require_replaceable`, and then `write_with_receipt`
    A file that the user will edit         `require_new`, and then `create`

`require_places` checks that named files can be written, and that no two outputs collide.

An earlier result must not pass for this command's, however the command ends. So work that leads to a verdict runs
inside `replacing` or `replacing_named`, which remove that result first, and restore it only if the input is rejected.

`authorship` knows which files Fencepost wrote. Any other file is the user's, including one that was edited since.
`text_files` knows which files the command reads.
"""

from __future__ import annotations

import errno
import glob
import os
import re
import shutil
import tempfile
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from fnmatch import fnmatchcase
from itertools import count, takewhile
from pathlib import Path

from fencepost.base.plain_text import shown
from fencepost.lab.authorship import (
    HIDDEN_MANIFEST,
    MANIFEST,
    checksums_of,
    has_receipt,
    has_signature,
    is_in_manifest,
    read_manifest,
    signed,
    write_manifest,
    write_receipt,
)
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError
from fencepost.lab.text_files import is_input

_NAME_BYTES_MAX = 200
_UNSAFE_NAME = re.compile(r"^\.|^$|[/\\\x00-\x1f\ud800-\udfff]")
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


def require_folder(folder: Path, patterns: Collection[str]) -> None:
    """Check that the files which match some patterns may be replaced, and can be written. Raises OSError too."""
    require_own(folder, patterns)
    _require_writable(folder, patterns)
    _require_room(folder, patterns)


def _require_writable(folder: Path, patterns: Collection[str]) -> None:
    for path in filter(_is_replaceable, _matches(folder, patterns)):
        with _writable(path, COULD_NOT_START):
            path.open("ab").close()


def _require_room(folder: Path, patterns: Collection[str]) -> None:
    nearest = next(filter(Path.exists, (folder, *folder.parents)))
    for parent in (nearest, *_matches(folder, _parents(patterns))):
        with _writable(parent, COULD_NOT_START):
            _try_writing_in(parent)


def require_own(folder: Path, patterns: Iterable[str]) -> None:
    """Check that the files which match some glob patterns may be replaced. The patterns may name subfolders."""
    patterns = list(patterns)
    for parent in (folder, *_matches(folder, _parents(patterns))):
        if os.path.lexists(parent) and not parent.is_dir():
            raise LabError(f"{shown(str(parent))} is not a folder.", "Move it, or choose another folder.", USAGE)
    paths = _matches(folder, patterns)
    for path in paths:
        reject_input(path, "Choose another folder.")
    if foreign := [path for path in paths if not is_in_manifest(path)]:
        names = shown(", ".join(map(str, foreign)), 300)
        cause = f"The output would replace files that Fencepost did not write, or that were edited since: {names}."
        if read_manifest(foreign[0].parent) is None:
            cause = f"The output would replace files that no {MANIFEST} lists as Fencepost's: {names}."
        raise LabError(cause, "Choose another folder, or move them.", USAGE)


def require_places(files: Iterable[Path | None], folder: Path | None = None, patterns: Collection[str] = ()) -> None:
    """Check that a command's named files can be written, and that each place has only one output.

    The command will also create `folder`, and write the files in it that match `patterns`.
    """
    folders = [] if folder is None else [_real(folder), *_real(folder).parents]
    taken = list(folders)
    for path in filter(None, files):
        place = _real(path)
        if place in taken or (folder is not None and _is_part_of(place, _real(folder), patterns)):
            raise LabError(f"{path} is also another output of this command.", "Give each a name of its own.", USAGE)
        if place.is_file() or not os.path.exists(path):  # several outputs may share a terminal or a pipe
            taken.append(place)
        if path.parent.exists() or _real(path.parent) not in folders:
            require_folder_of(path)


def is_usage_error(error: Exception) -> bool:
    """Whether an error rejects the command's input."""
    return isinstance(error, LabError) and error.exit_code == USAGE


@contextmanager
def replacing(
    folder: Path, patterns: Collection[str], is_rejection: Callable[[Exception], bool] = is_usage_error
) -> Iterator[Callable[[], None]]:
    """Remove Fencepost's files that match some patterns, and check that new ones can be written. Raises OSError too.

    If the block ends with a rejection, or calls the function that this yields, the folder is restored. That keeps any
    file that the user has written or edited in the meantime.
    """
    _require_writable(folder, patterns)
    with ExitStack() as stack:
        try:
            restore = stack.enter_context(_backup(folder, patterns))
        finally:  # a full disk has no room for the backup
            with _writable(folder, COULD_NOT_START):
                remove_own(folder, patterns)
        _require_room(folder, patterns)
        try:
            yield restore
        except Exception as error:
            if is_rejection(error):
                restore()
            raise


@contextmanager
def replacing_named(path: Path | None, is_rejection: Callable[[Exception], bool] = is_usage_error) -> Iterator[None]:
    """Empty a file that `require_replaceable` has accepted, and restore it if the block ends with a rejection."""
    if path is None or not path.is_file():
        yield
        return
    with _writable(path):
        earlier = path.read_bytes()
        path.write_bytes(b"")
    try:
        yield
    except Exception as error:
        if is_rejection(error) and path.is_file() and path.stat().st_size == 0:
            path.write_bytes(earlier)
        raise


@contextmanager
def _backup(folder: Path, patterns: Collection[str]) -> Iterator[Callable[[], None]]:
    """Copy Fencepost's files that match some patterns, and yield a function that restores the folder."""
    parents = _parents(patterns)
    manifests = [f"{parent}/{name}" for parent in parents for name in (MANIFEST, HIDDEN_MANIFEST)]
    earlier_files = [*filter(_is_replaceable, _matches(folder, patterns)), *_matches(folder, manifests)]
    earlier_folders = _matches(folder, parents)
    missing_folders = list(takewhile(lambda path: not path.exists(), (folder, *folder.parents)))

    def restore() -> None:
        remove_own(folder, patterns)
        for manifest in _matches(folder, manifests):
            manifest.unlink()
        for path, copy in copies.items():
            if not os.path.lexists(path):
                shutil.copy2(copy, path)
        added = [path for path in _matches(folder, parents) if path not in earlier_folders]
        for path in (*reversed(added), *missing_folders):
            with suppress(OSError):  # it was never created, or has other files
                path.rmdir()

    with tempfile.TemporaryDirectory(prefix="fencepost-backup-") as scratch:
        copies = {path: shutil.copy2(path, Path(scratch, str(index))) for index, path in enumerate(earlier_files)}
        yield restore


@contextmanager
def writing(folder: Path, patterns: Collection[str]) -> Iterator[None]:
    """Create a folder, and record the files in it that match some patterns as Fencepost's. Raises OSError too."""
    require_own(folder, patterns)
    folder.mkdir(parents=True, exist_ok=True)
    write_manifest(folder, (read_manifest(folder) or {}) | dict.fromkeys(patterns))
    try:
        yield
    finally:
        earlier = read_manifest(folder) or {}
        kept = {name: checksum for name, checksum in earlier.items() if name not in patterns}
        write_manifest(folder, kept | checksums_of(_matches(folder, patterns)))


def write_own(path: Path, content: str | bytes) -> None:
    """Write one file of an output folder. Raises OSError too."""
    with writing(path.parent, [glob.escape(path.name)]):
        path.write_bytes(content.encode(errors="backslashreplace") if isinstance(content, str) else content)


def remove_own(folder: Path, patterns: Iterable[str]) -> None:
    """Delete the matching files that Fencepost wrote, and leave the others. Raises OSError."""
    for path in [path for path in _matches(folder, patterns) if _is_replaceable(path)]:
        path.unlink()


def empty_own(path: Path) -> None:
    """Empty a file that `write_with_receipt` wrote, and leave any other. Raises OSError."""
    if path.is_file() and has_receipt(path) and not is_input(path):
        path.write_bytes(b"")


def own_files(folder: Path) -> list[Path]:
    """Return the files in a folder and its subfolders that Fencepost may replace."""
    return list(filter(_is_replaceable, sorted(folder.rglob("*"))))


def free_path(path: Path, companions: Callable[[Path], Iterable[str]] = lambda _: ()) -> Path:
    """Return the path, or a numbered one such as `lost.2.svg` if the user has a file there.

    `companions` returns the patterns of the files that are written beside a path, and must be free too.
    """
    for number in count(1):
        candidate = path if number == 1 else path.with_suffix(f".{number}{path.suffix}")
        if all(map(_is_replaceable, _matches(path.parent, [glob.escape(candidate.name), *companions(candidate)]))):
            break
    return candidate


def safe_name(name: str, reserved: Collection[str] = ()) -> str:
    """Return a name from a user's file as one component of a path. An unsafe or reserved one gets a checksum."""
    encoded = name.encode(errors="backslashreplace")
    if not _UNSAFE_NAME.search(name) and len(encoded) <= _NAME_BYTES_MAX and name.lower() not in (*reserved, MANIFEST):
        return name
    words = re.findall(r"[A-Za-z0-9]+", name[: _NAME_BYTES_MAX // 2])
    return "-".join([*words, f"{zlib.crc32(encoded):08x}"])


def require_replaceable(path: Path) -> None:
    """Check that a file which the user named is no input of the command, and is new, empty or an earlier output."""
    reject_input(path)
    with _writable(path):
        has_content = path.is_file() and path.stat().st_size > 0
        if has_content and not has_receipt(path) and not has_signature(path):
            cause = f"{path} already exists, and Fencepost did not write it, or it was edited since."
            raise LabError(cause, "Choose another name, or delete it.", USAGE)


def require_folder_of(path: Path) -> None:
    """Check that a file can be created or written."""
    if not path.parent.is_dir():
        raise LabError(f"The folder of {path} does not exist.", "Create it, or choose another place.", USAGE)
    with _writable(path):
        if path.is_file():
            path.open("ab").close()
        elif not path.exists():
            _try_writing_in(path.parent)


def write_named(path: Path, text: str, encoding: str = "utf-8") -> None:
    """Write a file without checking whose it is. If the disk is full, the file keeps its content."""
    content = text.encode(encoding)
    with _writable(path):
        if path.is_file():
            _overwrite(path, content)
        elif os.path.lexists(path):  # such as a pipe or /dev/stdout
            path.write_bytes(content)
        else:
            _write_new(path, content)


def is_signed(path: Path) -> bool:
    """Whether a file is as `write_signed` left it."""
    with _writable(path):
        return path.is_file() and has_signature(path)


def write_signed(path: Path, text: str) -> None:
    """Write Markdown or HTML that ends with its checksum, in a comment. It may have changed since it was checked."""
    require_replaceable(path)
    write_named(path, signed(text))


def write_with_receipt(path: Path, text: str, encoding: str = "utf-8") -> None:
    """Write a file that has no room for a signature. It may have changed since it was checked."""
    require_replaceable(path)
    write_named(path, text, encoding)
    if path.is_file():
        write_receipt(path)


def reject_input(path: Path, remedy: str = "Choose another name.") -> None:
    """Check that a file is no input of the command."""
    if is_input(path):
        raise LabError(f"{shown(str(path), 300)} is also an input, and would be overwritten.", remedy, USAGE)


def append_named(path: Path, text: str) -> None:
    """Add to a file that other programs write too."""
    with _writable(path), path.open("ab") as file:
        file.write(text.encode())


def write_page(path: Path, page: str) -> None:
    """Check and write a page that the user named, and create its folder. Raises OSError too."""
    path.parent.mkdir(parents=True, exist_ok=True)
    write_signed(path, page)


def require_new(path: Path) -> None:
    """Check that nothing is in the way of a file that the user will edit."""
    if os.path.lexists(path):
        raise LabError(f"{path} already exists.", "Choose another name, or delete it.", USAGE)


def create(path: Path, text: str) -> None:
    """Write a file that the user will edit, and that is therefore never replaced."""
    require_new(path)
    with _writable(path):
        _write_new(path, text.encode())


def _write_new(path: Path, content: bytes) -> None:
    """Leave no partial file, which would be in the way of the next attempt."""
    path.touch(exist_ok=False)
    try:
        path.write_bytes(content)
    except OSError:
        path.unlink()
        raise


def _overwrite(path: Path, content: bytes) -> None:
    """Grow the file before changing it. Renaming another file would break its links and its mounts."""
    size = path.stat().st_size
    try:
        with path.open("ab") as file:
            file.write(content[size:])
    except OSError:
        os.truncate(path, size)
        raise
    with path.open("r+b") as file:
        file.write(content)
        file.truncate()


def _try_writing_in(folder: Path) -> None:
    with tempfile.TemporaryFile(dir=folder) as file:
        file.write(b"\n")


@contextmanager
def _writable(path: Path, exit_code: int = USAGE) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        cause = f"{path} cannot be written: {error.strerror}."
        if error.errno in _NO_ROOM:  # no mistake of the user's, so no earlier result is restored
            raise LabError(cause, "Free disk space, or choose another place.", COULD_NOT_START) from None
        raise LabError(cause, "Choose another place.", exit_code) from None


def _real(path: Path) -> Path:
    return Path(os.path.realpath(path))  # `Path.resolve` raises for a loop of links


def _is_part_of(place: Path, folder: Path, patterns: Collection[str]) -> bool:
    """Whether a folder's output needs a place for one of its files, subfolders or manifests."""
    if not place.is_relative_to(folder):
        return False
    name = place.relative_to(folder).as_posix()
    return place.name == MANIFEST or any(fnmatchcase(name, pattern) for pattern in (*patterns, *_parents(patterns)))


def _parents(patterns: Iterable[str]) -> list[str]:
    """Return the patterns of the folders that hold some patterns' files."""
    return sorted({parent.as_posix() for pattern in patterns for parent in Path(pattern).parents})


def _matches(folder: Path, patterns: Iterable[str]) -> list[Path]:
    return sorted({folder / name for pattern in patterns for name in glob.glob(pattern, root_dir=folder)})


def _is_replaceable(path: Path) -> bool:
    return is_in_manifest(path) and not is_input(path)
