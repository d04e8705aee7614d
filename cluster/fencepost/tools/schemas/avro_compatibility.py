"""Avro compatibility: schema resolution as in the specification and in the Java library."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from fencepost.lab.schemas.avro_format import parse_avro
from fencepost.tools.schemas.comparison import Comparisons, Problem, SchemaSource

_PROMOTIONS: Mapping[str, tuple[str, ...]] = {
    "int": ("long", "float", "double"),
    "long": ("float", "double"),
    "float": ("double",),
    "string": ("bytes",),
    "bytes": ("string",),
}
"""From the writer's type to the reader's."""


def avro_problems(reader: SchemaSource, writer: SchemaSource) -> Iterator[Problem]:
    """Yield why data written with `writer` cannot be read with `reader`."""
    return _Avro(reader, writer).problems()


class _Avro:
    """Two schemas with the named types in each."""

    def __init__(self, reader: SchemaSource, writer: SchemaSource) -> None:
        self._reader, self._reader_names = parse_avro(reader.text, reader.imports)
        self._writer, self._writer_names = parse_avro(writer.text, writer.imports)
        self._comparisons = Comparisons()

    def problems(self) -> Iterator[Problem]:
        return self._problems(self._reader, self._writer, "")

    def _problems(self, reader: Any, writer: Any, path: str) -> Iterator[Problem]:
        reader, writer = self._resolved(reader, self._reader_names), self._resolved(writer, self._writer_names)
        if isinstance(writer, list):
            for branch in writer:
                yield from self._problems(reader, branch, path)
        elif isinstance(reader, list):
            if all(list(self._problems(branch, writer, path)) for branch in reader):
                yield Problem(path, f"no branch of the reader's union can read {_name(writer)}")
        elif reader["type"] != writer["type"]:
            if reader["type"] not in _PROMOTIONS.get(writer["type"], ()):
                yield Problem(path, f"the reader's type {reader['type']} cannot read the writer's {writer['type']}")
        else:
            yield from self._same_type(reader, writer, path)

    def _same_type(self, reader: Any, writer: Any, path: str) -> Iterator[Problem]:
        reader_type = reader["type"]
        if "name" in reader and not _has_name(reader, writer["name"]):
            yield Problem(path, f"the reader's {reader['name']} is not the writer's {writer['name']}")
        elif reader_type in ("record", "error"):
            yield from self._comparisons.once((reader["name"], writer["name"]), self._record(reader, writer, path))
        elif reader_type == "enum":
            missing = [symbol for symbol in writer["symbols"] if symbol not in reader["symbols"]]
            if missing and "default" not in reader:
                yield Problem(path, f"the reader's enum lacks {', '.join(missing)}")
        elif reader_type == "fixed" and reader["size"] != writer["size"]:
            yield Problem(path, f"the sizes {reader['size']} and {writer['size']} differ")
        elif reader_type == "array":
            yield from self._problems(reader["items"], writer["items"], f"{path}/items")
        elif reader_type == "map":
            yield from self._problems(reader["values"], writer["values"], f"{path}/values")

    def _record(self, reader: Any, writer: Any, path: str) -> Iterator[Problem]:
        written = {field["name"]: field for field in writer["fields"]}
        for field in reader["fields"]:
            written_name = next((name for name in (field["name"], *field.get("aliases", ())) if name in written), None)
            if written_name is not None:
                yield from self._problems(field["type"], written[written_name]["type"], f"{path}/{field['name']}")
            elif "default" not in field:
                yield Problem(f"{path}/{field['name']}", "only the reader has this field, and it has no default")

    def _resolved(self, schema: Any, names: Mapping[str, Any]) -> Any:
        """Resolve a schema to a list (a union) or a dict, looking up named types and wrapping primitives."""
        if isinstance(schema, str):
            return names.get(schema, {"type": schema})
        if isinstance(schema, dict) and isinstance(schema["type"], dict | list):
            return self._resolved(schema["type"], names)
        return schema


def _has_name(schema: Any, name: str) -> bool:
    """Whether a named type matches a full name. The namespace counts for an alias, but not for the name itself."""
    namespace, dot, short = schema["name"].rpartition(".")
    aliases = [alias.lstrip(".") if "." in alias else namespace + dot + alias for alias in schema.get("aliases", ())]
    return name.rpartition(".")[2] == short or name in aliases


def _name(schema: Any) -> str:
    return str(schema.get("name", schema["type"])) if isinstance(schema, dict) else str(schema)
