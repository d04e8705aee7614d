"""Kafka's checkpoint and property files, with a checksum to detect corruption.

A checkpoint file has a version, an entry count, and one line per entry (Kafka: `CheckpointFile`). Ours have version 1,
followed on the same line by the CRC-32C of the rest of the file:

    1 9a8b7c6d
    1
    orders 0 80

A property file stores the checksum in its last property, `crc32c`. Files without a checksum, as written by Kafka and by
earlier releases, are still accepted.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from fencepost.base.checksum import crc32c
from fencepost.base.ports import Disk

_VERSION = "1"
_VERSION_WITHOUT_CHECKSUM = "0"
_CHECKSUM_PROPERTY = b"crc32c"


class Checkpoint(NamedTuple):
    """The content of a checkpoint file."""

    entries: list[str]
    has_checksum: bool
    """If False, corruption of the file may go undetected."""


def load_checkpoint(disk: Disk, path: str) -> Checkpoint | None:
    """Load a checkpoint file. Returns None if it is missing or corrupt."""
    if not disk.exists(path):
        return None
    first, _, rest = disk.read(path, 0, disk.size(path)).partition(b"\n")
    version, _, checksum = first.decode(errors="replace").partition(" ")
    if version == _VERSION:
        if checksum != _checksum(rest):
            return None
    elif version != _VERSION_WITHOUT_CHECKSUM or checksum:
        return None
    lines = rest.decode(errors="replace").splitlines()
    if not lines or lines[0] != str(len(lines) - 1) or not rest.endswith(b"\n"):
        return None
    return Checkpoint(lines[1:], version == _VERSION)


def read_checkpoint(disk: Disk, path: str) -> list[str] | None:
    """Return the entries of a checkpoint file, or None if it is missing or corrupt."""
    found = load_checkpoint(disk, path)
    return None if found is None else found.entries


def write_checkpoint(disk: Disk, path: str, entries: Sequence[str], *, with_log: bool = False) -> None:
    """Replace a checkpoint file durably. With `with_log`, it only becomes durable with the next sync of its log."""
    content = "\n".join((str(len(entries)), *entries, "")).encode()
    write = disk.put if with_log else disk.replace
    write(path, f"{_VERSION} {_checksum(content)}\n".encode() + content)


def read_properties(disk: Disk, path: str, separator: str) -> Mapping[str, str] | None:
    """Return the properties in a file, or None if it is missing or corrupt."""
    if not disk.exists(path):
        return None
    content, has_checksum, checksum = disk.read(path, 0, disk.size(path)).rpartition(_CHECKSUM_PROPERTY)
    if not has_checksum:
        content = checksum
    elif checksum.decode(errors="replace") != f"{separator}{_checksum(content)}\n":
        return None
    if not content.endswith(b"\n"):
        return None
    lines = (line.partition(separator) for line in content.decode(errors="replace").splitlines())
    return {name.strip(): value.strip() for name, _, value in lines if not name.startswith("#")}


def write_properties(
    disk: Disk, path: str, separator: str, properties: Mapping[str, str], *, with_log: bool = False
) -> None:
    """Replace a property file durably. See `write_checkpoint` for `with_log`."""
    content = "".join(f"{name}{separator}{value}\n" for name, value in properties.items()).encode()
    write = disk.put if with_log else disk.replace
    write(path, content + _CHECKSUM_PROPERTY + f"{separator}{_checksum(content)}\n".encode())


def _checksum(content: bytes) -> str:
    return f"{crc32c(content):08x}"
