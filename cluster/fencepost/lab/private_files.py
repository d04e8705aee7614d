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


@contextmanager
def in_turn(folder: Path) -> Iterator[None]:
    """Hold an exclusive lock on a folder, creating it if necessary. Raises OSError.

    There is no lock file, because the folder may be mounted read-only.
    """
    require_posix()
    import fcntl  # not at the top, so that this module can be imported on Windows

    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    handle = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(handle, fcntl.LOCK_EX)
        yield
    finally:
        os.close(handle)
