"""Parses Java's .properties format (`java.util.Properties.load`)."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.lab.errors import USAGE, LabError


def numbered_properties(text: str, source: str, first_line: int = 1) -> Iterator[tuple[int, str, str]]:
    """Yield the line number, name and value of each property. Raises LabError (usage)."""
    import javaproperties

    line = first_line
    try:
        for element in javaproperties.parse(text):
            if isinstance(element, javaproperties.KeyValue):
                yield line, element.key, element.value
            line += element.source.count("\n")
    except javaproperties.InvalidUEscapeError as error:
        cause = f"{source}, line {line}, has a \\u that four hexadecimal digits do not follow."
        raise LabError(cause, "Write a backslash as \\\\.", USAGE) from error
