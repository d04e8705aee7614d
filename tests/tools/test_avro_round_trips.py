"""Avro values round-trip through the console tools' encoder and decoder, for any schema."""

from __future__ import annotations

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fencepost.lab.schemas.avro_format import AvroSchema

TEXT = st.text(max_size=5)
PLAIN: dict[str, st.SearchStrategy[Any]] = {
    "null": st.none(),
    "boolean": st.booleans(),
    "int": st.integers(-(2**31), 2**31 - 1),
    "long": st.integers(-(2**63), 2**63 - 1),
    "double": st.floats(allow_nan=False, allow_infinity=False),
    "string": TEXT,
    "bytes": st.text(st.characters(max_codepoint=255), max_size=5),
}


@st.composite
def typed_values(draw: st.DrawFn, depth: int = 3, names: list[int] | None = None) -> tuple[Any, Any]:
    """A schema, and a JSON value of it in Avro's encoding."""
    names = [0] if names is None else names
    names[0] += 1
    name = f"T{names[0]}"
    kinds = [*PLAIN, "enum", "fixed"] + (["array", "map", "record", "union"] if depth else [])
    match kind := draw(st.sampled_from(kinds)):
        case "enum":
            symbols = [f"{name}A", name]  # one that begins with the type's name
            return {"type": "enum", "name": name, "symbols": symbols}, draw(st.sampled_from(symbols))
        case "fixed":
            return {"type": "fixed", "name": name, "size": 2}, draw(
                st.text(st.characters(max_codepoint=255), min_size=2, max_size=2)
            )
        case "array" | "map":
            schema, value = draw(typed_values(depth - 1, names))
            inside = "items" if kind == "array" else "values"
            return {"type": kind, inside: schema}, [value] * 2 if kind == "array" else {draw(TEXT): value}
        case "record":
            fields = [draw(typed_values(depth - 1, names)) for _ in range(draw(st.integers(0, 3)))]
            made = [{"name": f"f{number}", "type": schema} for number, (schema, _) in enumerate(fields)]
            values = {f"f{number}": value for number, (_, value) in enumerate(fields)}
            return {"type": "record", "name": name, "fields": made}, values
        case "union":
            schema, value = draw(typed_values(0, names))
            branch = schema["name"] if isinstance(schema, dict) else schema
            return (["null", schema], {branch: value}) if branch != "null" else (["null", "string"], None)
    return kind, draw(PLAIN[kind])


@pytest.mark.thorough
@settings(max_examples=150, derandomize=True, deadline=None)
@given(typed_values())
def test_generated_values_round_trip(typed: tuple[Any, Any]) -> None:
    schema, value = typed
    format_ = AvroSchema(json.dumps(schema), {})
    assert json.loads(format_.decode(format_.encode(json.dumps(value), framed=False), framed=False)) == value


TREE = """{"type": "record", "name": "Part", "fields": [{"name": "name", "type": "string"},
    {"name": "parts", "type": {"type": "array", "items": "Part"}},
    {"name": "by", "type": {"type": "map", "values": "Part"}}]}"""
DATED = '{"type": "record", "name": "R", "fields": [{"name": "day", "type": {"type": "int", "logicalType": "date"}}]}'


@pytest.mark.parametrize(
    ("schema", "line"),
    [
        (
            TREE,
            '{"name":"root","parts":[{"name":"leaf","parts":[],"by":{}}],"by":{"x":{"name":"y","parts":[],"by":{}}}}',
        ),
        (DATED, '{"day":19000}'),
        ('["null", "long"]', '{"long":5}'),
    ],
)
def test_recursive_and_logical_types_round_trip(schema: str, line: str) -> None:
    format_ = AvroSchema(schema, {})
    assert format_.decode(format_.encode(line, framed=False), framed=False) == line
