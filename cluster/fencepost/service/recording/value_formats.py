"""Read a value as a JSON document, or as a row of columns."""

from __future__ import annotations

import ast
import csv
import json
import re
from collections.abc import Sequence
from typing import Any

_COLUMN_SEPARATORS = "|\t,"


def json_field(text: str, path: str, *, or_camel_case: bool = False) -> Any:
    """Return the value at a dotted path in JSON text, or None. An empty path selects the whole document.

    `*` selects every item of a list. A path may continue into a string that holds JSON.
    """
    return _descend(_parsed(text), [name for name in path.split(".") if name], or_camel_case)


def _descend(value: Any, names: Sequence[str], or_camel_case: bool) -> Any:
    for depth, name in enumerate(names):
        if depth and isinstance(value, str):
            value = _parsed(value)
        if isinstance(value, list):
            if name == "*":
                return [_descend({"item": item}, ["item", *names[depth + 1 :]], or_camel_case) for item in value]
            value = {str(index): item for index, item in enumerate(value)}
        camel_case = re.sub(r"_(.)", lambda match: match[1].upper(), name) if or_camel_case else name
        value = value.get(name, value.get(camel_case)) if isinstance(value, dict) else None
    return value


def _parsed(text: str) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return None


def json_text(value: object) -> str:
    """Return a string as it is, and any other value as JSON."""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def row_columns(text: str) -> list[str]:
    """Return the columns of a line, which may be a tuple or a list as Python prints it."""
    if text[:1] + text[-1:] not in ("()", "[]") or "," not in text:
        return separated_columns(text)
    try:
        sequence = ast.parse(text, mode="eval").body
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        sequence = None
    if not isinstance(sequence, ast.Tuple | ast.List):
        return separated_columns(text)
    return [
        str(item.value) if isinstance(item, ast.Constant) else ast.get_source_segment(text, item) or ""
        for item in sequence.elts
    ]


def separated_columns(text: str) -> list[str]:
    """Split a line at the first separator that it has, or else at spaces."""
    separator = next((candidate for candidate in _COLUMN_SEPARATORS if candidate in text), None)
    if separator is None:
        return text.split()
    try:
        return [column.strip() for column in next(csv.reader([text], delimiter=separator, skipinitialspace=True))]
    except csv.Error:  # a line break or a huge column, so it is not a row
        return []
