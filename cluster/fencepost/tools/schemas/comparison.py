"""What the compatibility checks of the three schema formats share."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class SchemaSource:
    """The text of a valid schema, and the schemas that it references by name, in dependency order."""

    text: str
    imports: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Problem:
    """A reason why the reader's schema cannot read the writer's data, or why that cannot be decided."""

    path: str
    reason: str
    is_certain: bool = True

    def __str__(self) -> str:
        return f"{self.path or '/'}: {self.reason}"


class Comparisons:
    """Remembers the result for each pair of types, so that recursive and shared types are compared once."""

    def __init__(self) -> None:
        self._compatible: dict[Hashable, None] = {}
        self._incompatible: dict[Hashable, list[Problem]] = {}

    def once(self, pair: Hashable, problems: Iterator[Problem]) -> list[Problem]:
        """Run a comparison unless its result is known. While it runs, the pair is assumed to be compatible."""
        if pair in self._compatible or pair in self._incompatible:
            return self._incompatible.get(pair, [])
        count_before = len(self._compatible)
        self._compatible[pair] = None
        distinct = list(dict.fromkeys(problems))
        if distinct:
            self._incompatible[pair] = distinct
            while len(self._compatible) > count_before:  # these results may depend on the wrong assumption
                self._compatible.popitem()
        return distinct
