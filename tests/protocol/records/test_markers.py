"""Reading transaction markers."""

from __future__ import annotations

import pytest

from fencepost.base.errors import KafkaError
from fencepost.protocol.records import EndMarker, build_batch, build_marker, read_header, read_marker
from fencepost.protocol.records.header import HEADER


@pytest.mark.parametrize("is_commit", [True, False])
@pytest.mark.parametrize("coordinator_epoch", [-1, 0, 2**31 - 1])
def test_built_marker_is_read_back(is_commit: bool, coordinator_epoch: int) -> None:
    marker = EndMarker(9, 2, is_commit, coordinator_epoch)
    batch = build_marker(marker, timestamp_ms=5)
    assert read_marker(b"before" + batch, 6, read_header(batch)) == marker


@pytest.mark.parametrize(("key", "expected"), [(b"\0\1\0\1", EndMarker(9, 2, True, 7)), (b"\0\0\0\2", None)])
def test_control_record_of_another_version_or_type_is_decoded(key: bytes, expected: EndMarker | None) -> None:
    record = (key, b"\0\0\0\0\0\7", ())
    batch = build_batch([record], timestamp_ms=5, producer_id=9, producer_epoch=2, control=True)
    assert read_marker(batch, 0, read_header(batch)) == expected


def test_marker_with_a_wrong_record_length_is_rejected() -> None:
    batch = build_marker(EndMarker(9, 2, True, 7), timestamp_ms=5)
    batch[HEADER.size] += 2
    with pytest.raises(KafkaError, match="truncated"):
        read_marker(batch, 0, read_header(batch))
