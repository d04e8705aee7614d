"""Importing this module registers a loader for source files. Only Fencepost's own processes import it.

With PYTHONDONTWRITEBYTECODE, they cache bytecode under `sys.pycache_prefix`, and Python then ignores what the installer
compiled. Both are needed: in Python's container images, for example, pip compiles the packages, but the standard
library has no bytecode.
"""

import os
import sys
from contextlib import suppress
from importlib import machinery
from typing import Any


class _Loader(machinery.SourceFileLoader):
    def get_data(self, path: str) -> bytes:
        """Read the installed bytecode if the cache has none. Python checks either against the source."""
        try:
            return super().get_data(path)
        except OSError:
            if not (sys.pycache_prefix and str(path).endswith(".pyc")):
                raise
            return super().get_data(os.path.join(os.path.dirname(self.path), "__pycache__", os.path.basename(path)))

    def set_data(self, path: str, data: Any, **options: Any) -> None:
        """Remove bytecode that a full disk has cut short. Older Pythons keep it, and every later import fails."""
        super().set_data(path, data, **options)
        with suppress(OSError):  # Python has not written the file at all
            if os.stat(path).st_size < len(data):
                os.unlink(path)


sys.path_hooks.insert(
    0,
    machinery.FileFinder.path_hook(
        (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
        (_Loader, machinery.SOURCE_SUFFIXES),
        (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES),
    ),
)
sys.path_importer_cache.clear()
