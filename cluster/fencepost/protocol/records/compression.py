"""The gzip, snappy, lz4 and zstd codecs, in the framings that Kafka clients use."""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import Literal

from fencepost.base import lazy_cramjam as cramjam
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer


class Compression(IntEnum):
    """The codec ID in a batch's attributes."""

    NONE = 0
    GZIP = 1
    SNAPPY = 2
    LZ4 = 3
    ZSTD = 4


# Java's snappy stream (xerial) has this magic, two int32 versions, and then blocks with int32 length prefixes.
# librdkafka writes one raw snappy block instead, so readers must accept both.
XERIAL_MAGIC = b"\x82SNAPPY\x00"
XERIAL_HEADER = XERIAL_MAGIC + b"\x00\x00\x00\x01" * 2
_XERIAL_BLOCK_BYTES = 32 * 1024

# Java's lz4 reader rejects linked blocks, which is the only kind that cramjam's frames have. So the frame is built
# here: magic, flags (version 1, independent blocks), a block size of 64 KiB, and the checksum of those two bytes.
_LZ4_HEADER = b"\x04\x22\x4d\x18\x60\x40\x82"
_LZ4_BLOCK_BYTES = 64 * 1024
LZ4_IS_PLAIN = 1 << 31
LZ4_END = bytes(4)


def compress(codec: int, plain: Buffer, level: int | None = None) -> bytes:
    """Compress `plain`, at the codec's default level unless one is given.

    Raises KafkaError(UNSUPPORTED_COMPRESSION_TYPE) for an unknown codec.
    """
    if codec == Compression.NONE:
        return bytes(plain)
    _check_codec(codec)
    return _COMPRESSORS[codec](plain, level)


def decompress(codec: int, packed: Buffer, bytes_max: int | None = None) -> bytes:
    """Decompress `packed`.

    Raises KafkaError: CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, or MESSAGE_TOO_LARGE as soon as the output would
    exceed `bytes_max`.
    """
    if codec == Compression.NONE:
        return bytes(packed)
    _check_codec(codec)
    name = Compression(codec).name.lower()
    try:
        return _DECOMPRESSORS[codec](packed, bytes_max)
    except cramjam.OutputLimitExceededError as error:
        text = f"the records decompress to more than {bytes_max} bytes"
        raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, text) from error
    except cramjam.DecompressionError as error:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"the records are not valid {name}: {error}") from error


def _check_codec(codec: int) -> None:
    if codec not in _COMPRESSORS:
        raise KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, f"unknown compression codec {codec}")


class StreamCompressor:
    """Compresses incrementally, so that the whole input need not be in memory."""

    def __init__(self, codec: int, level: int | None = None) -> None:
        self._codec = codec
        self._level = level
        self._packed = bytearray()
        self._rest = bytearray()
        self._stream: cramjam.gzip.Compressor | cramjam.zstd.Compressor | None = None
        self._block_bytes = 0
        match codec:
            case Compression.NONE:
                pass
            case Compression.GZIP:
                self._stream = cramjam.gzip.Compressor(level)
            case Compression.ZSTD:
                self._stream = cramjam.zstd.Compressor(level)
            case Compression.SNAPPY:
                self._packed += XERIAL_HEADER
                self._block_bytes = _XERIAL_BLOCK_BYTES
            case Compression.LZ4:
                self._packed += _LZ4_HEADER
                self._block_bytes = _LZ4_BLOCK_BYTES
            case _:
                _check_codec(codec)

    def add(self, plain: Buffer) -> None:
        """Compress the next part of the input."""
        if self._stream is not None:
            self._stream.compress(bytes(plain))
        elif not self._block_bytes:
            self._packed += plain
        else:
            self._rest += plain
            whole_bytes = len(self._rest) // self._block_bytes * self._block_bytes
            self._pack_blocks(whole_bytes)
            del self._rest[:whole_bytes]

    def finish(self) -> bytes:
        """Finish the stream and return the compressed bytes."""
        if self._stream is not None:
            return bytes(self._stream.finish())
        self._pack_blocks(len(self._rest))
        if self._codec == Compression.LZ4:
            self._packed += LZ4_END
        return bytes(self._packed)

    def _pack_blocks(self, end: int) -> None:
        pack = _pack_lz4_block if self._codec == Compression.LZ4 else _pack_snappy_block
        for start in range(0, end, self._block_bytes or 1):
            self._packed += pack(bytes(self._rest[start : min(start + self._block_bytes, end)]), self._level)


def _pack_snappy_block(block: bytes, level: int | None) -> bytes:
    packed = bytes(cramjam.snappy.compress_raw(block))
    return len(packed).to_bytes(4, "big") + packed


def _pack_lz4_block(block: bytes, level: int | None) -> bytes:
    mode: Literal["default", "high_compression"] = "default" if level is None else "high_compression"
    smaller = bytes(cramjam.lz4.compress_block(block, store_size=False, mode=mode, compression=level))
    if len(smaller) < len(block):
        return len(smaller).to_bytes(4, "little") + smaller
    return (len(block) | LZ4_IS_PLAIN).to_bytes(4, "little") + block


def _pack_blocks(codec: int) -> Callable[[Buffer, int | None], bytes]:
    def pack(plain: Buffer, level: int | None) -> bytes:
        packer = StreamCompressor(codec, level)
        packer.add(plain)
        return packer.finish()

    return pack


def _decompress_snappy(packed: Buffer, bytes_max: int | None) -> bytes:
    if bytes(packed[: len(XERIAL_MAGIC)]) != XERIAL_MAGIC:
        return bytes(cramjam.snappy.decompress_raw(packed, max_output_size=bytes_max))
    plain = bytearray()
    position = len(XERIAL_HEADER)
    while position < len(packed):
        size_bytes = int.from_bytes(packed[position : position + 4], "big")
        position += 4
        if position + size_bytes > len(packed):
            raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"a snappy block of {size_bytes} bytes is truncated")
        left = None if bytes_max is None else bytes_max - len(plain)
        plain += bytes(cramjam.snappy.decompress_raw(packed[position : position + size_bytes], max_output_size=left))
        position += size_bytes
    return bytes(plain)


_COMPRESSORS: dict[int, Callable[[Buffer, int | None], bytes]] = {
    Compression.GZIP: lambda plain, level: bytes(cramjam.gzip.compress(plain, level=level)),
    Compression.SNAPPY: _pack_blocks(Compression.SNAPPY),
    Compression.LZ4: _pack_blocks(Compression.LZ4),
    Compression.ZSTD: lambda plain, level: bytes(cramjam.zstd.compress(plain, level=level)),
}

_DECOMPRESSORS: dict[int, Callable[[Buffer, int | None], bytes]] = {
    Compression.GZIP: lambda packed, bytes_max: bytes(cramjam.gzip.decompress(packed, max_output_size=bytes_max)),
    Compression.SNAPPY: _decompress_snappy,
    Compression.LZ4: lambda packed, bytes_max: bytes(cramjam.lz4.decompress(packed, max_output_size=bytes_max)),
    Compression.ZSTD: lambda packed, bytes_max: bytes(cramjam.zstd.decompress(packed, max_output_size=bytes_max)),
}
