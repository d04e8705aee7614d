"""Decides when the model of a running cluster forgets its deleted topics, groups and transactional IDs.

The model needs a deleted topic for a while: a late broker still serves it, and an application still reports its
records. Checks lose nothing afterwards, because they replay the stored trace.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, MutableMapping
from dataclasses import dataclass
from typing import Any, TypeVar

from fencepost.base.limits import DELETED_NAME_AGE_US_MAX, DELETED_NAMES_KEPT

_Name = TypeVar("_Name", bound=Hashable)

DEAD = "Dead"
"""The state of a deleted group, and of an expired transactional ID."""


@dataclass(frozen=True, slots=True)
class DeletedNames:
    """What to forget. Each part of the model that has an index by such a name has a method `forget`."""

    topics: frozenset[str]
    groups: frozenset[str]
    transactional_ids: frozenset[str]
    replaced: Mapping[tuple[str, int], int]
    """The deleted topics whose names stay, by name and incarnation, with the metadata offset of each deletion."""

    @property
    def reused_names(self) -> set[str]:
        """The names of the `replaced` topics."""
        return {topic for topic, _ in self.replaced}

    def has_either(self, group: str | None, topic: str) -> bool:
        """Whether a group or a topic is among them."""
        return group in self.groups or topic in self.topics


class DeletionAges:
    """Remembers since when each name or incarnation of one kind has been deleted."""

    def __init__(self) -> None:
        self._since_us: dict[Any, int] = {}

    def expired(self, deleted: Iterable[_Name], now_us: int) -> frozenset[_Name]:
        """Return the names to forget, of all that are deleted now."""
        self._since_us = {name: self._since_us.get(name, now_us) for name in deleted}
        names = sorted(self._since_us, key=self._since_us.__getitem__)
        # Forgetting scans every index, so the surplus goes in batches.
        surplus = names[:-DELETED_NAMES_KEPT] if len(names) >= 2 * DELETED_NAMES_KEPT else []
        old = [name for name in names if now_us - self._since_us[name] > DELETED_NAME_AGE_US_MAX]
        return frozenset((*surplus, *old))


def drop_keys(is_dropped: Callable[[Any], bool], *indexes: MutableMapping[Any, Any]) -> None:
    """Remove the matching keys from some indexes."""
    for index in indexes:
        for key in list(filter(is_dropped, index)):
            del index[key]
