"""The hash with which Kafka's Java client maps a record's key to a partition."""

from __future__ import annotations

_SEED, _MULTIPLIER, _MASK = 0x9747B28C, 0x5BD1E995, 0xFFFFFFFF


def key_hash(key: bytes) -> int:
    """Return the 32-bit MurmurHash2 of a key, without the sign bit. Its remainder is the key's partition."""
    state = _SEED ^ len(key)
    whole = len(key) & ~3
    for start in range(0, whole, 4):
        word = int.from_bytes(key[start : start + 4], "little") * _MULTIPLIER & _MASK
        state = (state * _MULTIPLIER ^ (word ^ word >> 24) * _MULTIPLIER) & _MASK
    if whole < len(key):
        state = (state ^ int.from_bytes(key[whole:], "little")) * _MULTIPLIER & _MASK
    state = (state ^ state >> 13) * _MULTIPLIER & _MASK
    return (state ^ state >> 15) & 0x7FFFFFFF
