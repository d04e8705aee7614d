"""The arguments of selectors and conditions. A name in double quotes may contain commas and brackets."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

_QUOTED = re.compile(r'"(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"')
"""A string as JSON writes it."""
_TOKEN = re.compile(rf"{_QUOTED.pattern}|->|[(),]")


def closing_bracket(text: str, start: int) -> int | None:
    """Return the index of the bracket that ends the arguments which begin at `start`, or None if there is none."""
    return next((token.start() for token in _outer_tokens(text, start) if token[0] == ")"), None)


def split_outside_brackets(text: str, separator: str = ",") -> list[str]:
    """Split at each comma, or each `->`, that is neither in brackets nor in quotes. The parts are stripped."""
    cuts = [token.span() for token in _outer_tokens(text, 0) if token[0] == separator]
    starts, ends = [0, *(end for _, end in cuts)], [*(start for start, _ in cuts), len(text)]
    return [text[start:end].strip() for start, end in zip(starts, ends, strict=True)]


def as_argument(name: str) -> str:
    """Return a name as an argument, which needs quotes only if it could be misread."""
    is_plain = name == name.strip() and not _TOKEN.search(name) and '"' not in name
    return name if is_plain else json.dumps(name, ensure_ascii=False)


def name_in(argument: str) -> str:
    """Return the name that an argument stands for."""
    name: str = json.loads(argument) if _QUOTED.fullmatch(argument) else argument
    return name


def _outer_tokens(text: str, start: int) -> Iterator[re.Match[str]]:
    depth = 0
    for token in _TOKEN.finditer(text, start):
        if not depth:
            yield token
        depth = max(0, depth + (token[0] == "(") - (token[0] == ")"))
