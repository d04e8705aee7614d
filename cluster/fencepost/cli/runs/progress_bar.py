"""A progress bar for many runs, on standard error. It is shown only in a terminal."""

from __future__ import annotations

import sys

_WIDTH = 24


def draw_progress(done: int, total: int, unit: str = "runs") -> None:
    """Draw the bar over the previous one."""
    filled = _WIDTH * done // total
    _replace_line(f"[{'#' * filled}{'-' * (_WIDTH - filled)}] {done} of {total} {unit}")


def clear_progress() -> None:
    """Erase the bar."""
    _replace_line("")


def _replace_line(text: str) -> None:
    if sys.stderr.isatty():
        sys.stderr.write(f"\r\033[K{text}")
        sys.stderr.flush()
