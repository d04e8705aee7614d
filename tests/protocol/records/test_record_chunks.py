"""Large batches are decompressed in bounded chunks."""

from __future__ import annotations

import cramjam
import pytest
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.long_work import finish
from fencepost.protocol.records import (
    Compression,
    RecordRules,
    build_batch,
    check_records,
    compress,
    read_batch_records,
    read_header,
    rebuild_batch,
)
from fencepost.protocol.records.chunks import CHUNK_BYTES, CHUNK_RECORDS, SINGLE_CALL_BYTES_MAX, record_chunks, unpack
from fencepost.protocol.records.compression import StreamCompressor

CODECS = pytest.mark.parametrize("codec", list(Compression), ids=lambda codec: codec.name)
PACKED = pytest.mark.parametrize("codec", [codec for codec in Compression if codec], ids=lambda codec: codec.name)
NOW_MS = 1_700_000_000_000
LARGE = 3 * SINGLE_CALL_BYTES_MAX
KINDS = {
    "one large record": [(b"k", bytes(LARGE), ())],
    "many small records": [(b"%d" % number, b"v", ()) for number in range(2 * CHUNK_RECORDS + 7)],
    "records of all sizes": [(b"%d" % number, bytes(number * 700), ()) for number in range(120)],
}


@pytest.mark.thorough
@CODECS
@pytest.mark.extended_except(r"\[(?!many small records-(GZIP|LZ4|ZSTD))")
@pytest.mark.parametrize("kind", KINDS)
def test_chunks_end_at_record_boundaries_and_cover_all_records(codec: Compression, kind: str) -> None:
    records = KINDS[kind]
    batch = build_batch(records, timestamp_ms=NOW_MS, compression=codec)
    header = read_header(batch)
    pieces = list(record_chunks(batch, 0, header))
    assert len(pieces) > 1 and sum(piece.record_count for piece in pieces) == len(records)
    assert max(piece.record_count for piece in pieces) <= CHUNK_RECORDS
    found = list(read_batch_records(batch, 0, header))
    assert [(record.key, record.value, record.headers) for record in found] == records
    assert finish(check_records(batch, 0, header, RecordRules(needs_keys=True), NOW_MS)) == NOW_MS
    again = rebuild_batch(header, found)
    assert list(read_batch_records(again, 0, read_header(again))) == found


@pytest.mark.thorough
@PACKED
def test_decompression_stops_at_size_limit(codec: Compression) -> None:
    batch = build_batch(KINDS["one large record"] * 3, timestamp_ms=NOW_MS, compression=codec)
    unpacked = 0
    with pytest.raises(KafkaError, match="decompress to more than") as raised:
        for piece in record_chunks(batch, 0, read_header(batch), LARGE):
            unpacked += len(piece.plain)
    assert raised.value.code is ErrorCode.MESSAGE_TOO_LARGE and unpacked <= LARGE


@pytest.mark.thorough
@PACKED
def test_truncated_or_corrupt_stream_is_corrupt_message(codec: Compression) -> None:
    records = [(key, key * 40, ()) for key, _, _ in KINDS["many small records"]]
    assert sum(len(value) for _, value, _ in records) > LARGE
    batch = build_batch(records, timestamp_ms=NOW_MS, compression=codec)
    header = read_header(batch)
    damaged = bytearray(batch)
    damaged[len(batch) // 2 : len(batch) // 2 + 99] = b"\xff" * 99
    for content, size_bytes in ((batch, len(batch) * 2 // 3), (damaged, len(batch))):
        with pytest.raises(KafkaError) as raised:
            list(read_batch_records(content[:size_bytes], 0, replace(header, size_bytes=size_bytes)))
        assert raised.value.code is ErrorCode.CORRUPT_MESSAGE


@CODECS
def test_incrementally_compressed_data_decompresses_in_bounded_chunks(codec: Compression) -> None:
    packer = StreamCompressor(codec)
    parts = [bytes([number]) * 77_777 for number in range(40)]
    for part in parts:
        packer.add(part)
    pieces = list(unpack(codec, packer.finish()))
    assert b"".join(pieces) == b"".join(parts) and max(map(len, pieces)) <= CHUNK_BYTES


def test_concatenated_frames_and_raw_snappy_are_decompressed() -> None:
    plain = bytes(LARGE)
    assert b"".join(unpack(Compression.GZIP, compress(Compression.GZIP, plain) * 2)) == plain * 2
    assert b"".join(unpack(Compression.ZSTD, compress(Compression.ZSTD, plain) * 2)) == plain * 2
    assert b"".join(unpack(Compression.SNAPPY, bytes(cramjam.snappy.compress_raw(plain)))) == plain


@PACKED
def test_large_batch_without_its_last_byte_is_corrupt(codec: Compression) -> None:
    with pytest.raises(KafkaError) as raised:
        list(unpack(codec, compress(codec, bytes(LARGE))[:-1]))
    assert raised.value.code is ErrorCode.CORRUPT_MESSAGE


@pytest.mark.parametrize("codec", [Compression.GZIP, Compression.LZ4])
@pytest.mark.parametrize("junk", [b"j", b"junkjunk"])
def test_junk_after_a_large_batch_is_ignored_as_in_kafka(codec: Compression, junk: bytes) -> None:
    assert sum(map(len, unpack(codec, compress(codec, bytes(LARGE)) + junk))) == LARGE


def test_raw_snappy_beyond_the_limit_is_too_large(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.protocol.records.chunks.RECORDS_UNPACKED_BYTES_MAX", LARGE - 1)
    with pytest.raises(KafkaError) as raised:
        list(unpack(Compression.SNAPPY, bytes(cramjam.snappy.compress_raw(bytes(LARGE)))))
    assert raised.value.code is ErrorCode.MESSAGE_TOO_LARGE
