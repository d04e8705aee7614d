"""Encodes and decodes the control batches that end a transaction (KIP-98; schema `EndTxnMarker`).

A control batch has one record. Its key is the marker type, and its value holds the coordinator epoch.
"""

from __future__ import annotations

from functools import lru_cache
from struct import Struct
from struct import error as struct_error
from typing import NamedTuple

from fencepost.base.ports import Buffer
from fencepost.protocol.records.header import HEADER, BatchHeader
from fencepost.protocol.records.record import build_batch, encode_record, read_batch_records

_KEY = Struct(">hh")
"""Version, type."""

_VALUE = Struct(">hi")
"""Version, coordinator epoch."""

_RECORD = Struct(">7xh3xix")
"""The type and the coordinator epoch in the record that `build_marker` writes."""

_VERSION = 0
_ABORT = 0
_COMMIT = 1


class EndMarker(NamedTuple):
    """A commit or abort marker. `coordinator_epoch` is the leader epoch of the coordinator that decided it."""

    producer_id: int
    producer_epoch: int
    is_commit: bool
    coordinator_epoch: int


def build_marker(marker: EndMarker, timestamp_ms: int) -> bytearray:
    """Build the control batch for a marker, ready for a leader to append."""
    key, value = _key_and_value(marker.is_commit, marker.coordinator_epoch)
    return build_batch(
        [(key, value, ())],
        timestamp_ms=timestamp_ms,
        producer_id=marker.producer_id,
        producer_epoch=marker.producer_epoch,
        transactional=True,
        control=True,
    )


def read_marker(view: Buffer, position: int, header: BatchHeader) -> EndMarker | None:
    """Read a control batch. Returns None if it is not a transaction marker. Raises KafkaError(CORRUPT_MESSAGE)."""
    stored = view[position + HEADER.size : position + header.size_bytes]
    if len(stored) == _RECORD.size and header.record_count == 1 and not header.compression:
        # Nearly every marker is byte for byte what `build_marker` writes, and then needs no decoding.
        kind, coordinator_epoch = _RECORD.unpack(stored)
        if stored == _encoded_record(kind == _COMMIT, coordinator_epoch):
            return EndMarker(header.producer_id, header.producer_epoch, kind == _COMMIT, coordinator_epoch)
    for record in read_batch_records(view, position, header):
        try:
            _, kind = _KEY.unpack_from(record.key or b"")
            _, coordinator_epoch = _VALUE.unpack_from(record.value or b"")
        except struct_error:
            return None
        if kind in (_ABORT, _COMMIT):
            return EndMarker(header.producer_id, header.producer_epoch, kind == _COMMIT, coordinator_epoch)
    return None


def _key_and_value(is_commit: bool, coordinator_epoch: int) -> tuple[bytes, bytes]:
    return _KEY.pack(_VERSION, _COMMIT if is_commit else _ABORT), _VALUE.pack(_VERSION, coordinator_epoch)


@lru_cache(maxsize=256)
def _encoded_record(is_commit: bool, coordinator_epoch: int) -> bytes:
    return encode_record(0, 0, *_key_and_value(is_commit, coordinator_epoch), ())
