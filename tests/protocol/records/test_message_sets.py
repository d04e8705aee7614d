"""Message formats 0 and 1, checked against aiokafka's implementation and on generated input."""

from __future__ import annotations

import pytest
from aiokafka.record.legacy_records import LegacyRecordBatchBuilder
from aiokafka.record.memory_records import MemoryRecords
from hypothesis import given, settings
from hypothesis import strategies as st

from fencepost.base.errors import ErrorCode
from fencepost.protocol.long_work import finish
from fencepost.protocol.records import Compression, build_batch, check_batches, read_header, read_records
from fencepost.protocol.records.message_sets import down_convert, up_conversion, up_convert
from old_messages import TIME_MS, framed, message, wrapper

OLD_CODECS = [Compression.NONE, Compression.GZIP, Compression.SNAPPY, Compression.LZ4]
OPTIONAL_BYTES = st.none() | st.binary(max_size=100)
RECORDS = st.lists(st.tuples(st.integers(0, 2**42), OPTIONAL_BYTES, OPTIONAL_BYTES), min_size=1, max_size=10)
FORMATS = st.tuples(st.integers(0, 1), st.sampled_from(OLD_CODECS)).filter(
    lambda pair: pair != (0, Compression.LZ4)  # aiokafka lacks it
)


def converted(message_set: bytes) -> up_conversion.UpConverted:
    return finish(up_convert(memoryview(message_set)))


@pytest.mark.thorough
@given(records=RECORDS, old_format=FORMATS)
@settings(deadline=None, max_examples=100, derandomize=True)
def test_records_survive_both_conversions(records, old_format) -> None:
    magic, codec = old_format
    builder = LegacyRecordBatchBuilder(magic, codec, 1 << 20)
    for offset, record in enumerate(records):
        builder.append(offset, *record)
    batch = converted(bytes(builder.build())).batch
    ((_, header),) = check_batches(batch, len(batch))
    assert header.compression == codec
    expected = [(offset, time if magic else -1, key, value) for offset, (time, key, value) in enumerate(records)]
    assert [(each.offset, each.timestamp, each.key, each.value) for each in read_records(batch)] == expected

    fetched, read = MemoryRecords(finish(down_convert(batch, magic, 0, 0))[0]), []
    while fetched.has_next():
        outer = fetched.next_batch()
        assert outer.validate_crc()
        read += [(each.offset, each.timestamp if magic else -1, each.key, each.value) for each in outer]
    assert read == expected


@pytest.mark.thorough
@given(
    magic=st.integers(0, 1),
    codec=st.sampled_from(OLD_CODECS),
    changes=st.lists(st.tuples(st.integers(0, 200), st.integers(0, 255)), max_size=3),
    size=st.integers(0, 200),
    layer=st.sampled_from(["message", "inner set", "wrapper", "set"]),
)
@settings(deadline=None, max_examples=500, derandomize=True)
def test_damaged_set_gives_an_error_or_a_valid_batch(magic, codec, changes, size, layer) -> None:
    def damaged(content: bytes, own_layer: str) -> bytes:
        if own_layer != layer:
            return content
        changed = bytearray(content)
        for position, byte in changes:
            changed[position % len(changed)] = byte
        return bytes(changed[:size])

    # The checksums are computed again, so that the damage reaches the parser.
    message_set = damaged(framed(damaged(message(b"value", b"key", magic=magic)[16:], "message")) * 2, "inner set")
    if codec:
        message_set = framed(damaged(wrapper(message_set, codec, magic=magic)[16:], "wrapper"))
    outcome = converted(damaged(message_set, "set"))
    if outcome.batch is not None:
        assert outcome.error is None
        ((_, header),) = check_batches(outcome.batch, len(outcome.batch))
        assert 1 <= len(list(read_records(outcome.batch))) == header.record_count <= 2


@pytest.mark.parametrize("magic", [0, 1])
@pytest.mark.parametrize("codec", OLD_CODECS[1:])
def test_decompression_stops_at_the_limit(magic: int, codec: int, monkeypatch: pytest.MonkeyPatch) -> None:
    inner = message(bytes(300_000), magic=magic) * 4
    monkeypatch.setattr(up_conversion, "RECORDS_UNPACKED_BYTES_MAX", len(inner))
    assert read_header(converted(wrapper(inner, codec, magic=magic)).batch).record_count == 4
    assert converted(wrapper(inner + b"x", codec, magic=magic)).error.code is ErrorCode.MESSAGE_TOO_LARGE


def test_long_set_is_converted_in_steps() -> None:
    assert len(list(up_convert(memoryview(message() * 4000)))) > 1


@pytest.mark.parametrize(("magic", "header"), [(0, "04224d1860401a"), (1, "04224d18604082")])
def test_lz4_header_has_the_checksum_that_the_format_expects(magic: int, header: str) -> None:
    batch = build_batch([(None, b"v", ())], timestamp_ms=TIME_MS, compression=Compression.LZ4)
    message_set, _ = finish(down_convert(batch, magic, 0, 0))
    assert bytes.fromhex(header) in message_set
    assert [record.value for record in read_records(converted(message_set).batch)] == [b"v"]
