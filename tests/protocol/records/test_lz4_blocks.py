"""Large lz4 frames of the reference implementation decompress in bounded chunks."""

from random import Random

import pytest

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.records.chunks import CHUNK_BYTES, unpack
from fencepost.protocol.records.compression import Compression

lz4_frame = pytest.importorskip("lz4.frame", reason="lz4 has no wheel for Python 3.15")

PLAIN = Random(1).randbytes(40_000) * 110 + Random(2).randbytes(200_000)
"""Its repetitions span blocks, and its end is incompressible."""


@pytest.mark.parametrize("block_size", [lz4_frame.BLOCKSIZE_MAX64KB, lz4_frame.BLOCKSIZE_MAX4MB])
@pytest.mark.parametrize("is_linked", [False, True])
@pytest.mark.parametrize("has_options", [False, True])
def test_frame_decompresses_in_chunks(block_size, is_linked, has_options):
    options = dict.fromkeys(("block_checksum", "content_checksum", "store_size"), has_options)
    packed = lz4_frame.compress(PLAIN, block_size=block_size, block_linked=is_linked, **options)
    chunks = list(unpack(Compression.LZ4, memoryview(packed)))
    assert b"".join(chunks) == PLAIN
    assert max(map(len, chunks)) <= CHUNK_BYTES


@pytest.mark.parametrize("damage", ["truncated", "no end mark", "checksum", "oversized block"])
def test_damaged_frame_is_corrupt(damage):
    options = {"block_linked": False, "block_checksum": True, "store_size": False}
    packed = lz4_frame.compress(PLAIN, **options)
    large_block = lz4_frame.compress(bytes(1 << 20), block_size=lz4_frame.BLOCKSIZE_MAX4MB, **options)[7:]
    damaged = {
        "truncated": packed[:-100],
        "no end mark": packed[:-4],
        "checksum": packed[:-8] + bytes(8),
        "oversized block": packed[:-4] + large_block,
    }
    with pytest.raises(KafkaError) as raised:
        list(unpack(Compression.LZ4, damaged[damage]))
    assert raised.value.code is ErrorCode.CORRUPT_MESSAGE


def test_content_checksum_is_required_but_not_verified_as_in_kafka():
    packed = lz4_frame.compress(PLAIN, block_linked=False, content_checksum=True)
    assert b"".join(unpack(Compression.LZ4, packed[:-4] + bytes(4))) == PLAIN
    with pytest.raises(KafkaError, match="checksum is truncated"):
        list(unpack(Compression.LZ4, packed[:-1]))
