"""Converts a produced message set to one record batch (Kafka 3.9: `LogValidator`).

The batch keeps the codec and the timestamps. It is then validated against the topic's configs like any other.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import RECORDS_UNPACKED_BYTES_MAX
from fencepost.base.ports import Buffer
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records.checking import check_length, size_of_next
from fencepost.protocol.records.chunks import unpack, unpack_large
from fencepost.protocol.records.compression import Compression, StreamCompressor
from fencepost.protocol.records.header import LENGTH_OFFSET, LOG_APPEND_TIME_FLAG, MAGIC, MAGIC_OFFSET, HeaderFields
from fencepost.protocol.records.lz4_blocks import has_lz4_header
from fencepost.protocol.records.message_sets.message import PREFIX, Message, check_crc, codec_of, read_message
from fencepost.protocol.records.record import NO_TIMESTAMP, encode_record, pack_batch

_MESSAGES_PER_SLICE = 2000


class UpConverted(Struct):
    """The batch for a message set. It is None after an error, and if the set has no complete message."""

    batch: memoryview | None = None
    error: KafkaError | None = None
    largest_message_bytes: int = 0
    """The size as it was sent. `max.message.bytes` limits that, as well as the size of the batch."""


def is_message_set(records: Buffer) -> bool:
    """Whether the records of an old Produce request need conversion. Kafka also accepts a batch there."""
    return len(records) <= MAGIC_OFFSET or records[MAGIC_OFFSET] != MAGIC


def up_convert(message_set: memoryview) -> LongWork[UpConverted]:
    """Convert a message set in steps. As in Kafka, an incomplete message at its end is dropped without an error."""
    converted = UpConverted()
    codec, count = int(Compression.NONE), 0
    try:
        for count, encoded in enumerate(_outer_messages(message_set), 1):
            converted.largest_message_bytes = max(converted.largest_message_bytes, len(encoded))
            if encoded[MAGIC_OFFSET] < MAGIC:
                check_crc(encoded)
                codec = codec_of(encoded) or codec
            if count % _MESSAGES_PER_SLICE == 0:
                yield
        if codec and count > 1:
            raise KafkaError(ErrorCode.INVALID_RECORD, "a compressed message must be the only one of its set")
        if codec:
            converted.batch = yield from _unwrap(read_message(message_set[: converted.largest_message_bytes]), codec)
        elif count:
            batch = _BatchBuilder(message_set[MAGIC_OFFSET], codec)
            for encoded in _outer_messages(message_set):
                batch.check_magic(encoded)
                yield from batch.add(read_message(encoded))
            converted.batch = batch.finish()
    except KafkaError as error:
        converted.error = error
    return converted


def _outer_messages(message_set: memoryview) -> Iterator[memoryview]:
    rest = message_set
    while size_bytes := size_of_next(rest):
        yield rest[:size_bytes]
        rest = rest[size_bytes:]
    if len(rest) >= PREFIX.size:
        check_length(rest)


def _unwrap(wrapper: Message, codec: int) -> LongWork[memoryview]:
    """Return the batch for the messages in a compressed one."""
    if codec == Compression.ZSTD:
        raise KafkaError(ErrorCode.INVALID_RECORD, "zstd needs message format 2")
    if wrapper.value is None:
        raise KafkaError(ErrorCode.INVALID_RECORD, "a compressed message has no value")
    batch, last_offset = _BatchBuilder(wrapper.magic, codec), None
    for messages in _inner_messages(_decompressed(wrapper.value, wrapper.magic, codec)):
        yield
        for encoded in messages:
            if codec_of(encoded):
                raise KafkaError(ErrorCode.INVALID_RECORD, "a compressed message contains another one")
            check_crc(encoded)
            message = read_message(encoded)
            batch.check_magic(encoded)
            last_offset = message.offset
            # The wrapper's timestamp type applies to all of its messages.
            timestamp = wrapper.timestamp if wrapper.uses_log_append_time else message.timestamp
            yield from batch.add(replace(message, attributes=wrapper.attributes, timestamp=timestamp))
    if last_offset is None:
        raise KafkaError(ErrorCode.INVALID_RECORD, "a compressed message contains no messages")
    states_offset = wrapper.magic > 0 and wrapper.offset != 0
    if states_offset and wrapper.offset < last_offset:
        raise KafkaError(ErrorCode.INVALID_RECORD, "a compressed message has a lower offset than its last message")
    return batch.finish()


def _decompressed(packed: bytes, magic: int, codec: int) -> Iterator[bytes]:
    """Decompress in chunks. Raises KafkaError: MESSAGE_TOO_LARGE or, as in Kafka, UNKNOWN_SERVER_ERROR."""
    # In format 0, clients compute the checksum of the lz4 header wrongly (KIP-57), so it is not verified.
    ignores_checksum = magic == 0 and codec == Compression.LZ4 and has_lz4_header(packed)
    total_bytes = 0
    try:
        for plain in (unpack_large if ignores_checksum else unpack)(codec, packed):
            total_bytes += len(plain)
            if total_bytes > RECORDS_UNPACKED_BYTES_MAX:
                text = f"the messages decompress to more than {RECORDS_UNPACKED_BYTES_MAX} bytes"
                raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, text)
            yield plain
    except KafkaError as error:
        if error.code is not ErrorCode.CORRUPT_MESSAGE:
            raise
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, error.message) from error


def _inner_messages(chunks: Iterable[bytes]) -> Iterator[list[bytearray]]:
    """Yield the messages that each chunk completes."""
    rest = bytearray()
    for plain in chunks:
        rest += plain
        messages, start = [], 0
        while len(rest) - start >= PREFIX.size:
            end = start + check_length(rest[start : start + LENGTH_OFFSET])
            if end > len(rest):
                break
            messages.append(rest[start:end])
            start = end
        del rest[:start]
        yield messages


class _BatchBuilder:
    """Collects messages of one format as the records of a batch."""

    def __init__(self, magic: int, codec: int) -> None:
        self._magic = magic
        self._attributes = codec
        self._packer = StreamCompressor(codec)
        self._count = 0
        self._first_ms = self._latest_ms = NO_TIMESTAMP

    def check_magic(self, encoded: Buffer) -> None:
        if encoded[MAGIC_OFFSET] != self._magic:
            raise KafkaError(ErrorCode.INVALID_RECORD, "the messages of a set have different formats")

    def add(self, message: Message) -> LongWork[None]:
        timestamp = message.timestamp
        if message.uses_log_append_time:
            if timestamp == NO_TIMESTAMP:
                raise KafkaError(ErrorCode.INVALID_TIMESTAMP, "a message has a timestamp type, but no timestamp")
            self._attributes |= LOG_APPEND_TIME_FLAG  # the topic's configs decide whether that is an error
        if timestamp < NO_TIMESTAMP:
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, f"a message has the negative timestamp {timestamp}")
        if not self._count:
            self._first_ms = timestamp
        self._latest_ms = max(self._latest_ms, timestamp)
        self._packer.add(encode_record(timestamp - self._first_ms, self._count, message.key, message.value, ()))
        self._count += 1
        if self._count % _MESSAGES_PER_SLICE == 0:
            yield

    def finish(self) -> memoryview:
        position = (0, 0, -1, MAGIC, 0, self._attributes, self._count - 1)
        header = HeaderFields(*position, self._first_ms, self._latest_ms, -1, -1, -1, self._count)
        return memoryview(pack_batch(header, self._packer.finish()))
