"""Decodes a partition's segment files from the documented record format, without any of Fencepost's code."""

import gzip
import io
import struct
from typing import NamedTuple

_BATCH = struct.Struct(">qiibIhiqqqhii")
_GZIP, _TRANSACTIONAL, _CONTROL = 1, 0x10, 0x20


class Entry(NamedTuple):
    """A record or a marker. `serial` numbers the application's calls of `send`, and is -1 in a marker."""

    offset: int
    value: bytes
    serial: int
    producer_id: int
    is_transactional: bool
    marker: str


def read_log(disk, directory):
    """Return the entries of a replica by offset."""
    segments = sorted(name for name in disk.list(directory) if name.endswith(".log"))
    paths = [f"{directory}/{name}" for name in segments]
    return {entry.offset: entry for path in paths for entry in _entries(disk.read(path, 0, disk.size(path)))}


def _entries(content):
    position = 0
    while position < len(content):
        base, length, _, _, _, attributes, _, _, _, producer_id, _, _, count = _BATCH.unpack_from(content, position)
        body = bytes(content[position + _BATCH.size : position + 12 + length])
        position += 12 + length
        stream = io.BytesIO(gzip.decompress(body) if attributes & 7 == _GZIP else body)
        for _ in range(count):
            _, _, _, delta = _varint(stream), stream.read(1), _varint(stream), _varint(stream)
            key, value = _bytes(stream), _bytes(stream)
            headers = {_bytes(stream): _bytes(stream) for _ in range(_varint(stream))}
            marker = ("abort", "commit")[key[3]] if attributes & _CONTROL else ""
            serial = int(headers.get(b"serial", -1))
            yield Entry(base + delta, value, serial, producer_id, bool(attributes & _TRANSACTIONAL), marker)


def _varint(stream):
    number = shift = 0
    while True:
        (byte,) = stream.read(1)
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return (number >> 1) ^ -(number & 1)


def _bytes(stream):
    return stream.read(max(0, _varint(stream)))
