"""Draws a sequence diagram as text. Requests are solid arrows, and responses are dashed."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator, Sequence

from fencepost.analysis.sequence.diagram import SequenceDiagram
from fencepost.analysis.sequence.joining import joined
from fencepost.analysis.sequence.rows import SequenceRow
from fencepost.base.columns import columns_of
from fencepost.base.plain_text import shown
from fencepost.protocol.capture.message import DELIVERED, HELD

ASCII_ARROWS = dict(zip("│├┤┼─╌▶◀⋮↺→–…", "||||-.><:@>-~", strict=True))

_TIME_WIDTH = 10
_TEXT_WIDTH = 48
_TEXT_WIDTH_MIN = 24
_PITCH_MIN, _PITCH_MAX = 4, 7
_NAME_LENGTH_MAX = 20


def diagram_lines(diagram: SequenceDiagram, width: int = 80) -> Iterator[str]:
    """Yield the title, the names of the columns, and the rows."""
    yield from _wrapped(diagram.title, width)
    yield ""
    joins_broadcasts = diagram.episode.has_broadcasts and not (diagram.query.apis or diagram.query.nodes)
    rows = joined(diagram.rows(), diagram.conversation.controllers if joins_broadcasts else ())
    yield from row_lines(rows, diagram.lanes(diagram.all_rows()), width)


def row_lines(rows: Iterable[SequenceRow], lanes: Sequence[str], width: int) -> Iterator[str]:
    """Yield the names of the columns and the rows. A new client adds a column, and the names are repeated."""
    columns = _Columns(lanes, width)
    yield from columns.header()
    for row in rows:
        if new := [name for name in dict.fromkeys(row.lanes) if name not in columns.positions]:
            columns = _Columns([*columns.positions, *new], width)
            yield from columns.header()
        yield from columns.lines(row)


class _Columns:
    def __init__(self, lanes: Sequence[str], width: int) -> None:
        gaps = max(len(lanes) - 1, 0)
        pitch = max(_PITCH_MIN, min(_PITCH_MAX, (width - _TIME_WIDTH - _TEXT_WIDTH) // max(gaps, 1)))
        self.positions = {name: index * pitch for index, name in enumerate(lanes)}
        self._lifelines = "│".ljust(pitch) * gaps + "│"
        self._text_width = max(_TEXT_WIDTH_MIN, width - _TIME_WIDTH - len(self._lifelines) - 2)

    def header(self) -> Iterator[str]:
        """Yield the names. One that reaches the next column ends its line."""
        line = ""
        for name, position in self.positions.items():
            if line and columns_of(line) >= position:
                yield " " * _TIME_WIDTH + line
                line = self._lifelines[:position]
            label = shown(name)
            if len(label) > _NAME_LENGTH_MAX:
                label = f"{label[: _NAME_LENGTH_MAX - 7]}…{label[-6:]}"
            line += " " * (position - columns_of(line)) + label
        if line:
            yield " " * _TIME_WIDTH + line

    def lines(self, row: SequenceRow) -> Iterator[str]:
        time = f"{row.at_s:8.4f}"[: _TIME_WIDTH - 1] if row.message or row.event else ""
        picture = self._picture(row)
        for text in _wrapped(row.text, self._text_width, "  "):
            yield f"{time:<{_TIME_WIDTH}}{picture}  {text}"
            time, picture = "", self._lifelines

    def _picture(self, row: SequenceRow) -> str:
        message = row.message
        if message is None and row.event is None:
            return self._lifelines.replace("│", "⋮")
        if not row.lanes:
            return self._lifelines
        cells = list(self._lifelines)
        parts = row, *row.joined
        ends = [(self.positions[part.lanes[0]], self.positions[part.lanes[-1]]) for part in parts]
        shaft = "╌" if message and message.is_response else "─"
        for left, right in map(sorted, ends):
            cells[left + 1 : right] = shaft * (right - left - 1)
        for part, (source, target) in zip(parts, ends, strict=True):
            if part.message is None:
                cells[source] = "x" if part.tone == "bad" else "*"
            elif source == target:
                cells[source] = "↺"
            else:
                step, tail, head = (1, "├", "▶") if source < target else (-1, "┤", "◀")
                cells[source] = tail if cells[source] in ("│", tail) else "┼"
                cells[target - step] = {DELIVERED: head, HELD: "="}.get(part.message.outcome, "x")
                cells[target] = "│"
        return "".join(cells)


def _wrapped(text: str, width: int, indent: str = "") -> list[str]:
    has_wide_characters = columns_of(text) > len(text)
    columns = width // 2 if has_wide_characters else width
    return textwrap.wrap(text, columns, subsequent_indent=indent, break_on_hyphens=False)
