"""Summarizes any number of waits in bounded memory, so that the age of the oldest waiting record can be drawn."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct

CELLS_MAX = 400
_FIRST_STEP_US = 50_000


class _Cell(Struct):
    """The waits that ended in one interval."""

    first_began_us: int
    longest_us: int


class Waiting(Struct, frozen=True):
    """Records that still wait. The oldest had waited for `longest_us` at `until_us`."""

    count: int = 0
    longest_us: int = 0
    until_us: int = 0
    is_overdue: bool = False
    """Whether one has waited longer than usual. On a busy cluster, some young record is always on its way."""

    def plus(self, count: int, since_us: int, until_us: int, expected_delay_us: int) -> Waiting:
        """Return these records together with `count` more, whose oldest has waited from one time until another.

        Only the longest wait is kept, with its end. The result is overdue if any wait has reached its expected delay.
        """
        waited_us = until_us - since_us
        longest_us, longest_until_us = max((self.longest_us, self.until_us), (waited_us, until_us))
        return Waiting(
            self.count + count, longest_us, longest_until_us, self.is_overdue or waited_us >= expected_delay_us
        )


def step_for(length_us: int) -> int:
    """Return the width of the cells for a length of time. It doubles, so that two cells become one."""
    step_us = _FIRST_STEP_US
    while length_us >= step_us * CELLS_MAX:
        step_us *= 2
    return step_us


class WaitTimes:
    """Waits may be added in any order. Adding a longer version of a wait corrects it."""

    __slots__ = ("_cells", "_origin_us", "_step_us", "longest_end_us", "longest_us")

    def __init__(self, origin_us: int) -> None:
        """Begin an empty summary of waits, for a chart of how long records waited over time.

        The time from `origin_us` on is divided into cells of equal width, each of which summarizes the waits that ended
        in it. The cells get wider as time passes, so that their number is bounded.
        """
        self._origin_us = origin_us
        self._step_us = _FIRST_STEP_US
        """The width of a cell."""
        self._cells: dict[int, _Cell] = {}
        """By their number, counted from `origin_us`. A cell in which no wait ended is absent."""
        self.longest_us = -1
        """The length of the longest wait, or -1 without any."""
        self.longest_end_us = origin_us
        """When that wait ended."""

    @property
    def last_end_us(self) -> int:
        """The start of the last cell in which a wait ended."""
        return self._origin_us + max(self._cells, default=0) * self._step_us

    def add(self, began_us: int, ended_us: int) -> None:
        """Add the wait of a record."""
        self._add_to_cell(began_us, ended_us, ended_us - began_us)
        if ended_us - began_us > self.longest_us:
            self.longest_us, self.longest_end_us = ended_us - began_us, ended_us

    def _add_to_cell(self, began_us: int, ended_us: int, length_us: int) -> None:
        """Add a wait to the cell (the interval of time) in which it ended.

        A cell keeps only the earliest start and the greatest length of its waits. The number of cells is bounded, so a
        wait that ends beyond the last one makes all of them wider first.
        """
        index = (ended_us - self._origin_us) // self._step_us
        cell = self._cells.get(index)
        if cell is not None:
            cell.first_began_us = min(cell.first_began_us, began_us)
            cell.longest_us = max(cell.longest_us, length_us)
        elif index < CELLS_MAX:
            self._cells[index] = _Cell(began_us, length_us)
        else:
            self._widen(step_for(ended_us - self._origin_us))
            self._add_to_cell(began_us, ended_us, length_us)

    def _widen(self, step_us: int) -> None:
        """Redistribute the waits over cells of a greater width."""
        cells, narrow_us = self._cells, self._step_us
        self._cells, self._step_us = {}, step_us
        self._add_cells(cells, narrow_us)

    def _add_cells(self, cells: dict[int, _Cell], step_us: int) -> None:
        """Add the waits of cells that are `step_us` wide. Each cell counts as one wait that ended at its start."""
        for index, cell in cells.items():
            self._add_to_cell(cell.first_began_us, self._origin_us + index * step_us, cell.longest_us)

    @classmethod
    def merged(cls, origin_us: int, parts: Iterable[WaitTimes]) -> WaitTimes:
        """Return one summary of the waits in several summaries, whose time must all count from `origin_us`.

        Each divides time into cells that are `_step_us` wide. Cells can be joined but not split, so the widest are
        used.
        """
        whole = cls(origin_us)
        for part in parts:
            if part._step_us > whole._step_us:
                whole._widen(part._step_us)
            whole._add_cells(part._cells, part._step_us)
            if part.longest_us > whole.longest_us:
                whole.longest_us, whole.longest_end_us = part.longest_us, part.longest_end_us
        return whole

    def ages_us(self, length_us: int) -> list[int | None]:
        """Return the greatest age of a waiting record in each cell of time, or None for a cell in which none waited.

        The cells are equal intervals that cover `length_us`, and are first widened to fit that. No wait may end later.
        """
        self._widen(step_for(length_us))
        ages_us: list[int | None] = []
        later_began_us: int | None = None  # the earliest start of the waits that end in later cells
        for index in reversed(range(length_us // self._step_us + 1)):
            cell, cell_end_us = self._cells.get(index), self._origin_us + (index + 1) * self._step_us
            # The oldest record is one whose wait ended in this cell, or one that still waited at the cell's end.
            candidates_us = [] if cell is None else [cell.longest_us]
            if later_began_us is not None and later_began_us < cell_end_us:
                candidates_us.append(cell_end_us - later_began_us)
            ages_us.append(max(candidates_us, default=None))
            if cell is not None and (later_began_us is None or cell.first_began_us < later_began_us):
                later_began_us = cell.first_began_us
        return ages_us[::-1]
