"""Confluent's Python serializers work against the registry in each of their modes, with references."""

import json
from datetime import date

import pytest
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.message_factory import GetMessageClass

from fencepost.lab.schemas.protobuf_format import ProtobufSchema
from fencepost.tools.schemas.registered_schemas import RegisteredSchemas, schema_id_in
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore
from fencepost.tools.schemas.serialization import Serialization, make_decoder, make_encoder

pytestmark = pytest.mark.live

NOTE = {"name": "note", "type": "string"}
SCHEMAS = {
    "AVRO": (
        "Size",
        json.dumps({"type": "enum", "name": "Size", "symbols": ["S", "L"]}),
        json.dumps({"type": "record", "name": "Order", "fields": [{"name": "size", "type": "Size"}, NOTE]}),
    ),
    "JSON": (
        "size.json",
        json.dumps({"enum": ["S", "L"]}),
        json.dumps({"properties": {"size": {"$ref": "size.json"}}, "title": "Order", "type": "object"}),
    ),
    "PROTOBUF": (
        "shop/size.proto",
        'syntax = "proto3"; enum Size { S = 0; L = 1; }',
        """syntax = "proto3"; import "shop/size.proto"; import "google/type/date.proto";
        message Order { Size size = 1; google.type.Date due_on = 2; map<string, int32> tags = 3; string note = 4; }""",
    ),
}
LOOKUP = {"auto.register.schemas": False}
MODES = {
    "register": {},
    "normalize": {"normalize.schemas": True},
    "record-name": {"subject.name.strategy": sr.record_subject_name_strategy},
    "guid-in-header": {"schema.id.serializer": sr.header_schema_id_serializer},
    "lookup": LOOKUP,
    "latest": {**LOOKUP, "use.latest.version": True},
    "by-id": {**LOOKUP, "use.schema.id": 2},
    "by-metadata": {**LOOKUP, "use.latest.with.metadata": {"major": "1"}},
}


@pytest.fixture(scope="module")
def registry():
    store = SchemaStore()
    with serve_registry(store, "127.0.0.1", 0) as url, sr.SchemaRegistryClient({"url": url}) as client:
        yield store, client


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("kind", SCHEMAS)
def test_a_record_round_trips(registry, kind, mode):
    (store, client), (name, inner, outer), conf = registry, SCHEMAS[kind], MODES[mode]
    store.restore(SchemaStore().to_json())
    client.clear_caches()
    references = [sr.SchemaReference(name, name, 1)]
    client.register_schema(name, sr.Schema(inner, kind))
    if "auto.register.schemas" in conf:
        metadata = sr.Metadata(None, sr.MetadataProperties({"major": "1"}), None)
        client.register_schema("orders-value", sr.Schema(outer, kind, references, metadata))
    client.clear_caches()
    schema, value = sr.Schema(outer, kind, references), {"size": "L", "note": "fragile"}
    if kind == "PROTOBUF":
        order = GetMessageClass(ProtobufSchema(outer, None, {name: inner}).messages()["Order"])
        value = order(**value)
        write, read = ProtobufSerializer(order, client, conf), ProtobufDeserializer(order, None, client)
    elif kind == "JSON":
        write, read = JSONSerializer(schema, client, conf=conf), JSONDeserializer(None, schema_registry_client=client)
    else:
        write, read = AvroSerializer(client, schema, conf=conf), AvroDeserializer(client)
    context = SerializationContext("orders", MessageField.VALUE, headers=[])
    data = write(value, context)
    client.clear_caches()
    assert read(data, context) == value
    assert len(store.to_json()["schemas"]) == 2, "the text and the descriptor of a schema share an ID"


def named(kind, **keys):
    return {"type": kind, "name": "Value", **keys}


