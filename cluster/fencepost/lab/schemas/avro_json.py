"""Converts values to and from Avro's JSON encoding, in which a union names its branch: {"string": "x"}.

Plain JSON is accepted if it is unambiguous. fastavro's encoder fails on recursive types and on names that share a
prefix.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

_RANGES = {"int": 2**31, "long": 2**63}
_NAMED = ("record", "error", "enum", "fixed")


class AvroJson:
    """Converts the values of one parsed schema; `names` has its named types by their full names."""

    def __init__(self, schema: Any, names: Mapping[str, Any]) -> None:
        self._schema = schema
        self._names = names

    def value(self, given: Any) -> Any:
        """Convert a JSON value to fastavro's form. Raises ValueError with the path of a mismatch."""
        return self._value(given, self._schema, "value")

    def json(self, value: Any) -> Any:
        """Convert a value from fastavro's form to JSON."""
        return self._json(value, self._schema)

    # --- from JSON ---------------------------------------------------------------------------------

    def _value(self, given: Any, schema: Any, path: str) -> Any:
        schema = self._defined(schema)
        if isinstance(schema, list):
            return self._branch(given, schema, path)
        match kind_of(schema):
            case "array" if isinstance(given, list):
                return [
                    self._value(element, schema["items"], f"{path}[{index}]") for index, element in enumerate(given)
                ]
            case "map" if isinstance(given, dict):
                return {key: self._value(child, schema["values"], f"{path}.{key}") for key, child in given.items()}
            case "record" | "error" if isinstance(given, dict):
                return self._record(given, schema, path)
        return _scalar(given, schema, path)

    def _record(self, given: Mapping[str, Any], schema: Mapping[str, Any], path: str) -> dict[str, Any]:
        fields = {field["name"]: field for field in schema["fields"]}
        for name in given:  # fastavro would ignore a misspelled field that has a default
            if name not in fields:
                raise ValueError(f"{path}: {schema['name']} has no field {name}; it has {', '.join(fields)}")
        for name, field in fields.items():
            if name not in given and "default" not in field:
                raise ValueError(f"{path}: {schema['name']} needs the field {name}")
        return {name: self._value(child, fields[name]["type"], f"{path}.{name}") for name, child in given.items()}

    def _branch(self, given: Any, union: list[Any], path: str) -> Any:
        branches = {_branch_name(self._defined(branch)): branch for branch in union}
        if given is None:
            if "null" not in branches:
                raise ValueError(f"{path}: null does not match any of {', '.join(branches)}")
            return None
        if isinstance(given, dict) and len(given) == 1:
            ((name, held),) = given.items()
            full = [branch for branch in branches if name in (branch, branch.rpartition(".")[2])]
            if len(full) == 1 and full[0] != "null":
                return full[0], self._value(held, branches[full[0]], path)
        reasons = []
        for name, branch in branches.items():
            if name != "null":
                try:
                    return name, self._value(given, branch, path)
                except ValueError as error:
                    reasons.append(str(error))
        raise ValueError("; ".join(reasons) or f"{path}: {_shown(given)} is not null")

    # --- to JSON -----------------------------------------------------------------------------------

    def _json(self, value: Any, schema: Any) -> Any:
        schema = self._defined(schema)
        if isinstance(schema, list):
            return self._json_of_branch(value, schema)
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
        branches = {_branch_name(self._defined(branch)): branch for branch in union}
        if isinstance(value, tuple):  # fastavro names the branch of a named type
            name, held = value
            return {name: self._json(held, branches[name])}
        kinds = _KINDS_OF[type(value)]
        name = next(
            name for kind in kinds for name, branch in branches.items() if kind_of(self._defined(branch)) == kind
        )
        return {name: self._json(value, branches[name])}

    def _defined(self, schema: Any) -> Any:
        return self._names.get(schema, schema) if isinstance(schema, str) else schema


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


def without_logical_types(schema: Any) -> Any:
    """Remove logical types, so that dates and decimals stay raw numbers and bytes."""
    if isinstance(schema, list):
        return [without_logical_types(branch) for branch in schema]
    if isinstance(schema, dict):
        return {name: without_logical_types(child) for name, child in schema.items() if name != "logicalType"}
    return schema


def _scalar(given: Any, schema: Any, path: str) -> Any:
    kind = kind_of(schema)
    match kind:
        case "null" if given is None:
            return None
        case "boolean" if isinstance(given, bool):
            return given
        case "int" | "long" if type(given) is int and -_RANGES[kind] <= given < _RANGES[kind]:
            return given
        case "float" | "double" if type(given) in (int, float) or given in ("NaN", "Infinity", "-Infinity"):
            return float(given)
        case "string" if isinstance(given, str):
            return given
        case "bytes" | "fixed" if isinstance(given, str) and (content := _bytes(given)) is not None:
            if kind == "fixed" and len(content) != schema["size"]:
                raise ValueError(f"{path}: {schema['name']} has {schema['size']} bytes, not {len(content)}")
            return content
        case "enum" if given in schema["symbols"]:
            return given
    raise ValueError(f"{path}: {_shown(given)} is not a valid {_type_description(schema)}")


def kind_of(schema: Any) -> str:
    """Return the type of a schema that is not a union."""
    kind = schema["type"] if isinstance(schema, dict) else schema
    return kind if isinstance(kind, str) else kind_of(kind)


def _branch_name(schema: Any) -> str:
    return str(schema["name"]) if kind_of(schema) in _NAMED else kind_of(schema)


def _bytes(text: str) -> bytes | None:
    """Avro's JSON encoding represents each byte as the code point of the same value."""
    try:
        return text.encode("latin-1")
    except UnicodeEncodeError:
        return None


def _type_description(schema: Any) -> str:
    kind = kind_of(schema)
    if kind == "enum":
        return f"{schema['name']}, which is {', '.join(schema['symbols'])}"
    return str(schema["name"]) if kind in _NAMED else kind


def _shown(given: Any) -> str:
    text = repr(given)
    return text if len(text) <= 60 else f"{text[:57]}..."
