"""The hash of librdkafka's `fnv1a` partitioners, which place keys as Sarama does."""

from __future__ import annotations

_OFFSET_BASIS, _PRIME = 0x811C9DC5, 0x01000193


def fnv1a(key: bytes) -> int:
    """Return the absolute value of a key's 32-bit FNV-1a hash, read as a signed number."""
    value = _OFFSET_BASIS
    for byte in key:
        value = (value ^ byte) * _PRIME % 2**32
    return min(value, 2**32 - value)
