"""The names of the compression library `cramjam`, which is imported on first use.

Most runs compress nothing, and a browser takes a while to load its 3 MB of WebAssembly.
"""

from importlib import import_module
from typing import TYPE_CHECKING

__all__ = ["DecompressionError", "OutputLimitExceededError", "gzip", "lz4", "snappy", "zstd"]

if TYPE_CHECKING:
    from cramjam import DecompressionError, OutputLimitExceededError, gzip, lz4, snappy, zstd
else:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return globals().setdefault(name, getattr(import_module("cramjam"), name))
