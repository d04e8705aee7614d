"""Splits an input line into headers, key and value (Kafka: `LineMessageReader`)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import combinations

from fencepost.tools.errors import failure, usage

Headers = list[tuple[str, bytes | None]]

DEFAULTS: Mapping[str, str] = {
    "parse.key": "false",
    "key.separator": "\t",
    "parse.headers": "false",
    "headers.delimiter": "\t",
    "headers.separator": ",",
    "headers.key.separator": ":",
    "ignore.error": "false",
}

KNOWN = (*DEFAULTS, "null.marker")
"""Every property that has an effect."""


@dataclass(frozen=True, slots=True)
class ParsedLine:
    """A parsed input line. None is Kafka's null."""

    key: str | None
    value: str | None
    headers: tuple[tuple[str, bytes | None], ...] = ()


class LineReader:
    """Parses input lines according to the reader properties."""

    def __init__(self, properties: Mapping[str, str]) -> None:
        """Raises LabError (usage) if two separators are equal or `headers.separator` is an invalid regex."""
        chosen = {**DEFAULTS, **properties}
        self._parses_key = is_true(chosen["parse.key"])
        self._parses_headers = is_true(chosen["parse.headers"])
        self._ignores_errors = is_true(chosen["ignore.error"])
        self._key_separator = chosen["key.separator"]
        self._headers_delimiter = chosen["headers.delimiter"]
        self._headers_key_separator = chosen["headers.key.separator"]
        self._null_marker = chosen.get("null.marker")
        _check_separators_differ(chosen)
        try:
            self._headers_separator = re.compile(chosen["headers.separator"])
        except re.error as error:
            raise usage(
                f"headers.separator {chosen['headers.separator']!r} is not a regular expression: {error}",
                "Escape its special characters, as in headers.separator=\\|.",
            ) from error

    def parse(self, line: str, number: int) -> ParsedLine:
        """Parse a line without its terminator. `number` starts at 1. Raises LabError if a separator is missing."""
        start = 0
        headers = key = None
        if self._parses_headers:
            headers = self._read_field(line, start, self._headers_delimiter, "headers delimiter", number)
        if headers is not None:
            start += len(headers) + len(self._headers_delimiter)
        if self._parses_key:
            key = self._read_field(line, start, self._key_separator, "key separator", number)
        if key is not None:
            start += len(key) + len(self._key_separator)
        split = self._split_headers(headers, number) if headers is not None and headers != self._null_marker else []
        return ParsedLine(self._or_null(key), self._or_null(line[start:]), tuple(split))

    def _read_field(self, line: str, start: int, separator: str, name: str, number: int) -> str | None:
        end = line.find(separator, start)
        if end >= 0:
            return line[start:end]
        if self._ignores_errors:
            return None
        raise failure(
            f"No {name} found on line number {number}: '{line}'",
            f"The separator is {separator!r}. Change it with --property, or set ignore.error=true.",
        )

    def _split_headers(self, headers: str, number: int) -> Headers:
        split: Headers = []
        for pair in _java_split(self._headers_separator, headers):
            name, separator, value = pair.partition(self._headers_key_separator)
            if not separator and self._ignores_errors:
                split.append((pair, None))
                continue
            if not separator:
                raise failure(
                    f"No header key separator found in pair '{pair}' on line number {number}",
                    f"The separator is {self._headers_key_separator!r}; headers.key.separator sets another.",
                )
            if name == self._null_marker:
                raise failure(
                    f"Header keys should not be equal to the null marker '{name}' as they can't be null",
                    "Name the header, or choose another null.marker.",
                )
            split.append((name, None if value == self._null_marker else value.encode()))
        return split

    def _or_null(self, text: str | None) -> str | None:
        return None if text == self._null_marker else text


def is_true(text: str) -> bool:
    """Read a boolean property: `true` in any case, everything else is false."""
    return text.strip().lower() == "true"


def _check_separators_differ(chosen: Mapping[str, str]) -> None:
    names = ("headers.delimiter", "headers.separator", "headers.key.separator")
    pairs = list(combinations(names, 2))
    if "null.marker" in chosen:
        pairs += [("null.marker", other) for other in ("key.separator", *names)]
    for first, other in pairs:
        if chosen[first] == chosen[other]:
            raise usage(f"{first} and {other} may not be equal", f"Both are {chosen[first]!r}; change one of them.")


def _java_split(separator: re.Pattern[str], text: str) -> list[str]:
    """Split without the empty strings at the end, unless nothing was split (`Pattern.split`)."""
    parts = separator.split(text)
    if len(parts) == 1:
        return parts
    while parts and not parts[-1]:
        parts.pop()
    return parts
