"""CRC-32C (Castagnoli), from the native library, except in the browser, which has none."""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import cache

from fencepost.base.ports import Buffer

_POLYNOMIAL = 0x82F63B78  # bit-reversed


@cache
def _table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [entry >> 1 ^ (_POLYNOMIAL if entry & 1 else 0) for entry in table]
    return table


def portable_crc32c(data: Buffer, value: int = 0) -> int:
    """Return the checksum of `data`, continuing from the checksum `value`."""
    table, crc = _table(), value ^ 0xFFFFFFFF
    for byte in bytes(data):
        crc = table[crc & 0xFF ^ byte] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


crc32c: Callable[..., int]
if sys.platform == "emscripten":
    crc32c = portable_crc32c
else:
    import crc32c as _native

    crc32c = _native.crc32c
