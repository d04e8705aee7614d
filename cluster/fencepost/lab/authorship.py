"""Proves that Fencepost wrote a file, and that it was not edited since. A file's looks prove neither.

The proof is a checksum, which is kept in one of three places:

    A manifest     In an output folder, for the files in it
    A signature    In a comment that ends a Markdown or HTML file
    A receipt      In Fencepost's home, for a file whose format has no comments, such as CSV
"""

from __future__ import annotations

import hashlib
import json
import os
import zlib
from collections.abc import Iterable
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path

from fencepost.lab.home import home
from fencepost.runtime.atomic_files import write_atomically

MANIFEST = "fencepost-files.json"
HIDDEN_MANIFEST = f".{MANIFEST}"
"""Its name in the folders of release 0.12.0."""

Checksums = dict[str, int | None]
"""By file name. A pattern has None while its files are being written, so that a killed command still owns them."""

_BLOCK_BYTES = 1 << 20
_SIGNED_BYTES_MAX = 1 << 29
_SIGNATURE = "<!-- Written by Fencepost, which replaces this file unless it is edited. {:08x} -->\n"
_RECEIPTS = ".receipts"
"""No cluster can have this name."""


def is_in_manifest(path: Path) -> bool:
    """Whether a file is as its folder's manifest lists it."""
    if path.is_symlink() or not path.is_file():
        return False
    checksums = read_manifest(path.parent) or {}
    is_unfinished = any(checksum is None and fnmatchcase(path.name, name) for name, checksum in checksums.items())
    return is_unfinished or (path.name in checksums and checksums[path.name] == _checksum(path))


def checksums_of(paths: Iterable[Path]) -> Checksums:
    """Return the entries of a manifest for some files."""
    return {path.name: _checksum(path) for path in paths if path.is_file()}


def read_manifest(folder: Path) -> Checksums | None:
    """Return None if the manifest is missing or damaged."""
    path = folder / MANIFEST if (folder / MANIFEST).exists() else folder / HIDDEN_MANIFEST
    try:
        checksums = json.loads(path.read_bytes())
    except (FileNotFoundError, NotADirectoryError, ValueError):
        return None
    return checksums if isinstance(checksums, dict) else None


def write_manifest(folder: Path, checksums: Checksums) -> None:
    """Raises OSError."""
    write_atomically(folder / MANIFEST, json.dumps(checksums, sort_keys=True) + "\n")
    (folder / HIDDEN_MANIFEST).unlink(missing_ok=True)


def signed(text: str) -> str:
    """Return Markdown or HTML with its signature. Git may convert the line endings, so they do not count."""
    lines = text.replace("\r\n", "\n").replace("\r", "\n")
    return text + _SIGNATURE.format(zlib.crc32(lines.encode()))


def has_signature(path: Path) -> bool:
    """Whether a file ends with the signature of its content. Raises OSError."""
    if path.stat().st_size > _SIGNED_BYTES_MAX:
        return False
    content = path.read_text(encoding="utf-8-sig", errors="replace")
    text, _, _ = content.rpartition("<!--")
    return content.rstrip() == signed(text).rstrip()


def write_receipt(path: Path) -> None:
    """Record a file's present content as Fencepost's."""
    with suppress(OSError):  # the file is then only protected like one of the user's
        receipt = _receipt_of(path)
        receipt.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(receipt, str(_checksum(path)))


def has_receipt(path: Path) -> bool:
    """Whether a file is as it was when `write_receipt` was called for it."""
    try:
        return _receipt_of(path).read_bytes() == str(_checksum(path)).encode()
    except OSError:
        return False


def _receipt_of(path: Path) -> Path:
    return home() / _RECEIPTS / hashlib.sha256(os.fsencode(os.path.realpath(path))).hexdigest()


def _checksum(path: Path) -> int:
    checksum = 0
    with path.open("rb") as file:
        while block := file.read(_BLOCK_BYTES):
            checksum = zlib.crc32(block, checksum)
    return checksum
