"""Compose's variables: `.env` files and interpolation.

Variables come from the project's `.env` file and from defaults, not from this process, so the result is repeatable.
A variable without a value stays as it is written, and is later reported as a placeholder.
"""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Mapping
from pathlib import Path

from fencepost.importer.limits import Budget, too_large
from fencepost.lab.text_files import read_text

_ASSIGNMENT = re.compile(
    r"""^[ \t]*(?:export )?(\w+)[ \t]*[=:][ \t]*(["']?)(.*?)\2(?:[ \t]+#.*|[ \t]*)$""", re.MULTILINE
)
_START = re.compile(r"\$\$|\$([A-Za-z_]\w*)|\$\{")
_BRACED = re.compile(r"(\w+)(?:(:?)([-+?])(.*))?", re.DOTALL)
_BRACE = re.compile(r"\$\{|\}")
_NESTING_MAX = 20
_VALUES_BYTES_MAX = 2 << 20  # Linux starts no program with a larger environment
_TOO_LONG = ("Compose's variables expand to", _VALUES_BYTES_MAX >> 20, "MiB", "Check the .env files.")


def read_env_file(path: Path, variables: Mapping[str, str]) -> dict[str, str]:
    """Return the assignments of a `.env` file. A value can refer to `variables` and to earlier lines."""
    values: dict[str, str] = {}
    size, scope = Budget(_VALUES_BYTES_MAX, too_large(*_TOO_LONG)), ChainMap(dict(variables), values)
    for name, quote, value in _ASSIGNMENT.findall(read_text(path)):
        values[name] = value if quote == "'" else interpolate(value, scope)
        size.spend(len(values[name]))
    return values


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
