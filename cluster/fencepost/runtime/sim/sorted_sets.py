"""Sets whose iteration order does not depend on PYTHONHASHSEED.

aiokafka iterates over sets of topics, partitions and brokers, and that order decides which request goes out first.
During a run, the names `set` and `frozenset` in its modules refer to these classes. Replacing `TopicPartition.__hash__`
instead would corrupt every dictionary that an application had filled before the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any


class _BuiltinAlias(type):
    """Keeps `isinstance(value, set)` true for a plain set where the name `set` is replaced."""

    def __instancecheck__(cls, value: object) -> bool:
        return isinstance(value, cls.__bases__)


def _in_stable_order(items: list[Any]) -> Iterator[Any]:
    # Everything else that aiokafka keeps in sets (integers, futures, batches) has a deterministic hash.
    if len(items) > 1 and isinstance(items[0], (str, tuple)):
        try:
            items.sort()
        except TypeError:  # broker IDs can be both integers and strings
            items.sort(key=repr)
    return iter(items)


class SortedSet(set[Any], metaclass=_BuiltinAlias):
    """A set that yields strings and tuples in sorted order."""

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        return _in_stable_order([*set.__iter__(self)])

    def pop(self) -> Any:
        """Remove and return the first item."""
        for item in self:
            self.remove(item)
            return item
        return super().pop()


class SortedFrozenSet(frozenset[Any], metaclass=_BuiltinAlias):
    """A frozenset that yields strings and tuples in sorted order."""

    _items: tuple[Any, ...] = ()

    def __iter__(self) -> Iterator[Any]:
        if not self._items:  # a consumer iterates over its assignment for every fetch
            self._items = tuple(_in_stable_order([*frozenset.__iter__(self)]))
        return iter(self._items)


def _keeping_type(operation: Callable[..., Any]) -> Callable[..., Any]:
    def apply(self: Any, *others: Any) -> Any:
        result = operation(self, *others)
        if result is NotImplemented:
            return result
        return SortedSet(result) if isinstance(result, set) else SortedFrozenSet(result)

    return apply


# The built-in operations return plain sets, also for a subclass.
for _class in (SortedSet, SortedFrozenSet):
    for _name in (
        *("copy", "union", "intersection", "difference", "symmetric_difference"),
        *(f"__{side}{operator}__" for side in ("", "r") for operator in ("or", "and", "sub", "xor")),
    ):
        setattr(_class, _name, _keeping_type(getattr(_class, _name)))
