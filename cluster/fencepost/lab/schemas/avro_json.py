"""Converts Avro values to and from JSON, in one of two forms.

In Avro's own JSON encoding, which Confluent's console tools use, logical types are their underlying numbers and bytes.
In the readable form of records files and the web UI, they are decimals, dates and UUIDs, and a double is not rounded.

In both, a union's value may name its branch: {"string": "x"}. Otherwise a number takes the first branch that holds it
exactly, and any other value must fit only one. fastavro's JSON encoder fails on recursive types and on names that share
a prefix.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from decimal import Decimal
from functools import partial
from typing import Any

from fencepost.lab.schemas.avro_logical_types import INTEGER_RANGES, logical_type
from fencepost.lab.schemas.numbers import (
    exact_double,
    exact_float,
    is_number,
    nearest_double,
    nearest_float,
    quoted,
    shortened,
    whole_number,
    write_exact,
)

NAMED_KINDS = ("record", "error", "enum", "fixed")

_Reader = Callable[[Any], Any]
"""Converts a JSON value of one type to fastavro's form. Raises ValueError."""

_PLAIN = {"null": (type(None), "null"), "boolean": (bool, "true or false"), "string": (str, "text in double quotes")}
"""The types that need no conversion: their Python type, and what to write."""

_KINDS_OF: Mapping[type, tuple[str, ...]] = {
    bool: ("boolean",),
    int: ("int", "long"),
    float: ("double", "float"),
    str: ("string",),
    bytes: ("bytes",),
    list: ("array",),
    dict: ("map",),
}
"""The Avro types that an untagged union value from fastavro can have, by its Python type."""


class _MismatchError(ValueError):
    """A value that does not fit its type. The path is built as the error propagates, so valid values pay nothing."""

    def __init__(self, reason: str, path: str = "", *, is_ambiguous: bool = False) -> None:
        super().__init__(reason)
        self.path = path
        self.is_ambiguous = is_ambiguous


def _inside(step: str, error: ValueError) -> _MismatchError:
    if isinstance(error, _MismatchError):
        return _MismatchError(str(error), step + error.path, is_ambiguous=error.is_ambiguous)
    return _MismatchError(str(error), step)


