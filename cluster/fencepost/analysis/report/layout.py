"""Fits plain text into the 80 columns of a terminal."""

from __future__ import annotations

import re
import textwrap

from fencepost.base.columns import columns_of, filled

WIDTH = 80

_LABEL_WIDTH = len("  replay:")
_BEFORE_UNIT = re.compile(r"(?<=\d) (?=(m?s|times)\b)")


class CommandLine(str):
    """A command with its label. It stays on one line for scripts, and a terminal breaks it between arguments."""

    __slots__ = ("command", "label")
    label: str
    command: str

    def __new__(cls, name: str, command: str) -> CommandLine:
        label = f"  {name}:".ljust(_LABEL_WIDTH)
        line = super().__new__(cls, f"{label} {command}")
        line.label, line.command = label, command
        return line


def wrapped(text: str, indent: int = 2, hanging: int = 4, width: int = WIDTH) -> list[str]:
    """Wrap text to the terminal width. A number stays with its unit."""
    first, rest = " " * indent, " " * hanging
    text = _BEFORE_UNIT.sub("\0", text)
    if not text.isascii():  # textwrap counts characters, so a wide one gets a filler
        text = "".join(character.ljust(columns_of(character), "\1") for character in text)
    lines = textwrap.wrap(
        text, width, initial_indent=first, subsequent_indent=rest, break_long_words=False, break_on_hyphens=False
    )
    return [line.replace("\0", " ").replace("\1", "") for line in lines]


def shortened(text: str, width: int, *, keeps_end: bool = False) -> str:
    """Return at most `width` characters. Names often differ only in their ends, which `keeps_end` preserves."""
    if len(text) <= width:
        return text
    if keeps_end:
        return f"{text[: (width - 1) // 2]}…{text[len(text) - width // 2 :]}"
    start = text[: max(width - 1, 0)]
    last_space = start.rfind(" ")  # part of a word could be misread, as 60 for 600ms
    return f"{start[: last_space + 1] if last_space >= width // 2 else start}…"


def padded(name: str, width: int) -> str:
    """Return a name in exactly `width` columns."""
    candidates = (shortened(name, length, keeps_end=True) for length in range(width, 0, -1))
    text = next((candidate for candidate in candidates if columns_of(candidate) <= width), "")
    return filled(text, width)
