"""Parses a configuration file into a flat list of entries, whatever its format."""

from __future__ import annotations

import configparser
import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import PurePath
from typing import Any, Literal

import yaml

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.property_text import numbered_properties
from fencepost.lab.yaml_size import expanded_bytes

Syntax = Literal["properties", "ini", "json", "yaml", "toml"]

TEXT_MAX = 256 << 10
_EXPANDED_BYTES_MAX = 4 << 20

_SUFFIXES: dict[str, Syntax] = {".json": "json", ".jsonc": "json", ".yaml": "yaml", ".yml": "yaml", ".toml": "toml"}
_JSON_START = re.compile(r"\A(?:\s|//.*\n)*(?:\{|/\*)")
_NESTED_YAML = re.compile(r"^[\w.-]+:[ \t]*(?:#.*)?\n(?:[ \t]*(?:#.*)?\n)* +[^\s#]", re.MULTILINE)
_HEADING = re.compile(r"^[ \t]*\[[^\[\]\n]+\][ \t]*(?:[#;].*)?$", re.MULTILINE)
_INDENT_OF_ENTRY = re.compile(r"(?<!\\\n)^[ \t]+(?=\[|[\w.-]+[ \t]*=)", re.MULTILINE)
_DOCUMENT_SEPARATOR = re.compile(r"^[#!]---[ \t]*$", re.MULTILINE)
_BUILD_VARIABLE = re.compile(r"(?<=[:-] )@([\w.-]+)@")
"""Maven replaces these before Spring reads the file. YAML does not allow a value to begin with one."""

_FIX_SYNTAX = "Fix the syntax. If it is a template, render it first."

COMMON_HEADINGS = ("default", "common")


class FileSyntaxError(LabError):
    """A file is not valid in its format."""


@dataclass(frozen=True)
class Entry:
    """One value, and the keys that lead to it. The value None is a JSON or YAML null."""

    path: tuple[str, ...]
    value: str | None
    is_list: bool = False
    """Whether the value is a list of scalars, joined with commas."""

    @cached_property
    def parts(self) -> tuple[str, ...]:
        """The path without its separators, so that `a.b: 1`, `a[b]: 1` and `a: {b: 1}` are equal."""
        return tuple(part for key in self.path for part in split_key(key))


@dataclass(frozen=True)
class ParsedFile:
    """A file's entries. YAML and Spring's properties can have several documents."""

    name: str
    syntax: Syntax
    documents: tuple[tuple[Entry, ...], ...]

    @property
    def entries(self) -> list[Entry]:
        """The entries of all documents."""
        return [entry for document in self.documents for entry in document]


def split_key(key: str) -> list[str]:
    """Split a key at dots, brackets and .NET's colons."""
    return re.findall(r"[^.:\[\]]+", key)


def has_headings(text: str) -> bool:
    """Whether a text has the sections of an INI file."""
    return _HEADING.search(text) is not None


def parse(text: str, name: str) -> ParsedFile:
    """Parse a file by its suffix, or else by its content. Raises LabError, without quoting the text."""
    if len(text) > TEXT_MAX:
        raise FileSyntaxError(f"{name} is larger than {TEXT_MAX >> 10} KiB.", "Check the file name.", USAGE)
    syntax = _syntax_of(text, name)
    parser = {"properties": _properties, "ini": _ini, "json": _json, "yaml": _yaml, "toml": _toml}[syntax]
    try:
        return ParsedFile(name, syntax, tuple(tuple(document) for document in parser(text, name)))
    except RecursionError:
        raise FileSyntaxError(f"{name} is nested too deeply.", "Check the file name.", USAGE) from None


def _syntax_of(text: str, name: str) -> Syntax:
    suffix = PurePath(name).suffix.lower()
    if suffix in _SUFFIXES:
        return _SUFFIXES[suffix]
    if _JSON_START.match(text):
        return "json"
    if has_headings(text):
        return "ini"
    return "yaml" if suffix != ".properties" and _NESTED_YAML.search(text) else "properties"


def _invalid(name: str, syntax: str, line: int | None, remedy: str = _FIX_SYNTAX) -> FileSyntaxError:
    where = name if line is None else f"{name}, line {line},"
    return FileSyntaxError(f"{where} is not valid {syntax}.", remedy, USAGE)


