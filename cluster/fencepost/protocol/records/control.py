"""Encodes and decodes the control batches that end a transaction (KIP-98; schema `EndTxnMarker`).

A control batch has one record. Its key is the marker type, and its value holds the coordinator epoch.
"""

from __future__ import annotations

from functools import lru_cache
from struct import Struct
from struct import error as struct_error

import msgspec

from fencepost.base.ports import Buffer
from fencepost.protocol.records.header import CONTROL_FLAG, HEADER, MAGIC, TRANSACTIONAL_FLAG, BatchHeader, HeaderFields
from fencepost.protocol.records.record import encode_record, pack_batch, read_batch_records

_KEY = Struct(">hh")
"""Version, type."""

_VALUE = Struct(">hi")
"""Version, coordinator epoch."""

_RECORD = Struct(">7xh3xix")
"""The type and the coordinator epoch in the record that `build_marker` writes."""

_VERSION = 0
_ABORT = 0
_COMMIT = 1


class EndMarker(msgspec.Struct, frozen=True, gc=False):
    """A commit or abort marker. `coordinator_epoch` is the leader epoch of the coordinator that decided it."""

    producer_id: int
    producer_epoch: int
    is_commit: bool
    coordinator_epoch: int


def build_marker(marker: EndMarker, timestamp_ms: int) -> bytearray:
    """Build the control batch for a marker, ready for a leader to append."""
    header = HeaderFields(
        base_offset=0,
        size_bytes=0,
        leader_epoch=-1,
        magic=MAGIC,
        crc=0,
        attributes=TRANSACTIONAL_FLAG | CONTROL_FLAG,
        last_offset_delta=0,
        base_timestamp=timestamp_ms,
        max_timestamp=timestamp_ms,
        producer_id=marker.producer_id,
        producer_epoch=marker.producer_epoch,
        base_sequence=-1,
        record_count=1,
    )
    return pack_batch(header, _encoded_record(marker.is_commit, marker.coordinator_epoch))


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


@lru_cache(maxsize=256)
def _encoded_record(is_commit: bool, coordinator_epoch: int) -> bytes:
    key = _KEY.pack(_VERSION, _COMMIT if is_commit else _ABORT)
    return encode_record(0, 0, key, _VALUE.pack(_VERSION, coordinator_epoch), ())
