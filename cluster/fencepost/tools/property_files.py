"""`name=value` on the command line, and Java's .properties files (`java.util.Properties.load`)."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from fencepost.lab.text_files import LIST_BYTES_MAX, read_text
from fencepost.tools.errors import usage

_PAIR = re.compile(r"((?:\\.|[^\\\s=:])*)(?:\s*[=:]\s*|\s+|$)(.*)", re.DOTALL)
_ESCAPE = re.compile(r"\\u([0-9a-fA-F]{4})|\\(.)", re.DOTALL)
_CONTROLS = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


def parse_pairs(texts: Sequence[str], option: str) -> dict[str, str]:
    """Read `name=value` arguments; a name alone has the empty value, as in Kafka (`parseKeyValueArgs`).

    Raises LabError (usage).
    """
    pairs = {}
    for text in texts:
        name, _, value = text.partition("=")
        if not name.strip():
            raise usage(f"{option} {text!r} has no name.", "Write name=value.")
        pairs[name.strip()] = value
    return pairs


def load_properties(path: Path | None) -> dict[str, str]:
    """Read a .properties file, or nothing if `path` is None. Raises LabError (usage) if it cannot be read."""
    return {name: value for _, name, value in file_properties(path)}


def file_properties(path: Path | None) -> Iterator[tuple[int, str, str]]:
    """Yield the line number, name and value of each property in a file."""
    if path is not None:
        yield from numbered_properties(read_text(path, or_latin_1=True, bytes_max=LIST_BYTES_MAX))


def parse_properties(text: str) -> dict[str, str]:
    """Read the text of a .properties file: comments, continued lines, `=`, `:` or blanks, and escapes."""
    return {name: value for _, name, value in numbered_properties(text)}


def numbered_properties(text: str) -> Iterator[tuple[int, str, str]]:
    """Yield the number of each property's last line, its name and its value."""
    for number, line in _logical_lines(text):
        match = _PAIR.match(line)
        assert match is not None, "the pattern matches every line"
        yield number, _unescape(match[1]), _unescape(match[2])


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield lines without comments; a backslash at the end continues a line without the next one's indentation."""
    pending = ""
    number = 0
    for number, raw in enumerate(text.split("\n"), 1):
        line = raw.lstrip()
        if not pending and (not line or line[0] in "#!"):
            continue
        backslashes = len(line) - len(line.rstrip("\\"))
        if backslashes % 2:
            pending += line[:-1]
        else:
            yield number, pending + line
            pending = ""
    if pending:
        yield number, pending


def _unescape(text: str) -> str:
    plain = _ESCAPE.sub(lambda match: chr(int(match[1], 16)) if match[1] else _CONTROLS.get(match[2], match[2]), text)
    return plain.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")  # joins surrogate pairs
