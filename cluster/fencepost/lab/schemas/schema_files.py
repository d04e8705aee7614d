"""Reads a schema file and the files in its folder that it imports with `import` or `$ref`."""

from __future__ import annotations

import json
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from fencepost.base.json_text import JsonError, read_json
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text

_PROTO_COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/", re.DOTALL)
_PROTO_IMPORT = re.compile(r"""\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)["']\s*;""")


def read_schema(path: Path, format_name: str) -> tuple[str, dict[str, str]]:
    """Return a schema's text and its imports by name, in dependency order. Raises LabError (usage).

    An import without a local file is skipped, because it may be a well-known type.
    """
    text = _read(path, format_name)
    imports: dict[str, str] = {}
    _collect(path.parent, text, format_name, imports, {path.name})
    return text, imports


def _read(path: Path, format_name: str) -> str:
    text = read_text(path)
    if format_name != "protobuf":
        try:
            read_json(text)
        except JsonError as error:
            raise LabError(
                f"{path} is not JSON: {error}.", f"The format {format_name} requires a JSON file.", USAGE
            ) from error
    return text


def _collect(
    folder: Path, text: str, format_name: str, imports: dict[str, str], seen: set[str], *, inside: str = ""
) -> None:
    """Collect a schema's imports. `inside` is its subfolder, which is the base of a `$ref` but not of an `import`."""
    for written in imported_names(text, format_name):
        name = posixpath.normpath(posixpath.join(inside, written)) if format_name == "json" else written
        if name in seen or not (folder / name).is_file():
            continue
        seen.add(name)
        imported = _read(folder / name, format_name)
        _collect(folder, imported, format_name, imports, seen, inside=posixpath.dirname(name))
        imports[name] = imported


def imported_names(text: str, format_name: str) -> list[str]:
    """Return the names of the files that a schema imports."""
    if format_name == "protobuf":
        return _PROTO_IMPORT.findall(_PROTO_COMMENT.sub(" ", text))
    if format_name == "json":
        return list(dict.fromkeys(_references(json.loads(text))))
    return []


def _references(schema: Any) -> Iterator[str]:
    """Yield the file name in each `$ref`, without the fragment."""
    if isinstance(schema, dict):
        reference = schema.get("$ref")
        if isinstance(reference, str) and (name := reference.partition("#")[0]):
            yield name
        for part in schema.values():
            yield from _references(part)
    elif isinstance(schema, list):
        for part in schema:
            yield from _references(part)
