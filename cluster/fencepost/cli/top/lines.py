"""Lines of styled text, and the division of a screen's height among sections."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from fencepost.base.plain_text import shown

Tone = Literal["", "bold", "dim", "good", "warning", "bad", "selected", "pending", "doomed"]


class Span(NamedTuple):
    """Text in one style. It may come from a client, so it is escaped when it is printed."""

    text: str
    tone: Tone = ""


Line = list[Span]


def plain(line: Line) -> str:
    """Return a line without its styles."""
    return "".join(span.text for span in line).rstrip()


def shortened(text: str, width: int) -> str:
    """Return a text that is at most `width` characters long, with an ellipsis if it was longer."""
    return text if len(text) <= width else f"{text[: width - 1]}…"


def name_spans(name: str, selected: str, width: int = 0) -> Line:
    """Return a node's or client's name after the marker of the selection, padded or shortened to `width`."""
    text = shortened(shown(name), width) if width else name
    padding = Span(" " * (width - len(text)))
    return [Span("> "), Span(text, "selected"), padding] if name == selected else [Span("  "), Span(text), padding]


@dataclass(slots=True, eq=False)
class Section:
    """Consecutive lines, of which `height` are shown. `omitted` counts further lines that were never formatted."""

    lines: Sequence[Line]
    omitted: int = 0
    is_spaced: bool = False
    """Whether a blank line precedes it, if there is room."""
    counts_rest: bool = False
    """Whether its last line says how many lines did not fit."""
    height: int = 0

    def visible(self) -> list[Line]:
        """Return the lines that fit."""
        hidden = len(self.lines) + self.omitted - self.height
        if self.counts_rest and hidden > 0 and self.height > 1:
            return [*self.lines[: self.height - 1], [Span(f"  and {hidden + 1:,} more", "dim")]]
        return list(self.lines[: self.height])


def allot(claims: Sequence[tuple[Section, int]], height: int) -> int:
    """Grow each section to its claim, in order, while there is room. Return the height that is left."""
    for section, wanted in claims:
        granted = max(0, min(min(wanted, len(section.lines)) - section.height, height))
        section.height += granted
        height -= granted
    return height
