"""Copies a running node's files, so that rebuilding its state cannot affect the run."""

from __future__ import annotations

from tests.doubles.memory_disk import MemoryDisk

from fencepost.runtime.sim.disk import SimDisk
from fencepost.server.storage import Log
from fencepost.server.storage.disk_views import FolderDisk


def copy_directory(disk: SimDisk, directory: str, parent: str = "") -> MemoryDisk:
    """Return a disk with the files of one directory and their durable lengths. `parent` is left out of the paths."""
    copy = MemoryDisk()
    for path in disk._files.under(f"{parent}{directory}/"):
        file, name = disk._files[path], path.removeprefix(parent)
        copy.files[name], copy.synced[name] = bytearray(file.content), file.durable_bytes
    return copy


def copy_log(disk: SimDisk, log: Log) -> MemoryDisk:
    view = log.disk._disk
    return copy_directory(disk, log.directory, f"{view._folder}/" if isinstance(view, FolderDisk) else "")