def _properties(text: str, name: str) -> Iterator[list[Entry]]:
    first_line = 1
    for document in _DOCUMENT_SEPARATOR.split(text):
        yield [Entry((key,), value.strip()) for _, key, value in numbered_properties(document, name, first_line)]
        first_line += document.count("\n")


def _ini(text: str, name: str) -> Iterator[list[Entry]]:
    """The entries before the first heading, and those of `[default]` and `[common]`, are the top level."""
    parser = configparser.ConfigParser(
        interpolation=None, strict=False, inline_comment_prefixes=("#", ";"), default_section=""
    )
    parser.optionxform = str  # type: ignore[assignment, method-assign]
    try:
        # An indented entry would otherwise become a part of the previous value.
        parser.read_string(f"[{COMMON_HEADINGS[0]}]\n{_INDENT_OF_ENTRY.sub('', text)}")
    except configparser.ParsingError as error:
        raise _invalid(name, "INI", error.errors[0][0] - 1) from None
    entries = []
    for heading in parser.sections():
        section = () if heading.strip().lower() in COMMON_HEADINGS else (heading.strip(),)
        entries += [Entry((*section, key), value) for key, value in parser.items(heading)]
    yield entries


def _json(text: str, name: str) -> Iterator[Iterator[Entry]]:
    import json5  # noqa: PLC0415 - the browser lacks it

    def without_repeated_keys(pairs: Any) -> dict[str, Any]:
        _require_distinct([key for key, _ in pairs], name)
        return dict(pairs)

    if not text.strip():
        return
    value, error, position = json5.parse(text, object_pairs_hook=without_repeated_keys)
    if error is not None:
        raise _invalid(name, "JSON", text.count("\n", 0, position) + 1)
    yield _flattened(value)


def _toml(text: str, name: str) -> Iterator[Iterator[Entry]]:
    try:
        yield _flattened(tomllib.loads(text))
    except tomllib.TOMLDecodeError:
        raise _invalid(name, "TOML", None) from None


class _Loader(yaml.SafeLoader):
    """Reads YAML 1.1, as SnakeYAML and PyYAML do. A value with an application's tag is a placeholder."""

    def construct_document(self, node: yaml.Node) -> Any:
        if expanded_bytes(node) > _EXPANDED_BYTES_MAX:
            raise FileSyntaxError(f"The aliases of {self.name} make it too large.", "Check its anchors.", USAGE)
        self._check_keys(node)
        return super().construct_document(node)

    def _check_keys(self, node: yaml.Node) -> None:
        if isinstance(node, yaml.MappingNode):
            _require_distinct([key.value for key, _ in node.value if key.tag.endswith(":str")], self.name)
            for _, value in node.value:
                self._check_keys(value)


_Loader.add_multi_constructor("!", lambda loader, tag, node: f"${{{tag}}}")


def _yaml(text: str, name: str) -> Iterator[Iterator[Entry]]:
    try:
        loader = _Loader(_BUILD_VARIABLE.sub(r"${\1}", re.sub(r"[ \t]+$", "", text, flags=re.MULTILINE)))
        loader.name = name
        while loader.check_data():  # type: ignore[no-untyped-call]
            yield _flattened(loader.get_data())
    except (yaml.YAMLError, ValueError, LookupError, AttributeError) as error:  # the last three are from `!!int x`
        mark = getattr(error, "problem_mark", None)
        line = None if mark is None else mark.line + 1
        if re.search(r"^ *\t", text, re.MULTILINE):
            raise _invalid(name, "YAML", line, "Indent with spaces, and not with tabs.") from None
        raise _invalid(name, "YAML", line) from None


def _require_distinct(keys: list[str], name: str) -> None:
    """Spring and .NET reject a repeated key too. Other parsers would drop the first value silently."""
    seen = set()
    for key in keys:
        if key in seen:
            raise FileSyntaxError(f"{name} has the key {key!r} twice in one mapping.", "Merge the two.", USAGE)
        seen.add(key)


def _flattened(value: object, path: tuple[str, ...] = ()) -> Iterator[Entry]:
    if isinstance(value, list) and any(isinstance(item, dict | list) for item in value):
        value = dict(enumerate(value))
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from _flattened(inner, (*path, str(key)))
    elif path and isinstance(value, list):
        yield Entry(path, ",".join(map(_text, value)), is_list=True)
    elif path:
        yield Entry(path, None if value is None else _text(value))


def _text(value: object) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    is_whole = isinstance(value, float) and value.is_integer()
    return f"{value:.0f}" if is_whole else str(value).strip()
