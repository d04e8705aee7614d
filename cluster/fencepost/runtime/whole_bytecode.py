"""Importing this module stops the process from caching truncated bytecode. Only Fencepost's own processes import it.

Older releases of Python keep a `.pyc` file that a full disk has cut short, and every later import of it fails with
EOFError, also when the disk has room again.
"""

import os
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from typing import Any

_set_data = SourceFileLoader.set_data


def _set_whole_data(loader: SourceFileLoader, path: str, data: Any, **options: Any) -> None:
    _set_data(loader, path, data, **options)
    with suppress(OSError):  # Python has not written the file at all
        if os.stat(path).st_size < len(data):
            os.unlink(path)


SourceFileLoader.set_data = _set_whole_data  # type: ignore[assignment, method-assign]  # Python has no hook for this
