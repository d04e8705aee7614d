"""The width of text in a terminal."""

from __future__ import annotations

from collections.abc import Sequence


def columns_of(text: str) -> int:
    """Return the columns that a text takes. An East Asian character takes two, and a combining accent none."""
    if text.isascii():
        return len(text)
    from wcwidth import wcwidth  # noqa: PLC0415 - slow to import for commands such as `ps`

    return sum(max(wcwidth(character), 0) for character in text)


def filled(text: str, width: int) -> str:
    """Return a text with spaces appended, up to a number of columns."""
    return text + " " * (width - columns_of(text))


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table with left-aligned columns."""
    widths = [max(map(columns_of, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(filled, row, widths)).rstrip() for row in rows]
