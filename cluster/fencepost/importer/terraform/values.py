"""Terraform's values, and the functions that are common in definitions of clusters and topics."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import yaml

from fencepost.importer.yaml_values import check_aliases


class Unresolved(Exception):
    """A value that the files do not determine. The message names what it depends on, and never quotes a value.

    Lists and maps hold it in place of an element, so that their size and their other elements stay known.
    """


class StringSet(list[str]):
    """A sorted set. Unlike those of a list, its keys are its values."""


def known(value: Any) -> Any:
    """Return an element of a list or map. Raises it if it is unresolved."""
    if isinstance(value, Unresolved):
        raise value
    return value


def fully_known(value: Any) -> Any:
    """Like `known`, at every depth."""
    if isinstance(value, Mapping | list):
        for _, element in entries(value):
            fully_known(element)
    return known(value)


def entries(collection: Any) -> list[tuple[Any, Any]]:
    """Return the keys and elements over which `for` and `for_each` iterate. Raises TypeError."""
    if isinstance(known(collection), Mapping):
        return [(key, collection[key]) for key in sorted(collection)]
    if isinstance(collection, StringSet):
        return [(element, element) for element in collection]
    if isinstance(collection, list):
        return list(enumerate(collection))
    raise TypeError("not a collection")


def to_text(value: Any) -> str:
    """Convert a value as an interpolation does. Raises TypeError."""
    match known(value):
        case bool():
            return str(value).lower()
        case float() if value.is_integer():
            return str(int(value))
        case str() | int() | float():
            return str(value)
    raise TypeError("not a string")


def to_number(value: Any) -> float:
    """Convert a value as arithmetic does. Raises TypeError or ValueError."""
    text = to_text(value)
    return int(text) if text.lstrip("-").isdecimal() else float(text)


def to_bool(value: Any) -> bool:
    """Convert a value as a condition does. Raises TypeError or KeyError."""
    return {"true": True, "false": False}[to_text(value)]


def to_set(values: Any) -> Any:
    """Sort strings and remove duplicates. Other elements, such as subnets that do not exist yet, stay a list."""
    if all(isinstance(element, str) for element in values):
        return StringSet(sorted(set(values)))
    return _distinct(values)


def equals(left: Any, right: Any) -> bool:
    """Compare two values. Terraform converts the branches of a condition and the elements of a list to one type.

    That is not done here, so values that differ only in their type may or may not be equal.
    """
    if all(isinstance(operand, str | int | float) for operand in (left, right)):
        is_same_text = to_text(left) == to_text(right)
        if is_same_text and left != right:
            raise Unresolved("a comparison of a string with another type")
        return is_same_text
    return bool(left == right)


def to_index(value: Any) -> int:
    """Convert a value to a position in a list. Raises IndexError or TypeError."""
    if not to_text(value).isdecimal():
        raise IndexError("not an index")
    return int(to_text(value))


def _distinct(values: list[Any]) -> list[Any]:
    return [
        element for at, element in enumerate(values) if isinstance(element, Unresolved) or element not in values[:at]
    ]


def _lookup(values: Mapping[str, Any], key: Any, *default: Any) -> Any:
    return values[to_text(key)] if to_text(key) in values else default[0]


def _one(values: list[Any]) -> Any:
    (only,) = values or [None]
    return only


def _or_null(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda value: None if value is None else convert(value)


def _yaml_value(text: str) -> Any:
    """The detour through JSON makes every key a string, as it is in Terraform."""
    if (document := yaml.compose(text, yaml.SafeLoader)) is None:
        return None
    check_aliases(document)
    return json.loads(json.dumps(yaml.SafeLoader("").construct_document(document), default=str))


def _flatten(values: list[Any]) -> Iterator[Any]:
    for value in values:
        yield from _flatten(value) if isinstance(known(value), list) else [value]


def _format(pattern: str, *values: Any) -> str:
    if re.search("%[^sdv]", pattern):
        raise Unresolved("a format() other than %s, %d and %v")
    return re.sub("%[dv]", "%s", pattern) % tuple(map(to_text, values))


def _replace(text: str, old: str, new: str) -> str:
    if re.fullmatch("/.*/", old):
        raise Unresolved("a replace() with a regular expression")
    return text.replace(old, new)


FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "ceil": lambda value: math.ceil(to_number(value)),
    "compact": lambda values: [to_text(element) for element in values if element not in (None, "")],
    "concat": lambda *lists: [element for elements in lists for element in elements],
    "contains": lambda values, value: any(equals(element, value) for element in fully_known(values)),
    "distinct": lambda values: _distinct(fully_known(values)),
    "element": lambda values, index: values[int(to_text(index)) % len(values)],
    "flatten": lambda values: list(_flatten(values)),
    "floor": lambda value: math.floor(to_number(value)),
    "format": _format,
    "join": lambda separator, values: separator.join(map(to_text, values)),
    "jsondecode": json.loads,
    "jsonencode": lambda value: json.dumps(fully_known(value), sort_keys=True, separators=(",", ":")),
    "keys": sorted,
    "length": len,
    "lookup": _lookup,
    "lower": str.lower,
    "max": lambda *values: max(map(to_number, values)),
    "merge": lambda *maps: {key: value for mapping in maps for key, value in entries(mapping or {})},
    "min": lambda *values: min(map(to_number, values)),
    "one": _one,
    "replace": _replace,
    "slice": lambda values, start, end: [values[at] for at in range(to_index(start), to_index(end))],
    "split": lambda separator, text: text.split(separator),
    "tolist": _or_null(list),
    "tomap": _or_null(dict),
    "tonumber": _or_null(to_number),
    "toset": _or_null(to_set),
    "tostring": _or_null(to_text),
    "trimspace": str.strip,
    "upper": str.upper,
    "values": lambda values: [value for _, value in entries(values)],
    "yamldecode": _yaml_value,
}
