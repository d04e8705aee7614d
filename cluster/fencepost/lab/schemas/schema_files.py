"""Reads a schema file and the files that it needs, laid out as the format's own tools expect."""

from __future__ import annotations

import re
from functools import lru_cache
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.formats import Schema, load_schema
from fencepost.lab.schemas.message_names import is_proto_file, split_message
from fencepost.lab.schemas.protobuf_format import ProtobufSchema
from fencepost.lab.schemas.schema_tree import SchemaTree

_AVRO_DECIMAL = re.compile(r'"logicalType"\s*:\s*"(big-)?decimal"')


def read_schema(path: Path, format_name: str) -> SchemaTree:
    """Read a schema in the format avro, json or protobuf. Raises LabError (usage), whose cause names the file."""
    try:
        if format_name == "avro":
            from fencepost.lab.schemas.avro_files import read_avro

            return read_avro(path)
        if format_name == "json":
            from fencepost.lab.schemas.json_files import read_json_schema

            return read_json_schema(path)
        from fencepost.lab.schemas.protobuf_files import read_protobuf

        return read_protobuf(path)
    except RecursionError:
        raise LabError(f"{path} is nested too deeply.", "Simplify the schema.", USAGE) from None


def has_avro_decimal(path: Path) -> bool:
    """Whether an Avro schema, or a type that it needs, has a decimal. Raises LabError (usage)."""
    tree = read_schema(path, "avro")
    return any(_AVRO_DECIMAL.search(text) for text in (tree.text, *tree.imports.values()))


def load_schema_file(
    path: Path, format_name: str, message: str | None, *, is_readable: bool = False
) -> tuple[SchemaTree, Schema]:
    """Read and parse a schema. `path` may end in `#Name`, and the rest is as for `load_schema`.

    Raises LabError (usage).
    """
    file, in_path = split_message(path)
    tree = read_schema(file, format_name)
    selected = message if in_path is None else in_path
    try:
        codec = _codec(format_name, tree.text, selected, tuple(tree.imports.items()), is_readable=is_readable)
        if isinstance(codec, ProtobufSchema) and in_path and message and codec.named(in_path) != codec.named(message):
            raise LabError(f"Two messages are selected, {in_path} and {message}.", "Remove one of them.", USAGE)
    except LabError as error:
        raise LabError(f"{file}: {error.cause}", error.remedy, USAGE) from error
    return tree, codec


def selection_advice(codec: Schema, file: Path, text: str) -> str:
    """For a value that does not fit the first message of a .proto file, say how to select another. May be empty."""
    if isinstance(codec, ProtobufSchema) and is_proto_file(file):
        return codec.selection_advice(file.name, text)
    return ""


@lru_cache(maxsize=64)
def _codec(
    format_name: str, text: str, message: str | None, imports: tuple[tuple[str, str], ...], *, is_readable: bool
) -> Schema:
    """Cached, because many topics may share a schema, and Protobuf is slow to compile."""
    return load_schema(format_name, text, message, dict(imports), is_readable=is_readable)
