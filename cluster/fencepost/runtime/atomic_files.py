"""Replaces a file in one step, so that a reader or a crash finds either the old or the new content."""

from __future__ import annotations

import os
from pathlib import Path


def write_atomically(path: Path, content: str, *, is_private: bool = False) -> None:
    """Replace a file. Only its owner can read a private one, even while it is being written. Raises OSError."""
    unfinished = path.with_name(f"{path.name}.{os.getpid()}.new")
    unfinished.unlink(missing_ok=True)  # in a container, a killed process had the same ID
    try:
        unfinished.touch(0o600 if is_private else 0o666, exist_ok=False)
        unfinished.write_text(content, encoding="utf-8")
        unfinished.replace(path)
    finally:
        unfinished.unlink(missing_ok=True)
