"""Files that only their owner can read, in folders that several processes may fill."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from fencepost.lab.platform_support import require_posix
from fencepost.runtime.atomic_files import write_atomically


def write_privately(path: Path, content: str) -> None:
    """Replace a file atomically. Only its owner can read it, even while it is being written."""
    write_atomically(path, content, is_private=True)


def lock_file(descriptor: int, *, wait: bool = False) -> bool:
    """Lock a file until the descriptor is closed. Without `wait`, return False if another process has the lock."""
    require_posix()
    import fcntl  # not at the top, so that this module can be imported on Windows

    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
    except BlockingIOError:
        return False
    return True


@contextmanager
def in_turn(folder: Path) -> Iterator[None]:
    """Hold an exclusive lock on a folder, creating it if necessary. Raises OSError."""
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    handle = os.open(folder, os.O_RDONLY)
    try:
        lock_file(handle, wait=True)
        yield
    finally:
        os.close(handle)
