"""How the record browser shows keys and values."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from fencepost.lab import LabError
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore
from fencepost.tools.schemas.serialization import Serialization, make_encoder
from fencepost.ui.records import FieldDecoder

SCHEMAS = {
    "avro": '{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}',
    "protobuf": 'syntax = "proto3"; message Order { string item = 1; }',
    "json": '{"type": "object"}',
}


@pytest.mark.live
def test_field_is_decoded_with_format_from_registry(tmp_path: Path) -> None:
    with serve_registry(SchemaStore(), "127.0.0.1", 0) as url:
        for number, (name, schema) in enumerate(SCHEMAS.items(), 1):
            (tmp_path / name).write_text(schema)
            content = make_encoder(Serialization(name, tmp_path / name, registry=url), name)('{"item": "tea"}')
            field = FieldDecoder(url).field(content)
            assert (json.loads(field["text"]), field["note"]) == ({"item": "tea"}, f"{name}, schema {number}")
        unknown = FieldDecoder(url).field(b"\0\0\0\0\x63\xff")
    assert unknown["hex"] == "0000000063ff" and "99" in unknown["note"]


def test_null_binary_and_long_fields_are_displayed() -> None:
    field = FieldDecoder("").field
    assert field(None) is None
    assert field(b"a\xff")["text"] == "a\\xff"
    assert "10,000 bytes" in field(b"x" * 10_000)["note"]


def test_registry_must_be_a_local_http_url(tmp_path: Path) -> None:
    with pytest.raises(LabError, match="on this machine"):
        FieldDecoder(tmp_path.as_uri())
