"""Compiles aiokafka's message schemas to functions, which produce the same bytes and values several times faster.

aiokafka interprets a schema, with three calls per field. In a simulation that is up to a fifth of the time.
Anything unusual, such as a flexible version or an invalid value, is left to aiokafka, which raises its own errors.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from io import BytesIO
from itertools import groupby
from typing import Any

from aiokafka.protocol import types
from aiokafka.protocol.struct import Struct

_FORMATS = {types.Int8: "b", types.Int16: "h", types.Int32: "i", types.Int64: "q", types.Boolean: "?"}
_INVALID = (struct.error, ValueError, TypeError)
_interpreted_encode, _interpreted_decode = Struct.encode, vars(Struct)["decode"].__func__
_interpreted_init = Struct.__init__


def encode(message: Any) -> Any:
    """Replaces `Struct.encode`."""
    compiled = _encoder(message.SCHEMA)
    try:
        return compiled(message.__dict__) if compiled else _interpreted_encode(message)
    except _INVALID:
        return _interpreted_encode(message)


def decode(cls: Any, data: BytesIO | bytes) -> Any:
    """Replaces `Struct.decode`."""
    compiled = _decoder(cls.SCHEMA)
    if compiled is None or type(data) is not BytesIO:
        return _interpreted_decode(cls, data)
    try:
        values, end = compiled(data.getvalue(), data.tell())
    except _INVALID:
        return _interpreted_decode(cls, data)
    data.seek(end)
    return cls(*values)


def initialize(message: Any, *values: Any, **named: Any) -> None:
    """Replaces `Struct.__init__`."""
    names = message.SCHEMA.names
    if len(values) == len(names):
        message.__dict__.update(zip(names, values, strict=True))
    else:
        _interpreted_init(message, *values, **named)


@cache
def _encoder(schema: Any) -> Callable[[dict[str, Any]], bytes] | None:
    if not _is_supported(schema):
        return None
    source = _Source()
    lines = source.write(schema.fields, [f"fields[{name!r}]" for name in schema.names])
    return source.function("fields", ["out = bytearray()", *lines, "return bytes(out)"])


@cache
def _decoder(schema: Any) -> Callable[[bytes, int], tuple[tuple[Any, ...], int]] | None:
    if not _is_supported(schema):
        return None
    source = _Source()
    lines = source.read([schema], ["value"])
    return source.function("data, at", [*lines, "if at > len(data): raise ValueError", "return value, at"])


def _is_supported(field: Any) -> bool:
    if type(field) is types.Schema:
        return bool(field.fields) and all(map(_is_supported, field.fields))
    if type(field) is types.Array:
        return _is_supported(field.array_of)
    return field in _FORMATS or field is types.Bytes or type(field) is types.String


class _Source:
    """Generates one function. Adjacent numbers share one call to `struct`."""

    def __init__(self) -> None:
        self._globals: dict[str, Any] = {}

    def function(self, parameters: str, body: Sequence[str]) -> Callable[..., Any]:
        exec("\n    ".join([f"def compiled({parameters}):", *body]), self._globals)
        compiled: Callable[..., Any] = self._globals["compiled"]
        return compiled

    def write(self, fields: Sequence[Any], values: Sequence[str]) -> Iterator[str]:
        """Yield the lines that append values to `out`."""
        for field, value in _runs(fields, values):
            if isinstance(field, struct.Struct):
                yield f"out += {self._name(field.pack)}({value})"
            elif type(field) is types.Schema:
                parts = [self._name() for _ in field.fields]
                yield f"{', '.join(parts)}, = {value}"
                yield from self.write(field.fields, parts)
            else:
                content, item, pack = self._name(), self._name(), self._name(_length_of(field).pack)
                yield f"if ({content} := {value}) is None: out += {pack}(-1)"
                yield "else:"
                if type(field) is types.String:
                    yield f"    {content} = str({content}).encode({field.encoding!r})"
                yield f"    out += {pack}(len({content}))"
                if type(field) is types.Array:
                    yield f"    for {item} in {content}:"
                    yield from (f"        {line}" for line in self.write([field.array_of], [item]))
                else:
                    yield f"    out += {content}"

    def read(self, fields: Sequence[Any], targets: Sequence[str]) -> Iterator[str]:
        """Yield the lines that assign targets from `data`, and advance `at`."""
        for field, target in _runs(fields, targets):
            if isinstance(field, struct.Struct):
                yield self._unpack(field, target)
            elif type(field) is types.Schema:
                parts = [self._name() for _ in field.fields]
                yield from self.read(field.fields, parts)
                yield f"{target} = {', '.join(parts)},"
            elif type(field) is types.Array:
                left, item = self._name(), self._name()
                yield self._unpack(_length_of(field), left)
                yield f"{target} = None if {left} == -1 else []"
                yield f"while {left} > 0:"
                yield from (f"    {line}" for line in self.read([field.array_of], [item]))
                yield f"    {target}.append({item}); {left} -= 1"
            else:
                as_text = f".decode({field.encoding!r})" if type(field) is types.String else ""
                yield self._unpack(_length_of(field), "size")
                yield f"{target} = None if size < 0 else data[at : (at := at + size)]{as_text}"

    def _unpack(self, layout: struct.Struct, targets: str) -> str:
        return f"{targets}, = {self._name(layout.unpack_from)}(data, at); at += {layout.size}"

    def _name(self, value: object = None) -> str:
        """Return a new name, for a constant or a variable."""
        name = f"n{len(self._globals)}"
        self._globals[name] = value
        return name


def _runs(fields: Sequence[Any], names: Sequence[str]) -> Iterator[tuple[Any, str]]:
    """Pair fields with names, joining adjacent numbers into one `struct.Struct`."""
    for are_numbers, pairs in groupby(zip(fields, names, strict=True), lambda pair: pair[0] in _FORMATS):
        if are_numbers:
            numbers, their_names = zip(*pairs, strict=True)
            yield struct.Struct(">" + "".join(_FORMATS[number] for number in numbers)), ", ".join(their_names)
        else:
            yield from pairs


def _length_of(field: Any) -> struct.Struct:
    return struct.Struct(">h" if type(field) is types.String else ">i")
