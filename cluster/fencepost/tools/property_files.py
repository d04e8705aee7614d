"""`name=value` on the command line, and Java's .properties files (`java.util.Properties.load`)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from fencepost.lab.property_text import numbered_properties
from fencepost.lab.text_files import LIST_BYTES_MAX, read_text
from fencepost.tools.errors import usage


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
        yield from numbered_properties(read_text(path, bytes_max=LIST_BYTES_MAX), str(path))


def parse_properties(text: str, source: str) -> dict[str, str]:
    """Read the text of a .properties file, and trim its values as Kafka does. Raises LabError (usage)."""
    return {name: value.strip() for _, name, value in numbered_properties(text, source)}