AVRO_VALUES = [
    ("boolean", "true", True),
    ("int", "-7", -7),
    ("long", "9007199254740993", 2**53 + 1),
    ("float", "1.5", 1.5),
    ("double", "0.1", 0.1),
    ("string", '"thé"', "thé"),
    ("string", '""', ""),
    ("bytes", '"\\u0000ÿhello"', b"\0\xffhello"),
    ("bytes", '""', b""),
    ({"type": "bytes"}, '"hello"', b"hello"),
    (["null", "bytes"], '{"bytes":"hello"}', b"hello"),
    (["int", "string"], '{"string":"a"}', "a"),
    ({"type": "array", "items": "bytes"}, '["a","bc"]', [b"a", b"bc"]),
    ({"type": "map", "values": "bytes"}, '{"k":"v"}', {"k": b"v"}),
    (named("enum", symbols=["S", "L"]), '"L"', "L"),
    (named("fixed", size=2), '"ab"', b"ab"),
    (named("record", fields=[{"name": "data", "type": "bytes"}]), '{"data":"ab"}', {"data": b"ab"}),
    ({"type": "int", "logicalType": "date"}, "1", date(1970, 1, 2)),
    ({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, '"\\u0004Ò"', b"\x04\xd2"),
]
JSON_VALUES = [
    ({"type": kind, "title": "Value"}, json.dumps(value), value)
    for kind, value in {"boolean": True, "integer": 7, "number": 0.5, "string": "tea", "array": [1]}.items()
]


@pytest.mark.parametrize("case", [*AVRO_VALUES, *JSON_VALUES], ids=lambda case: case[1])
def test_top_level_type_has_the_bytes_of_confluents_serializer(registry, tmp_path, case):
    (store, client), (schema, line, value) = registry, case
    kind, text = "json" if case in JSON_VALUES else "avro", json.dumps(schema)
    store.restore(SchemaStore().to_json())
    client.clear_caches()
    context = SerializationContext("orders", MessageField.VALUE)
    if kind == "avro":
        write, read = AvroSerializer(client, text), AvroDeserializer(client)
    else:
        write, read = JSONSerializer(text, client), JSONDeserializer(text)
    theirs = write(value, context)
    (tmp_path / "schema").write_text(text)
    url = client.config()["url"]
    options = Serialization(kind, tmp_path / "schema", registry=url)

    ours = make_encoder(options, "orders-value")(line)
    if value != b"":  # Confluent's Python deserializer rejects what its serializer writes for that
        assert read(ours, context) == value
    assert ours[5:] == theirs[5:]
    assert make_decoder(options)(theirs).decode() == line
    in_web_console = RegisteredSchemas(url).by_id(schema_id_in(theirs))
    assert in_web_console.encode(in_web_console.decode(theirs)) == theirs


@pytest.mark.parametrize(
    ("kind", "schema"), [("avro", "null"), ("avro", ["null", "string"]), ("json", {"type": "null", "title": "Value"})]
)
def test_top_level_null_is_a_tombstone_as_with_confluents_serializer(registry, tmp_path, kind, schema):
    (store, client), text = registry, json.dumps(schema)
    store.restore(SchemaStore().to_json())
    write = AvroSerializer(client, text) if kind == "avro" else JSONSerializer(text, client)
    assert write(None, SerializationContext("orders", MessageField.VALUE)) is None
    (tmp_path / "schema").write_text(text)
    url = client.config()["url"]
    assert make_encoder(Serialization(kind, tmp_path / "schema", registry=url), "orders-value")("null") is None
    assert RegisteredSchemas(url).by_id(1).encode("null") is None
    assert make_encoder(Serialization(kind, tmp_path / "schema"), "")("null") is not None


def test_avro_bytes_without_a_registry_keep_their_length(tmp_path):
    (tmp_path / "schema").write_text('"bytes"')
    assert make_encoder(Serialization("avro", tmp_path / "schema"), "")('"hi"') == b"\x04hi"


@pytest.mark.parametrize("name", ["First", "Second", "Second.Inner"])
def test_each_protobuf_message_has_the_bytes_of_confluents_serializer(registry, tmp_path, name):
    store, client = registry
    store.restore(SchemaStore().to_json())
    client.clear_caches()
    text = """syntax = "proto3"; message First { string note = 1; }
        message Second { string note = 1; message Inner { string note = 1; } }"""
    (tmp_path / "schema.proto").write_text(text)
    message = GetMessageClass(ProtobufSchema(text, None, {}).messages()[name])
    theirs = ProtobufSerializer(message, client)(message(note="a"), SerializationContext("t", MessageField.VALUE))
    options = Serialization("protobuf", tmp_path / "schema.proto", name, client.config()["url"])
    assert make_encoder(options, "t-value")('{"note":"a"}') == theirs
    assert make_decoder(options)(theirs) == b'{"note":"a"}'
