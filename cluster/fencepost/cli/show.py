"""Command output as JSON, or as columns that `awk` can parse. Control characters in names are escaped."""

from __future__ import annotations

import json
import locale
import os
import shutil
import sys
import textwrap
from collections.abc import Iterable, Sequence
from typing import Any

import typer

from fencepost.base.columns import aligned
from fencepost.base.features import DEFAULT_VERSION
from fencepost.base.plain_text import without_controls


def show_json(value: Any) -> None:
    """Print one JSON document to standard output."""
    typer.echo(json.dumps(value, indent=2))


def show_table(header: Sequence[str], rows: Sequence[Sequence[object]]) -> None:
    """Print a table with a header. Unknown and empty values are shown as a dash."""
    texts = [list(header), *([without_controls(_cell(value)) for value in row] for row in rows)]
    show_lines(aligned(texts))


def show_lines(lines: Iterable[str]) -> None:
    """Print lines to standard output."""
    for line in lines:
        typer.echo(without_controls(line))


def say(text: str) -> None:
    """Print a message on standard error."""
    typer.echo(without_controls(text), err=True)


def print_error(text: str) -> None:
    """Print an error on standard error, word-wrapped in a terminal."""
    say("\n".join(map(fitted, text.split("\n"))) if sys.stderr.isatty() else text)


def fitted(line: str, indentation: int | None = None) -> str:
    """Wrap a line to the terminal width, with a hanging indent."""
    width = shutil.get_terminal_size().columns
    indent = " " * (len(line) - len(line.lstrip()) + 2 if indentation is None else indentation)
    wrapped = textwrap.wrap(line, width, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)
    return "\n".join(wrapped) or line


def needs_ascii() -> bool:
    """Python writes UTF-8 in the C locale too. A script may rely on that, but a terminal may not understand it."""
    encodings = [sys.stdout.encoding or "utf-8"]
    if sys.stdout.isatty():
        encodings.append("ascii" if os.environ.get("TERM") == "dumb" else locale.getencoding())
    marks = "✔━░→"  # an encoding that has these has all the others
    return any(marks.encode(encoding, "replace").decode(encoding) != marks for encoding in encodings)


def _cell(value: object) -> str:
    if value is None or value in ("", [], ()):
        return "-"
    if isinstance(value, list | tuple):
        return ",".join(str(item) for item in value)
    return str(value)


def say_releases(nodes: Sequence[dict[str, Any]]) -> None:
    """Name the Kafka release of each node in a cluster's status, unless all have the default one."""
    names: dict[str, list[str]] = {}
    for node in nodes:
        names.setdefault(node.get("kafka_version") or DEFAULT_VERSION, []).append(node["name"])
    if set(names) != {DEFAULT_VERSION}:
        for version, own in sorted(names.items()):
            say(f"Running as Kafka {version}: {', '.join(own)}")