class AvroJson:
    """Converts the values of one parsed schema; `names` has its named types by their full names."""

    def __init__(self, schema: Any, names: Mapping[str, Any], *, is_readable: bool) -> None:
        self._schema = schema
        self._names = names
        self._is_readable = is_readable
        self._records: dict[str, _Reader] = {}
        self._read = self._reader(schema)

    def value(self, given: Any) -> Any:
        """Convert a result of `read_exact` to fastavro's form. Raises ValueError with the path of a mismatch."""
        try:
            return self._read(given)
        except ValueError as error:
            raise ValueError(f"{_inside('value', error).path}: {error}") from None

    def json(self, value: Any) -> Any:
        """Convert a value from fastavro's form to JSON."""
        return self._json(value, self._schema)

    # --- from JSON ---------------------------------------------------------------------------------

    def _reader(self, schema: Any) -> _Reader:
        schema = self._defined(schema)
        if isinstance(schema, list):
            return self._union_reader(schema)
        if self._is_readable and (logical := logical_type(schema)):
            return logical.stored
        match kind_of(schema):
            case "array":
                return partial(_array, self._reader(schema["items"]))
            case "map":
                return partial(_map, self._reader(schema["values"]))
            case "record" | "error":
                return self._records.get(schema["name"]) or self._record_reader(schema)
            case "double" if self._is_readable:
                return exact_double
        return _scalar_reader(schema)

    def _record_reader(self, schema: Mapping[str, Any]) -> _Reader:
        name = schema["name"]
        fields = {field["name"]: field for field in schema["fields"]}
        readers: dict[str, _Reader] = {}
        defaults: dict[str, Any] = {}

        def read(given: Any) -> dict[str, Any]:
            if not isinstance(given, dict):
                raise ValueError(f"{quoted(given)} is not a valid {name}; write an object with {', '.join(fields)}")
            record = {} if given.keys() == fields.keys() else omitted(given)
            for key, child in given.items():
                try:
                    record[key] = readers[key](child)
                except ValueError as error:
                    raise _inside(f".{key}", error) from None
            return record

        def omitted(given: Mapping[str, Any]) -> dict[str, Any]:
            for key in given:  # a misspelled field that has a default would otherwise be ignored
                if key not in fields:
                    raise ValueError(f"{name} has no field {key}; it has {', '.join(fields)}")
            missing = [key for key in fields if key not in given]
            for key in missing:
                if key not in defaults:
                    defaults[key] = self._field_default(name, fields[key])
            return {key: defaults[key] for key in missing}

        self._records[name] = read  # before its fields, which may refer to it
        readers.update({key: self._reader(field["type"]) for key, field in fields.items()})
        return read

    def _field_default(self, record: str, field: Mapping[str, Any]) -> Any:
        if "default" not in field:
            raise ValueError(f"{record} needs the field {field['name']}")
        try:
            return self._default(field["default"], field["type"])
        except ValueError as error:
            raise ValueError(f"{field['name']} is left out, and its default in the schema is wrong: {error}") from None

    def _default(self, default: Any, schema: Any) -> Any:
        """A default has no labels and no logical types, and belongs to the first branch of a union that it fits."""
        schema = self._defined(schema)
        if isinstance(schema, list):
            readers = {name: partial(self._default, schema=branch) for name, branch in self._branches(schema).items()}
            return _first_fit(default, readers.items())
        match kind_of(schema):
            case "array":
                return _array(partial(self._default, schema=schema["items"]), default)
            case "map":
                return _map(partial(self._default, schema=schema["values"]), default)
            case "record" | "error" if isinstance(default, dict):
                return {
                    field["name"]: self._default(default[field["name"]], field["type"])
                    if field["name"] in default
                    else self._field_default(schema["name"], field)
                    for field in schema["fields"]
                }
            case "record" | "error":
                raise ValueError(f"{quoted(default)} is not a valid {schema['name']}")
            case "float" | "double" if isinstance(default, float):
                return default
        return _scalar_reader(schema)(Decimal(default) if isinstance(default, float) else default)

    def _union_reader(self, union: list[Any]) -> _Reader:
        branches = self._branches(union)
        is_optional = branches.pop("null", None) is not None
        readers = {name: self._reader(branch) for name, branch in branches.items()}
        labels = _labels(branches)
        for_numbers = self._number_readers(branches, readers) or list(readers.items())
        # These take a string only as a notation for bytes or for NaN, so any other branch that fits is preferred.
        last_resorts = {name for name, branch in branches.items() if self._is_last_resort(branch)}

        def read(given: Any) -> Any:
            if given is None:
                if not is_optional:
                    raise ValueError(f"null does not match any of {', '.join(branches)}")
                return None
            if is_number(given):
                return _first_fit(given, for_numbers)
            if isinstance(given, dict) and len(given) == 1:
                ((label, inner_value),) = given.items()
                if label in labels:
                    return read_named_branch(labels[label], inner_value, given)
            return _only_fit(given, readers, last_resorts)

        def read_named_branch(branch: str, inner_value: Any, whole_value: Any) -> Any:
            try:
                return branch, readers[branch](inner_value)
            except ValueError as error:
                try:  # the label may be the only field of a record, or the only key of a map
                    return _only_fit(whole_value, readers, last_resorts)
                except _MismatchError as unlabeled:
                    is_more_specific = unlabeled.is_ambiguous or (unlabeled.path and not isinstance(inner_value, dict))
                    raise (unlabeled if is_more_specific else error) from None

        return read

    def _number_readers(self, branches: Mapping[str, Any], readers: Mapping[str, _Reader]) -> list[tuple[str, _Reader]]:
        """Return the branches to try for a number: the exact ones, then dates and times, and then those that round."""
        exact: list[tuple[str, _Reader]] = []
        times = []
        for name, branch in branches.items():
            is_logical = self._is_readable and logical_type(branch) is not None
            if name in ("float", "double"):
                exact.append((name, partial(_in_branch, exact_float if name == "float" else exact_double)))
            elif is_logical and kind_of(branch) in INTEGER_RANGES:
                times.append((name, readers[name]))
            elif kind_of(branch) in INTEGER_RANGES or (is_logical and branch["logicalType"] != "uuid"):
                exact.append((name, readers[name]))
        widest = "double" if "double" in branches else "float"
        return [*exact, *times, *([(widest, readers[widest])] if widest in branches else [])]

    def _is_last_resort(self, branch: Any) -> bool:
        is_logical = self._is_readable and logical_type(branch) is not None
        return not is_logical and kind_of(branch) in ("bytes", "fixed", "float", "double")

    # --- to JSON -----------------------------------------------------------------------------------

    def _json(self, value: Any, schema: Any) -> Any:
        schema = self._defined(schema)
        if isinstance(schema, list):
            return self._json_of_branch(value, schema)
        if self._is_readable and (logical := logical_type(schema)):
            return logical.readable(value)
        match kind_of(schema):
            case "bytes" | "fixed":
                return bytes(value).decode("latin-1")
            case "float" | "double" if not math.isfinite(value):
                return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
            case "array":
                return [self._json(element, schema["items"]) for element in value]
            case "map":
                return {key: self._json(child, schema["values"]) for key, child in value.items()}
            case "record" | "error":
                return {field["name"]: self._json(value[field["name"]], field["type"]) for field in schema["fields"]}
        return value

    def _json_of_branch(self, value: Any, union: list[Any]) -> Any:
        if value is None:
            return None
        branches = self._branches(union)
        if isinstance(value, tuple):  # fastavro names the branch of a named type
            name, value = value
        elif type(value) is int and value not in INTEGER_RANGES["int"] and "long" in branches:
            name = "long"
        else:
            name = next(kind for kind in _KINDS_OF[type(value)] if kind in branches)
        held = self._json(value, branches[name])
        is_only_branch = branches.keys() <= {"null", name}
        resembles_label = isinstance(held, dict) and len(held) == 1 and held.keys() <= _labels([name]).keys()
        return held if self._is_readable and is_only_branch and not resembles_label else {name: held}

    def _branches(self, union: list[Any]) -> dict[str, Any]:
        return {_branch_name(branch): branch for branch in map(self._defined, union)}

    def _defined(self, schema: Any) -> Any:
        return self._names.get(schema, schema) if isinstance(schema, str) else schema


