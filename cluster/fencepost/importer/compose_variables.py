"""Compose's variables: `.env` files and interpolation.

Variables come from the project's `.env` file and from defaults, not from this process, so the result is repeatable.
A variable without a value stays as it is written, and is later reported as a placeholder.
"""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Iterator, Mapping
from io import StringIO
from pathlib import Path
from typing import NamedTuple

from dotenv.parser import parse_stream

from fencepost.importer.limits import Budget, too_large
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import usage

_COLON_FORM = re.compile(r"^([ \t]*(?:export[ \t]+)?[\w.-]+)[ \t]*:", re.MULTILINE)
_COLON = "\0="
"""Stands for the colon in `NAME: value`, which python-dotenv lacks. No variable contains NUL, so it can be undone."""

_QUOTE = re.compile(r"""[^=]*=[ \t]*(["']?)""")
_ESCAPE = re.compile(r"\\.", re.DOTALL)
_NAME = re.compile(r"[\w.\[\]-]+")
_START = re.compile(r"\$\$|\$([A-Za-z_]\w*)|\$\{")
_BRACED = re.compile(r"(\w+)(?:(:?)([-+?])(.*))?", re.DOTALL)
_BRACE = re.compile(r"\$\{|\}")
_NESTING_MAX = 20
_VALUES_BYTES_MAX = 2 << 20  # Linux starts no program with a larger environment
_TOO_LONG = ("Compose's variables expand to", _VALUES_BYTES_MAX >> 20, "MiB", "Check the .env files.")


def read_env_file(
    path: Path, variables: Mapping[str, str], earlier: Mapping[str, str], *, is_raw: bool = False
) -> dict[str, str | None]:
    """Return the assignments of an env file. Raises LabError for a line that is not one.

    A reference, or a name without a value, is looked up in `variables`, then in earlier lines, and then in `earlier`.
    A name that none of them has maps to None.
    """
    values: dict[str, str] = {}
    unset: dict[str, None] = {}
    size = Budget(_VALUES_BYTES_MAX, too_large(*_TOO_LONG))
    scope = ChainMap(dict(variables), values, dict(earlier))
    for name, value, is_literal in _raw_assignments(path) if is_raw else _assignments(path):
        if value is None and name not in scope:
            unset[name] = None
            continue
        if value is None:
            values[name] = scope[name]
        else:
            values[name] = value if is_literal else interpolate(value, scope)
        size.spend(len(values[name]))
    return {**unset, **values}


class _Assignment(NamedTuple):
    name: str
    value: str | None
    is_literal: bool


def _assignments(path: Path) -> Iterator[_Assignment]:
    text = _COLON_FORM.sub(lambda name: name[1] + _COLON, read_text(path))
    for binding in parse_stream(StringIO(text)):
        written = binding.original.string
        if binding.key is None and not binding.error:  # a comment
            continue
        name = (binding.key or "").removesuffix("\0")
        if not _NAME.fullmatch(name):
            line = binding.original.line + written.removesuffix(written.lstrip()).count("\n")
            raise usage(f"{path}:{line} is not an assignment.", "Write NAME=value, and close any quotes.")
        quote = opening[1] if (opening := _QUOTE.match(written)) else ""
        value = binding.value
        if (
            quote == '"'
        ):  # python-dotenv decodes both `\$` and `\\$` to `\$`, but only the first is a literal dollar sign
            escaped = _ESCAPE.sub(lambda escape: "$$" if escape[0] == r"\$" else escape[0], written)
            value = next(parse_stream(StringIO(escaped))).value
        yield _Assignment(name, value and value.replace(_COLON, ":"), is_literal=quote == "'")


def _raw_assignments(path: Path) -> Iterator[_Assignment]:
    """Read Compose's `format: raw`, in which quotes and dollar signs are part of a value."""
    for line in map(str.lstrip, read_text(path).split("\n")):
        name, equals, value = line.partition("=")
        if line and not line.startswith("#"):
            yield _Assignment(name, value if equals else None, is_literal=True)


def interpolate(text: str, variables: Mapping[str, str], depth: int = 0) -> str:
    """Replace `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+alternative}` and `${NAME:?error}`. They can nest."""
    parts, position = [], 0
    while depth < _NESTING_MAX and (start := _START.search(text, position)):
        parts.append(text[position : start.start()])
        position = start.end()
        if start[0] == "$$":
            parts.append("$")
        elif start[1]:
            parts.append(variables.get(start[1], start[0]))
        elif (end := _closing_brace(text, position)) is None:
            parts.append(start[0])
        else:
            value = _evaluate(text[position:end], variables, depth)
            parts.append(text[start.start() : end + 1] if value is None else value)
            position = end + 1
    if sum(map(len, parts)) > len(text) + _VALUES_BYTES_MAX:
        raise too_large(*_TOO_LONG)
    return "".join(parts) + text[position:]


def _closing_brace(text: str, position: int) -> int | None:
    open_braces = 1
    for brace in _BRACE.finditer(text, position):
        open_braces += -1 if brace[0] == "}" else 1
        if not open_braces:
            return brace.start()
    return None


def _evaluate(expression: str, variables: Mapping[str, str], depth: int) -> str | None:
    if (match := _BRACED.fullmatch(expression)) is None:
        return None
    name, colon, operator, operand = match.groups()
    value = variables.get(name)
    is_set = bool(value) if colon else value is not None
    if operator == "+":
        return interpolate(operand, variables, depth + 1) if is_set else ""
    if operator == "-" and not is_set:
        return interpolate(operand, variables, depth + 1)
    return value
