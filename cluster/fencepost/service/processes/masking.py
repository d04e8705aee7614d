"""Masks the values of a program's variables and headers in what it prints and writes.

A mask is as long as the value, so that a log can be changed in place, and an encoded record stays readable.
"""

from __future__ import annotations

import dataclasses
import json
import re
import string
from collections.abc import Iterable, Mapping
from itertools import cycle, groupby
from typing import Any, TypeVar
from urllib.parse import quote

import msgspec

from fencepost.base.trace.programs import BatchReceived
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.secret_values import Secret, secrets_of

_T = TypeVar("_T")

_MARKS = "*" + string.ascii_lowercase
_TRUNCATED_MIN = 4
_QUOTING_FIELDS = frozenset(
    {"key", "value", "headers", "decoded_key", "method_and_path"}
    | {"text", "summary", "evidence", "inconclusive", "detail", "violations"}
)
"""The fields of recordings and results whose text can come from a record. The others hold names and codes."""


class Mask:
    """Replaces some secrets. `marks` has the last character of each one's mask, if that is not an asterisk."""

    def __init__(self, secrets: Iterable[Secret] = (), marks: Mapping[Secret, str] | None = None) -> None:
        self._masks: dict[bytes, bytes] = {}
        patterns = {}
        for secret in secrets:
            for form in (secret.text, json.dumps(secret.text)[1:-1], quote(_bytes(secret.text), "")):
                content = _bytes(form)
                patterns[content] = _bytes(secret._replace(text=form).pattern)
                self._masks[content] = _mask_of(content, None if marks is None else marks[secret])
        longest_first = [patterns[content] for content in sorted(patterns, key=len, reverse=True)]
        not_a_field_name = b"" if marks is None else rb'(?!"\s*:)'
        self._pattern = re.compile(b"(?:%s)%s" % (b"|".join(longest_first), not_a_field_name))

    def __bool__(self) -> bool:
        return bool(self._masks)

    @classmethod
    def for_logs(cls, program: Document) -> Mask:
        """Return the mask for what a program prints."""
        return cls(secrets_of(program))

    @classmethod
    def for_records(cls, program: Document, records: Iterable[object]) -> Mask:
        """Return the mask for some records, and for findings about them. It must not change a later verdict.

        So it keeps different values apart, and spares the names of JSON fields. It masks a plain word or number only
        if that is a credential which the records have, because a finding may use the same word.
        """
        secrets = secrets_of(program)
        text = repr(list(records)) if any(secret.is_plain and secret.is_credential for secret in secrets) else ""
        masked = [secret for secret in secrets if not secret.is_plain or (secret.is_credential and secret.text in text)]
        marks = {
            secret: mark
            for _, equally_long in groupby(secrets, key=lambda secret: len(secret.text))
            for secret, mark in zip(equally_long, cycle(_MARKS))
        }
        return cls(masked, marks)

    def in_bytes(self, content: bytes) -> bytes:
        """Return the content with the secrets masked."""
        return self._pattern.sub(lambda match: self._masks[match[0]], content) if self else content

    def in_text(self, text: str) -> str:
        """Return the text with the secrets masked, also where a quotation ends in the middle of one."""
        *truncated, rest = self.in_bytes(_bytes(text)).split(b"...")
        return b"...".join([*map(self._at_end, truncated), rest]).decode(errors="surrogatepass")

    def _at_end(self, content: bytes) -> bytes:
        beginnings = (secret[:length] for secret in self._masks for length in range(_TRUNCATED_MIN, len(secret)))
        length = max((len(beginning) for beginning in beginnings if content.endswith(beginning)), default=0)
        return content[: len(content) - length] + b"*" * length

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


def _mask_of(secret: bytes, mark: str | None) -> bytes:
    """In a record, a number stays a number, so that JSON stays valid."""
    if mark is not None and secret.isdigit():
        return b"9" * len(secret)
    return b"*" * (len(secret) - 1) + (mark or "*").encode()


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogatepass")


NO_MASK = Mask()