def _labels(names: Iterable[str]) -> dict[str, str]:
    """Return the branch that each label selects. A name needs no namespace if it is unique without it."""
    by_short_name: dict[str, list[str]] = {}
    for name in names:
        by_short_name.setdefault(name.rpartition(".")[2], []).append(name)
    short = {label: full[0] for label, full in by_short_name.items() if len(full) == 1}
    return short | {name: name for name in names}


def _in_branch(read: _Reader, given: Any) -> Any:
    """Read a number for a union's float or double, which leaves an integer that it only resembles to a `long`."""
    stored = read(given)
    if type(given) is int and stored != given:
        raise ValueError(f"{quoted(given)} has too many digits for a double; the nearest is {stored!r}")
    return stored


def _first_fit(given: Any, readers: Iterable[tuple[str, _Reader]]) -> tuple[str, Any]:
    errors = {}
    for name, read in readers:
        try:
            return name, read(given)
        except ValueError as error:
            errors[name] = error
    raise _no_fit(given, errors)


def _only_fit(given: Any, readers: Mapping[str, _Reader], last_resorts: set[str]) -> tuple[str, Any]:
    fits, errors = {}, {}
    for name, read in readers.items():
        try:
            fits[name] = read(given)
        except ValueError as error:
            if isinstance(error, _MismatchError) and error.is_ambiguous:  # another branch would be a guess
                raise
            errors[name] = error
    if not fits:
        raise _no_fit(given, errors)
    first, *others = [name for name in fits if name not in last_resorts] or fits
    if others:
        example = f'{{"{first}": {shortened(write_exact(given))}}}'
        reason = f"it fits {' and '.join([first, *others])}; name one, as in {example}"
        raise _MismatchError(reason, is_ambiguous=True)
    return first, fits[first]


