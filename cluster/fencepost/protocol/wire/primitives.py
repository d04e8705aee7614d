"""Bounds-checked reading, and writing, of the protocol's primitive types.

An array length may not exceed the remaining bytes, so a five-byte message cannot allocate gigabytes. Request arrays
also have a fixed limit, because a longer one would block the broker for seconds.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from functools import lru_cache
from struct import Struct
from struct import error as struct_error
from typing import Any

from fencepost.base.ids import TopicId, topic_id_of
from fencepost.base.limits import REQUEST_ELEMENTS_MAX, STRING_BYTES_MAX
from fencepost.base.ports import Buffer

INT8 = Struct(">b")
INT16 = Struct(">h")
INT32 = Struct(">i")
INT64 = Struct(">q")
FLOAT64 = Struct(">d")

NO_TAGS = b"\x00"
"""The encoding of an empty set of tagged fields."""

_VARINT_BITS_MAX = 35
_BYTES = tuple(bytes((value,)) for value in range(0x80))


class MalformedMessage(Exception):
    """The bytes are not a valid message. This is the peer's fault, never the broker's."""


class Cursor:
    """Reads values from a message in sequence. Every method can raise MalformedMessage."""

    __slots__ = ("buffer", "elements_left", "end", "position")

    def __init__(self, buffer: Buffer, position: int = 0, elements_max: int = sys.maxsize) -> None:
        self.buffer = memoryview(buffer)
        self.position = position
        self.end = self.buffer.nbytes
        self.elements_left = elements_max
        """The remaining budget of elements for all further arrays."""

    def number(self, form: Struct) -> int:
        """Read one fixed-size integer."""
        try:
            value: int = form.unpack_from(self.buffer, self.position)[0]
        except struct_error as error:
            raise MalformedMessage(f"truncated number at byte {self.position}") from error
        self.position += form.size
        return value

    def numbers(self, form: Struct) -> tuple[Any, ...]:
        """Read several fixed-size values at once."""
        try:
            values = form.unpack_from(self.buffer, self.position)
        except struct_error as error:
            raise MalformedMessage(f"truncated number at byte {self.position}") from error
        self.position += form.size
        return values

    def unsigned_varint(self) -> int:
        """Read an unsigned varint of at most 32 bits."""
        if self.position < self.end and (byte := self.buffer[self.position]) < 0x80:  # nearly all have one byte
            self.position += 1
            return byte
        value = shift = 0
        while shift < _VARINT_BITS_MAX:
            if self.position >= self.end:
                raise MalformedMessage(f"truncated varint at byte {self.position}")
            byte = self.buffer[self.position]
            self.position += 1
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7
        raise MalformedMessage(f"a varint at byte {self.position} is too long")

    def take(self, size_bytes: int) -> memoryview:
        """Return the next bytes without copying them."""
        end = self.position + size_bytes
        if size_bytes < 0 or end > self.end:
            raise MalformedMessage(f"{size_bytes} bytes at byte {self.position} extend past the end of the message")
        view = self.buffer[self.position : end]
        self.position = end
        return view

    def untagged_entries(self, count: int, entry_bytes: int) -> memoryview | None:
        """Take structures of one size, each ending in its count of tagged fields. Take nothing if one has any."""
        end = self.position + count * entry_bytes
        tag_counts = bytes(self.buffer[self.position + entry_bytes - 1 : end : entry_bytes])
        return self.take(count * entry_bytes) if tag_counts == bytes(count) else None

    def string(self, flexible: bool) -> str | None:
        """Read a string, which may be null."""
        size_bytes = self.unsigned_varint() - 1 if flexible else self.number(INT16)
        if size_bytes < 0:
            if size_bytes < -1:
                raise MalformedMessage(f"invalid length {size_bytes} at byte {self.position}")
            return None
        if size_bytes > STRING_BYTES_MAX:  # possible only in a flexible version, and also rejected by Kafka
            raise MalformedMessage(f"invalid string length {size_bytes} at byte {self.position}")
        try:
            return str(self.take(size_bytes), "utf-8")
        except UnicodeDecodeError as error:
            raise MalformedMessage(f"text before byte {self.position} is not UTF-8") from error

    def text(self, flexible: bool) -> str:
        """Read a string that must not be null."""
        value = self.string(flexible)
        if value is None:
            raise MalformedMessage(f"null before byte {self.position}, where a string is required")
        return value

    def data(self, flexible: bool) -> memoryview | None:
        """Read bytes or records without copying them; they may be null."""
        size_bytes = self.unsigned_varint() - 1 if flexible else self.number(INT32)
        return None if size_bytes == -1 else self.take(size_bytes)

    def count(self, flexible: bool) -> int:
        """Read the length of a nullable array, which is -1 for null."""
        return self.elements(flexible, nullable=True).stop

    def elements(self, flexible: bool, *, nullable: bool = False) -> range:
        """Read the length of an array, and return its indexes. For a null array, they stop at -1."""
        if not flexible:
            number = self.number(INT32)
        elif self.position < self.end and (byte := self.buffer[self.position]) < 0x80:  # nearly all arrays are short
            self.position += 1
            number = byte - 1
        else:
            number = self.unsigned_varint() - 1
        if number < -1:
            raise MalformedMessage(f"invalid length {number} at byte {self.position}")
        if number < 0 and not nullable:
            raise MalformedMessage(f"null before byte {self.position}, where an array is required")
        if number > self.end - self.position:
            raise MalformedMessage(f"an array of {number} at byte {self.position} is longer than the message")
        self.elements_left -= number
        if self.elements_left < 0:
            raise MalformedMessage(f"its lists have more than {REQUEST_ELEMENTS_MAX} entries: split the request")
        return range(number)

    def topic_id(self) -> TopicId:
        """Read a topic ID. The zero ID is not converted to None."""
        return topic_id_of(bytes(self.take(16)))

    def tags(self) -> Sequence[tuple[int, memoryview]]:
        """Read the tagged fields that end a flexible structure, each with its undecoded value (KIP-482)."""
        if self.position < self.end and not self.buffer[self.position]:  # nearly all structures have none
            self.position += 1
            return ()
        tagged_fields: list[tuple[int, memoryview]] = []
        for _ in range(self.unsigned_varint()):
            tag = self.unsigned_varint()
            tagged_fields.append((tag, self.take(self.unsigned_varint())))
        return tagged_fields


def request_cursor(body: Buffer) -> Cursor:
    """Return a cursor over a client's request."""
    return Cursor(body, elements_max=REQUEST_ELEMENTS_MAX)


