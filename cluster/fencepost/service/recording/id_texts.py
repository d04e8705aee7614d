"""Describe how a text that is not JSON arranges several IDs: as a list, in columns, or each after its own words."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise

from fencepost.service.recording.records import IdMatch

_WORD = re.compile(r"[^\W\d_]+")
_COLUMN_SEPARATOR = re.compile(r"[,;|\t]")
_LABELED_IDS_MAX = 8
"""Each label is a location to try, so a long batch must not have one for every item."""


@dataclass(frozen=True)
class IdText:
    """A text, and the IDs in it."""

    text: str
    matches: Sequence[IdMatch]

    @cached_property
    def is_bare(self) -> bool:
        """Whether the text is an ID or a list of them. Each may have the same prefix, as in `order-1,order-2`."""
        if not self.matches:
            return False
        before, after = self.text[: self.matches[0].start], self.text[self.matches[-1].end :]
        if len(self.matches) == 1:
            return len(f"{before}0{after}".split()) == 1
        prefix = _WORD.findall(before)[-1:]
        return all(_WORD.findall(gap) in ([], prefix) for gap in self._gaps())

    @property
    def is_enumeration(self) -> bool:
        """Whether the same words separate three or more IDs. With two, `1 and 2` looks like `2 follows 1`."""
        words = [tuple(_WORD.findall(gap)) for gap in self._gaps()]
        return len(words) > 1 and len(set(words)) == 1

    @property
    def column_count(self) -> int:
        """The number of columns, or 0 if two IDs share one."""
        if not all(map(_COLUMN_SEPARATOR.search, self._gaps())):
            return 0
        return len(_COLUMN_SEPARATOR.findall(self.text)) + 1

    @cached_property
    def labels(self) -> dict[str, list[int]]:
        """The inputs by where their IDs are, such as `after "invoice"` or `in column 2`."""
        numbers: dict[str, list[int]] = {}
        for match in self.matches if len(self.matches) <= _LABELED_IDS_MAX else ():
            before = self.text[: match.start]
            words = _WORD.findall(before)
            labels = [f'after "{" ".join(words[-count:])}"' for count in (1, 2) if len(words) >= count]
            for label in (*labels, f"in column {len(_COLUMN_SEPARATOR.findall(before)) + 1}"):
                numbers.setdefault(label, []).append(match.number)
        return numbers

    def _gaps(self) -> Iterator[str]:
        return (self.text[previous.end : following.start] for previous, following in pairwise(self.matches))
