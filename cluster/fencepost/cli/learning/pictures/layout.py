"""Lays out tables, and a log as a strip of columns with pointers below it.

    orders-0  offset  0–2      3     4     …  11
              value   deleted  eggs  rice     kale
                               ▲ Billing

Neighboring offsets with the same cells share a column. If the strip is too wide, it keeps the columns that are nearest
to its pointers.
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from itertools import accumulate, groupby

from rich.cells import cell_len, set_cell_size

from fencepost.analysis.wording import span
from fencepost.base.plain_text import shown

_GAP = "  "
_CELL_WIDTH_MAX = 20


def clipped(text: str, width: int) -> str:
    """Escape a text, and shorten it to a number of terminal columns."""
    text = shown(text, len(text))
    return text if cell_len(text) <= width else f"{set_cell_size(text, width - 1)}…"


def fitted_lines(lines: Sequence[str], width: int) -> list[str]:
    """Escape lines. One that is too long continues on a second line, and is shortened there."""
    parts = []
    for line in lines:
        text = shown(line, len(line))
        parts += textwrap.wrap(
            text, width, subsequent_indent="    ", break_on_hyphens=False, max_lines=2, placeholder=" …"
        )
    return [clipped(part, width) for part in parts]


def table(rows: Sequence[Sequence[str]]) -> list[str]:
    """Align rows of equal length, and leave out the empty columns."""
    columns = [[shown(cell) for cell in column] for column in zip(*rows, strict=True) if any(column)]
    padded = [[set_cell_size(cell, _widest(column)) for cell in column] for column in columns]
    return [_GAP.join(row).rstrip() for row in zip(*padded, strict=True)]


def _widest(cells: Sequence[str]) -> int:
    return max(map(cell_len, cells))


def pointer_line(indent: int, label: str, width: int) -> str:
    """Return an arrow with its label, which is on the left if it fits only there."""
    label_width = cell_len(label) + 1
    if indent + 1 + label_width > width and label_width <= indent:
        return f"{' ' * (indent - label_width)}{label} ▲"
    return f"{' ' * indent}▲ {label}"


@dataclass(frozen=True, slots=True)
class Strip:
    """`cells_at` returns a cell for each of `row_names`. A pointer is an offset, at most `end`, and its label."""

    title: str
    end: int
    row_names: Sequence[str]
    cells_at: Callable[[int], Sequence[str]]
    pointers: Sequence[tuple[int, str]] = ()
    breaks: Collection[int] = ()
    """Offsets that begin a column even if their cells are like the previous ones."""
    anchors: Sequence[int] = ()
    """Further offsets to keep in view."""

    def lines(self, width: int) -> list[str]:
        """Draw the strip. Rows without content are left out."""
        if not self.end:
            return [f"{self.title}  empty", *(f"  {label}" for _, label in self.pointers)]
        blank = [""] * len(self.row_names)
        headings = [[clipped(self.title, _CELL_WIDTH_MAX), *blank], ["offset", *self.row_names]]
        margin = sum(map(_spaced_width, headings))
        columns = self._fitted(self._columns(), width - margin - len("▲"))
        rows = list(zip(*headings, *columns.values(), strict=True))
        lines = [line for line, row in zip(table(rows), rows, strict=True) if any(row[len(headings) :])]
        indents = list(accumulate(map(_spaced_width, columns.values()), initial=margin))
        for offset, label in sorted(self.pointers):
            columns_before = sum(offsets.stop <= offset for offsets in columns)
            lines.append(pointer_line(indents[columns_before], label, width))
        return lines

    def _columns(self) -> dict[range, list[str]]:
        breaks = {*self.breaks, *(offset for offset, _ in self.pointers)}
        cells = [self.cells_at(offset) for offset in range(self.end)]
        starts = [
            0,
            *(offset for offset in range(1, self.end) if offset in breaks or cells[offset] != cells[offset - 1]),
        ]
        return {
            range(first, end): [span(first, end), *(clipped(cell, _CELL_WIDTH_MAX) for cell in cells[first])]
            for first, end in zip(starts, [*starts[1:], self.end], strict=True)
        }

    def _fitted(self, columns: dict[range, list[str]], room: int) -> dict[range, list[str]]:
        """Keep as many columns as fit, and replace each run of the others with an ellipsis."""
        anchors = [*self.anchors, *(offset for offset, _ in self.pointers), self.end - 1]

        def distance(offsets: range) -> int:
            return min(max(offsets.start - anchor, anchor - offsets[-1], 0) for anchor in anchors)

        nearest = sorted(columns, key=distance)
        fitted: dict[range, list[str]] = {}
        for kept_count in range(min(len(nearest), max(room // len(_GAP), 1)), 0, -1):
            fitted = self._with_gaps(columns, set(nearest[:kept_count]))
            if sum(map(_spaced_width, fitted.values())) <= room:
                break
        return fitted

    def _with_gaps(self, columns: dict[range, list[str]], kept: set[range]) -> dict[range, list[str]]:
        result: dict[range, list[str]] = {}
        for is_kept, group in groupby(columns, key=lambda offsets: offsets in kept):
            run = list(group)
            if is_kept:
                result |= {offsets: columns[offsets] for offsets in run}
            else:
                result[range(run[0].start, run[-1].stop)] = ["…", *[""] * len(self.row_names)]
        return result


def _spaced_width(column: Sequence[str]) -> int:
    return _widest(column) + len(_GAP)