def unsigned_varint(value: int) -> bytes:
    """Write an unsigned varint."""
    assert value >= 0, value
    if value < 0x80:
        return _BYTES[value]
    written = bytearray()
    while value >= 0x80:
        written.append(value & 0x7F | 0x80)
        value >>= 7
    written.append(value)
    return bytes(written)


def string(value: str | None, flexible: bool) -> bytes:
    """Write a string or null, at most `STRING_BYTES_MAX` long."""
    if value is None:
        return NO_TAGS if flexible else b"\xff\xff"
    encoded = value.encode()
    if flexible:
        return length(len(encoded), flexible) + encoded
    return INT16.pack(len(encoded)) + encoded


@lru_cache(maxsize=4096)
def length(size: int, flexible: bool) -> bytes:
    """Write the length of an array or of records, which is -1 for null. Cached, because most are small."""
    return unsigned_varint(size + 1) if flexible else INT32.pack(size)


def tagged(fields: Sequence[tuple[int, bytes]]) -> bytes:
    """Write the tagged fields that end a flexible structure, in ascending order of their tags."""
    if not fields:
        return NO_TAGS
    parts = [unsigned_varint(len(fields))]
    for tag, value in fields:
        parts += (unsigned_varint(tag), unsigned_varint(len(value)), value)
    return b"".join(parts)
