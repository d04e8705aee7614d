"""The progress line on standard error. It is shown only in a terminal."""

from __future__ import annotations

import sys

_BAR_WIDTH = 24


def show_status(text: str) -> None:
    """Replace the progress line with a text, which is cut to the terminal's width."""
    if not sys.stderr.isatty():
        return
    from rich.console import Console
    from rich.control import Control
    from rich.segment import ControlType

    console = Console(stderr=True, force_terminal=True)
    if console.is_dumb_terminal:  # it cannot erase a line
        return
    console.control(Control(ControlType.CARRIAGE_RETURN, (ControlType.ERASE_IN_LINE, 0)))
    console.print(text, end="", width=console.width - 1, no_wrap=True, markup=False, emoji=False, highlight=False)


def draw_progress(done: int, total: int, unit: str = "runs") -> None:
    """Replace the progress line with a bar."""
    filled = _BAR_WIDTH * done // total
    show_status(f"[{'#' * filled}{'-' * (_BAR_WIDTH - filled)}] {done} of {total} {unit}")


def clear_progress() -> None:
    """Erase the progress line."""
    show_status("")
