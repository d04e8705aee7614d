"""Resolves `${NAME:default}` in a value. The environment is never read, so that a result is the same everywhere."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

_TOKEN = re.compile(r"\$\{|\}")
_OTHER_TEMPLATE = re.compile(r"\{\{|#\{|\$[(A-Za-z_]|%\w+%|^<.*>$|^@.+@$|^__\w+__$")
_CONFIG_PROVIDERS = ("env", "file", "directory")
"""In Kafka's `${env:NAME}`, the text after the colon is no default."""

_PLACEHOLDERS_MAX = 50
_VALUE_MAX = 4096

Lookup = Callable[[str], str | None]


class UnknownValueError(ValueError):
    """A value cannot be determined from the file. The message continues a sentence about its key."""


@dataclass
class Resolver:
    """Resolves one value. Spring passes a `lookup`, because its placeholders can name the file's other properties."""

    lookup: Lookup | None = None
    defaults_used: list[str] = field(default_factory=list)
    _count: int = 0

    def resolve(self, text: str) -> str:
        """Return a text without placeholders. Raises UnknownValueError."""
        pieces, position = [], 0
        for start, end in _outermost(text):
            pieces += [text[position:start], self._value_of(text[start + 2 : end - 1])]
            position = end
        value = "".join([*pieces, text[position:]]).strip()
        if _OTHER_TEMPLATE.search(value) or "${" in value:
            raise UnknownValueError("is a placeholder of a template")
        if len(value) > _VALUE_MAX:
            raise UnknownValueError(f"is longer than {_VALUE_MAX} characters")
        return value

    def _value_of(self, placeholder: str) -> str:
        self._count += 1
        if self._count > _PLACEHOLDERS_MAX:
            raise UnknownValueError("has placeholders that refer to each other")
        name, has_default, default = placeholder.partition(":")
        if self.lookup is not None and (defined := self.lookup(name)) is not None:
            return self.resolve(defined)
        if not has_default or name in _CONFIG_PROVIDERS:
            raise UnknownValueError(f"is ${{{name}}}, which has no default")
        if self.lookup is None and default == "-1":
            raise UnknownValueError(f"is ${{{name}:-1}}, whose default is 1 to a shell and -1 to others")
        self.defaults_used.append(name)
        return self.resolve(default if self.lookup is not None else default.removeprefix("-"))


def _outermost(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each placeholder that is not inside another."""
    starts = []
    for token in _TOKEN.finditer(text):
        if token[0] != "}":
            starts.append(token.start())
        elif starts:
            start = starts.pop()
            if not starts:
                yield start, token.end()
