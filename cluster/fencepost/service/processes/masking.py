"""Masks the values of a program's variables and headers in what it prints and writes.

A mask is as long as the value, so that a log can be changed in place, and an encoded record stays readable.
"""

from __future__ import annotations

import dataclasses
import json
import os
import re
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar
from urllib.parse import quote

import msgspec

from fencepost.base.trace.programs import BatchReceived
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.secret_values import (
    from_environment,
    literal_parts,
    referenced_variables,
    saved_program,
    stated_values,
)

_T = TypeVar("_T")

_LENGTH_MIN = 6
"""A shorter value, such as `1` or `debug`, also occurs in unrelated text."""

_CREDENTIALS = (
    re.compile(r"^(?:Bearer|Basic|Token) +(\S+)", re.IGNORECASE),
    re.compile(r"^[^:/@\s]*:([^@\s]+)@"),  # the rest of a URL after its scheme
    re.compile(r"""(?:password|secret|token|key)=["']?([^\s"';&]+)""", re.IGNORECASE),
)
"""The parts of a value that a program may print on their own."""

_WORD_OR_NUMBER = re.compile(r"[a-z]{1,11}|\d{1,11}")
_QUOTING_FIELDS = frozenset(
    ("key", "value", "headers", "decoded_key", "method_and_path", "text", "summary", "evidence", "inconclusive")
)
"""The fields of recordings and results whose text can come from a record. The others hold names and codes."""


class Mask:
    """Replaces some secrets by asterisks."""

    def __init__(self, secrets: Iterable[str] = ()) -> None:
        forms = {form for secret in secrets for form in (secret, json.dumps(secret)[1:-1], quote(_bytes(secret), ""))}
        self._secrets = sorted((_bytes(form) for form in forms), key=len, reverse=True)

    def __bool__(self) -> bool:
        return bool(self._secrets)

    @classmethod
    def for_logs(cls, program: Document) -> Mask:
        """Return the mask for what a program prints."""
        return cls(_secrets_of(program))

    @classmethod
    def for_records(cls, program: Document) -> Mask:
        """Return the mask for records. It spares plain words and numbers, on which a later verdict may depend."""
        return cls(secret for secret in _secrets_of(program) if not _WORD_OR_NUMBER.fullmatch(secret))

    def in_bytes(self, content: bytes) -> bytes:
        """Return the content with the secrets masked."""
        for secret in self._secrets:
            content = content.replace(secret, b"*" * len(secret))
        return content

    def in_text(self, text: str) -> str:
        """Return the text with the secrets masked."""
        return self.in_bytes(_bytes(text)).decode(errors="surrogatepass")

    def in_data(self, data: _T) -> _T:
        """Return a copy of a recording or a result, with the secrets masked in its records and quotations of them."""
        masked: _T = self._copy(data, is_quoting=False) if self else data
        return masked

    def _copy(self, data: Any, *, is_quoting: bool) -> Any:
        if isinstance(data, bytes):
            return self.in_bytes(data)
        if isinstance(data, str):
            return self.in_text(data) if is_quoting else data
        if isinstance(data, BatchReceived):  # it may be compressed, and its IDs have been read
            return msgspec.structs.replace(data, content="")
        if isinstance(data, msgspec.Struct):
            return msgspec.structs.replace(data, **self._fields(data, data.__struct_fields__))
        if dataclasses.is_dataclass(data) and not isinstance(data, type):
            names = [field.name for field in dataclasses.fields(data) if field.init]
            return dataclasses.replace(data, **self._fields(data, names))
        if hasattr(data, "_fields"):
            return data._replace(**self._fields(data, data._fields))
        if isinstance(data, list | tuple):
            return type(data)(self._copy(item, is_quoting=is_quoting) for item in data)
        return data

    def _fields(self, data: Any, names: Iterable[str]) -> dict[str, Any]:
        return {name: self._copy(getattr(data, name), is_quoting=name in _QUOTING_FIELDS) for name in names}


NO_MASK = Mask()


def _secrets_of(program: Document) -> set[str]:
    """A value that the contract also has, such as a topic's name, is no secret."""
    public = json.dumps(saved_program(program).get("verify"), default=str)
    parts = {part.strip() for value in stated_values(program) for part in _parts(value)}
    return {part for part in parts if len(part) >= _LENGTH_MIN and part not in public}


def _parts(value: str) -> Iterator[str]:
    referenced = [os.environ.get(name, "") for name in referenced_variables(value)]
    for text in (*from_environment({"": value}).values(), *referenced):
        for literal in literal_parts(text):
            yield from literal.splitlines()
            yield from (credential for pattern in _CREDENTIALS for credential in pattern.findall(literal))


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogatepass")
