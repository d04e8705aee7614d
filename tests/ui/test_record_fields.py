"""How the record browser shows keys and values."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from fencepost.lab import LabError
from fencepost.protocol.records import Record, build_batch, read_header, read_records, rebuild_batch
from fencepost.tools.records.partition_reader import FetchedBatch
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore
from fencepost.tools.schemas.serialization import Serialization, make_encoder
from fencepost.ui.console.fields import FieldDecoder, fold, require_local_registry

SCHEMAS = {
    "avro": '{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}',
    "protobuf": 'syntax = "proto3"; message Order { string item = 1; }',
    "json": '{"type": "object"}',
}


@pytest.mark.thorough
@pytest.mark.live
def test_field_is_decoded_with_format_from_registry(tmp_path: Path) -> None:
    with serve_registry(SchemaStore(), "127.0.0.1", 0) as url:
        for number, (name, schema) in enumerate(SCHEMAS.items(), 1):
            (tmp_path / name).write_text(schema)
            content = make_encoder(Serialization(name, tmp_path / name, registry=url), name)('{"item": "tea"}')
            field = FieldDecoder(url).whole(content)
            assert (json.loads(field["text"]), field["format"]) == ({"item": "tea"}, name)
            assert (field["draft"]["schema_id"], field["is_inexact"]) == (number, False)
            if name == "protobuf":
                assert FieldDecoder(url).whole(content + b"\x10\x07")["is_inexact"], "field 2 is not in the schema"
        unknown = FieldDecoder(url).whole(b"\0\0\0\0\x63\xff")
    assert unknown["hex"] == "00 00 00 00 63 ff" and "99" in unknown["problem"]


def test_registry_must_be_a_local_http_url(tmp_path: Path) -> None:
    with pytest.raises(LabError, match="on this machine"):
        require_local_registry(tmp_path.as_uri())


@pytest.mark.parametrize("text", ["café", '"a": 1', '"a":1', "00 ff", "inside", "trace-id: t7"])
def test_search_finds_a_text_as_it_is_stored_or_shown(text: str) -> None:
    record = Record(0, 0, b"Inside\x00\xff", rb'{"a":1,"b":"Caf\u00e9"}', (("Trace-ID", b"T7"), ("empty", None)))
    assert FieldDecoder("").matches(record, text)
    assert not FieldDecoder("").matches(record, text + "!")


@pytest.mark.parametrize("kept", [range(6), (0, 1, 5), (3, 4)])
def test_reading_from_an_offset_skips_nothing_in_a_compacted_batch(kept) -> None:
    whole = build_batch([(None, b"x" * 40 * size, ()) for size in range(6)], timestamp_ms=0)
    records = [record for record in read_records(whole) if record.offset in kept]
    batch = rebuild_batch(read_header(whole), records)
    for first in range(7):
        found = FetchedBatch(read_header(batch), memoryview(batch)).records(range(first, 9))
        assert list(found) == [record for record in records if record.offset >= first]


@pytest.mark.parametrize(
    ("stored", "typed"), [("Cafe\u0301", "CAFÉ"), ("İzmir", "izmir"), ("ΟΔΟΣ", "οδος"), ("🫖", "🫖")]
)
def test_search_ignores_case_in_any_script_and_the_row_shows_the_match(stored: str, typed: str) -> None:
    value, decoder = ("ß" * 400 + stored + "." * 400).encode(), FieldDecoder("")
    assert decoder.matches(Record(0, 0, None, value, ()), fold(typed))
    assert decoder.matches(Record(0, 0, None, None, (("binary", b"\xff" + value),)), fold(typed))
    assert stored in decoder.excerpt(value, fold(typed))["text"]