def _no_fit(given: Any, errors: Mapping[str, ValueError]) -> _MismatchError:
    mismatches = [_inside("", error) for error in errors.values()]
    # A branch whose mismatch is further inside has the value's shape, and so is the one that was meant.
    closest = [mismatch for mismatch in mismatches if mismatch.path] or mismatches
    if len(closest) == 1:
        return closest[0]
    reasons = [f"{mismatch.path.lstrip('.')}: {mismatch}" if mismatch.path else str(mismatch) for mismatch in closest]
    return _MismatchError(", and ".join(dict.fromkeys(reasons)) or f"{quoted(given)} is not null")


def _array(read: _Reader, given: Any) -> list[Any]:
    if not isinstance(given, list):
        raise ValueError(f"{quoted(given)} is not a valid array; write a list in [ ]")
    elements = []
    for index, element in enumerate(given):
        try:
            elements.append(read(element))
        except ValueError as error:
            raise _inside(f"[{index}]", error) from None
    return elements


def _map(read: _Reader, given: Any) -> dict[str, Any]:
    if not isinstance(given, dict):
        raise ValueError(f"{quoted(given)} is not a valid map; write an object in {{ }}")
    entries = {}
    for key, child in given.items():
        try:
            entries[key] = read(child)
        except ValueError as error:
            raise _inside(f".{key}", error) from None
    return entries


def _scalar_reader(schema: Any) -> _Reader:
    match kind := kind_of(schema):
        case "int" | "long":
            return partial(whole_number, kind=kind, allowed=INTEGER_RANGES[kind])
        case "float":
            return nearest_float
        case "double":
            return nearest_double
        case "bytes" | "fixed":
            return partial(_bytes, schema)
        case "enum":
            return partial(_symbol, schema)
    return partial(_plain, kind)


def _plain(kind: str, given: Any) -> Any:
    python_type, expected = _PLAIN[kind]
    if type(given) is not python_type:
        raise ValueError(f"{quoted(given)} is not a valid {kind}; write {expected}")
    return given


def _symbol(schema: Mapping[str, Any], given: Any) -> Any:
    if given not in schema["symbols"]:
        raise ValueError(f"{quoted(given)} is not a valid {schema['name']}, which is {', '.join(schema['symbols'])}")
    return given


def _bytes(schema: Any, given: Any) -> bytes:
    """Avro's JSON encoding represents each byte as the code point of the same value."""
    if not isinstance(given, str) or max(given, default="") > "\xff":
        expected = r"a string with one character, from \u0000 to \u00ff, for each byte"
        raise ValueError(f"{quoted(given)} is not a valid {_branch_name(schema)}; write {expected}")
    if kind_of(schema) == "fixed" and len(given) != schema["size"]:
        raise ValueError(f"{schema['name']} has {schema['size']} bytes, not {len(given)}")
    return given.encode("latin-1")


def kind_of(schema: Any) -> str:
    """Return the type of a schema that is not a union."""
    kind = schema["type"] if isinstance(schema, dict) else schema
    return kind if isinstance(kind, str) else kind_of(kind)


def _branch_name(schema: Any) -> str:
    return str(schema["name"]) if kind_of(schema) in NAMED_KINDS else kind_of(schema)
