"""The comparison operators of conditions. Operands are names, sets of names or numbers, and may be missing."""

from __future__ import annotations

from collections.abc import Callable, Mapping

Value = str | tuple[str, ...] | int | float | None


def size_of(value: Value) -> Value:
    if value is None or isinstance(value, int | float):
        return None
    return len(_names(value))


def _names(value: str | tuple[str, ...]) -> tuple[str, ...]:
    return (value,) if isinstance(value, str) else value


def is_missing(value: Value) -> bool:
    return value is None or value == ()


def _equal(left: Value, right: Value) -> bool:
    """Compare two values. Missing values are never equal, and a set of one equals its member."""
    if is_missing(left) or is_missing(right):
        return False
    if isinstance(left, str | tuple) and isinstance(right, str | tuple):
        return sorted(_names(left)) == sorted(_names(right))
    return left == right


def _differ(left: Value, right: Value) -> bool:
    return not is_missing(left) and not is_missing(right) and not _equal(left, right)


def _within(left: Value, right: Value) -> bool:
    if not isinstance(left, str | tuple) or not isinstance(right, str | tuple) or not left:
        return False
    return all(name in _names(right) for name in _names(left))


def _ordered(compare: Callable[[float, float], bool]) -> Callable[[Value, Value], bool]:
    def of_numbers(left: Value, right: Value) -> bool:
        return isinstance(left, int | float) and isinstance(right, int | float) and compare(left, right)

    return of_numbers


COMPARISONS: Mapping[str, Callable[[Value, Value], bool]] = {
    "==": _equal,
    "!=": _differ,
    "in": _within,
    "<": _ordered(lambda left, right: left < right),
    "<=": _ordered(lambda left, right: left <= right),
    ">": _ordered(lambda left, right: left > right),
    ">=": _ordered(lambda left, right: left >= right),
}
