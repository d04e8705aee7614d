"""Lines round-trip through Avro, JSON and Protobuf, with and without Confluent's wire format."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from fencepost.cli.tools.serialisation_options import chosen_format
from fencepost.lab import LabError
from fencepost.lab.schemas.formats import load_schema
from fencepost.lab.schemas.protobuf_format import read_indexes, write_indexes
from fencepost.lab.schemas.schema_files import read_schema
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.tools.schemas import serialization as serialisation
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.tools.schemas.serialization import Serialization, make_decoder, make_encoder

AVRO = """{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"}, {"name": "note", "type": ["null", "string"], "default": null}]}"""
NESTED_AVRO = """{"type": "record", "name": "Outer", "fields": [{"name": "inner", "type": ["null",
    {"type": "record", "name": "Inner", "fields": [{"name": "size", "type": "int", "default": 1}]}]}]}"""
TREE = '{"type": "record", "name": "T", "fields": [{"name": "kids", "type": {"type": "array", "items": "T"}}]}'
JSON_SCHEMA = '{"type": "object", "properties": {"id": {"type": "integer"}}, "required": ["id"]}'
PROTO = """syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
message Order {
  string id = 1; int32 count = 2; map<string, int32> tags = 3; google.protobuf.Timestamp placed_at = 4;
  message Line { string article = 1; }
}
message Other { string name = 1; }
"""


class FakeRegistry:
    """Keeps schemas as Confluent's registry does, without HTTP."""

    schemas: dict[int, tuple[str, str, str]]

    def __init__(self, url: str) -> None:
        self.url = url

    def register(self, subject: str, kind: str, tree: SchemaTree) -> int:
        self.schemas[len(self.schemas) + 7] = (subject, kind, tree.text)
        return len(self.schemas) + 6

    def find(self, schema_id: int, kind: str) -> tuple[str, dict[str, str]]:
        assert self.schemas[schema_id][1] == kind
        return self.schemas[schema_id][2], {}


@pytest.fixture
def registry(monkeypatch: pytest.MonkeyPatch) -> type[FakeRegistry]:
    FakeRegistry.schemas = {}
    monkeypatch.setattr(serialisation, "SchemaRegistry", FakeRegistry)
    return FakeRegistry


def schema_file(directory: Path, text: str) -> Path:
    path = directory / "schema"
    path.write_text(text)
    return path


@pytest.mark.parametrize(
    ("name", "schema", "line", "printed"),
    [
        ("json", None, '{"a": [1, null]}', '{"a":[1,null]}'),
        ("json", JSON_SCHEMA, '{"id": 1, "ü": 2}', '{"id":1,"ü":2}'),
        ("json", None, "[1.10, 0.1234567890123456789, 1e400]", "[1.10,0.1234567890123456789,1e400]"),
        ("json", None, r'["\u00fc \" \\ /", "\ud800"]', r'["ü \" \\ /","\ud800"]'),
        ("avro", AVRO, '{"id": 1, "note": {"string": "a"}}', '{"id":1,"note":{"string":"a"}}'),
        ("avro", AVRO, '{"id": 1, "note": "a"}', '{"id":1,"note":{"string":"a"}}'),
        ("avro", AVRO, '{"id": 1}', '{"id":1,"note":null}'),
        ("avro", '"string"', '"text"', '"text"'),
        (
            "protobuf",
            PROTO,
            '{"id": "x", "tags": {"a": 1}, "placedAt": "2026-01-01T00:00:00Z"}',
            '{"id":"x","tags":{"a":1},"placedAt":"2026-01-01T00:00:00Z","count":0}',
        ),
    ],
)
def test_line_round_trips_in_each_format(
    tmp_path: Path, registry: type[FakeRegistry], *, name: str, schema: str | None, line: str, printed: str
) -> None:
    chosen = Serialization(name, None if schema is None else schema_file(tmp_path, schema))
    decode = make_decoder(chosen)
    assert decode is not None
    assert decode(make_encoder(chosen, "orders-value")(line)) == printed.encode()
    if schema is None:
        return
    framed = Serialization(name, chosen.schema_file, None, "http://registry")
    content = make_encoder(framed, "orders-value")(line)
    assert content[:5] == b"\0\0\0\0\7"
    assert registry.schemas[7] == ("orders-value", name.upper(), read_schema(chosen.schema_file, name).text)
    decode_framed = make_decoder(Serialization(name, registry="http://registry"))
    assert decode_framed is not None
    assert decode_framed(content) == printed.encode()


def test_avro_encoding_matches_the_specification(tmp_path: Path) -> None:
    encode = make_encoder(Serialization("avro", schema_file(tmp_path, AVRO)), "s")
    assert encode('{"id": 1, "note": {"string": "a"}}') == bytes([2, 2, 2, ord("a")])  # zigzag 1, branch 1, length 1


def test_protobuf_message_type_is_encoded_as_indexes(tmp_path: Path, registry: type[FakeRegistry]) -> None:
    path = schema_file(tmp_path, PROTO)
    first = make_encoder(Serialization("protobuf", path, None, "http://registry"), "s")('{"id": "x"}')
    assert first[5:] == b"\0" + b"\x0a\x01x"
    second = make_encoder(Serialization("protobuf", path, "Other", "http://registry"), "s")('{"name": "x"}')
    assert second[5:] == bytes([2, 2]) + b"\x0a\x01x"
    nested = make_encoder(Serialization("protobuf", path, "shop.Order.Line", "http://registry"), "s")(
        '{"article": "x"}'
    )
    assert nested[5:] == bytes([4, 0, 2]) + b"\x0a\x01x"  # generated code counts the entry of `tags`
    decode = make_decoder(Serialization("protobuf", registry="http://registry"))
    assert decode is not None
    assert [json.loads(decode(each)) for each in (first, second, nested)] == [
        {"id": "x", "count": 0, "tags": {}},
        {"name": "x"},
        {"article": "x"},
    ]


@pytest.mark.parametrize(
    ("name", "schema", "imports", "line"),
    [
        (
            "avro",
            '["x.A", "x.B"]',
            {
                "x.A": '{"type": "record", "name": "x.A", "fields": [{"name": "size", "type": "int"}]}',
                "x.B": '{"type": "record", "name": "x.B", "fields": [{"name": "a", "type": "x.A"}]}',
            },
            '{"x.B":{"a":{"size":3}}}',
        ),
        ("json", '{"items": {"$ref": "size.json"}}', {"size.json": '{"type": "integer"}'}, "[3]"),
        (
            "protobuf",
            'syntax = "proto3"; import "shop/size.proto"; message Shoe { shop.Size size = 1; }',
            {"shop/size.proto": 'syntax = "proto3"; package shop; message Size { int32 eu = 1; }'},
            '{"size":{"eu":43}}',
        ),
    ],
)
def test_schema_with_imports_encodes_and_validates(name: str, schema: str, imports: dict[str, str], line: str) -> None:
    whole = load_schema(name, schema, None, imports)
    assert whole.decode(whole.encode(line, framed=True), framed=True) == line
    with pytest.raises(ValueError):
        whole.encode(line.replace("3", '"three"'), framed=True)


@pytest.mark.parametrize("indexes", [[0], [1], [0, 0], [3, 200, 1]])
def test_message_indexes_round_trip(indexes: list[int]) -> None:
    written = write_indexes(indexes)
    assert read_indexes(written + b"rest") == (indexes, len(written))
    with pytest.raises(ValueError, match="truncated"):
        read_indexes(written[:-1])


@pytest.mark.parametrize(
    ("name", "schema", "line", "expected_text"),
    [
        ("json", None, "{", "is not valid json: column 2: it ends too early"),
        ("json", None, "", "is not valid json: it is empty"),
        ("json", None, "NaN", "is not valid json: NaN is not a valid JSON number"),
        ("json", None, '{"a": 1, "a": 2}', "is not valid json: the key 'a' appears twice"),
        ("json", None, "[" * 100_000, "is not valid json: it is nested more than 200 deep"),
        ("avro", TREE, '{"kids": [' * 150 + "]}" * 150, "is not valid avro: it is nested more than 200 deep"),
        ("json", JSON_SCHEMA, '{"id": "x"}', "$.id: 'x' is not of type 'integer'"),
        ("avro", AVRO, '{"id": "x"}', "is not valid avro"),
        ("avro", AVRO, '{"id": 1, "more": 2}', "is not valid avro"),
        ("avro", '"int"', "1.5", "value: 1.5 is not a valid int"),
        ("avro", '"int"', "3000000000", "3000000000 is not a valid int"),
        ("avro", '"boolean"', '"no"', "'no' is not a valid boolean"),
        ("avro", NESTED_AVRO, '{"inner": {"sise": 5}}', "Inner has no field sise; it has size"),
        ("avro", NESTED_AVRO, '{"inner": {"Inner": {"sise": 5}}}', "Inner has no field sise; it has size"),
        ("protobuf", PROTO, '{"more": 1}', 'no field named "more"'),
        ("protobuf", 'syntax = "proto2"; message M { required int32 a = 1; }', "{}", "missing required fields: a"),
    ],
)
def test_invalid_line_fails_with_its_reason(
    tmp_path: Path, name: str, schema: str | None, line: str, expected_text: str
) -> None:
    chosen = Serialization(name, None if schema is None else schema_file(tmp_path, schema))
    with pytest.raises(LabError) as error:
        make_encoder(chosen, "s")(line)
    assert expected_text in error.value.cause
    assert error.value.exit_code == 1


def test_wrong_protobuf_message_type_suggests_value_message(tmp_path: Path) -> None:
    path = schema_file(
        tmp_path, 'syntax = "proto3"; message Address { string street = 1; } message Order { int32 id = 1; }'
    )
    with pytest.raises(LabError) as error:
        make_encoder(Serialization("protobuf", path), "s")('{"id": 1}')
    assert "--value-message" in error.value.remedy
    assert make_encoder(Serialization("protobuf", path, "Order"), "s")('{"id": 1}') == b"\x08\x01"


@pytest.mark.parametrize(
    ("name", "schema", "content"),
    [("json", JSON_SCHEMA, b"{}"), ("json", None, b"\xff"), ("avro", AVRO, b"\x02"), ("avro", AVRO, b"\2\0more"),
     ("protobuf", PROTO, b"\x0a\x7f")],
)  # fmt: skip
def test_invalid_bytes_fail_to_decode(tmp_path: Path, name: str, schema: str | None, content: bytes) -> None:
    decode = make_decoder(Serialization(name, None if schema is None else schema_file(tmp_path, schema)))
    assert decode is not None
    with pytest.raises(LabError, match=f"is not valid {name}"):
        decode(content)


@pytest.mark.parametrize(
    ("chosen", "text", "expected_text"),
    [
        (Serialization("xml"), None, "Unknown format 'xml'"),
        (Serialization("avro"), None, "needs a schema"),
        (Serialization("json", registry="http://x"), None, "needs a schema"),
        (Serialization("avro", Path("/none")), None, "cannot be read"),
        (Serialization("avro"), '{"type": "recor"}', "Invalid Avro schema"),
        (Serialization("json"), '{"type": 5}', "Invalid JSON Schema"),
        (Serialization("protobuf"), "message {", "does not compile"),
        (Serialization("protobuf", None, "Missing"), PROTO, "no message Missing"),
    ],
)
def test_invalid_format_or_schema_is_a_usage_error(
    tmp_path: Path, chosen: Serialization, text: str | None, expected_text: str
) -> None:
    path = chosen.schema_file if text is None else schema_file(tmp_path, text)
    with pytest.raises(LabError) as error:
        make_encoder(Serialization(chosen.format, path, chosen.message, chosen.registry), "s")
    assert expected_text in error.value.cause
    assert error.value.exit_code == 2


def test_record_without_schema_id_is_rejected(registry: type[FakeRegistry]) -> None:
    decode = make_decoder(Serialization("avro", registry="http://registry"))
    assert decode is not None
    with pytest.raises(LabError, match="carries no schema id"):
        decode(b"text")


def test_registry_url_is_validated_and_strings_need_no_schema() -> None:
    with pytest.raises(LabError, match="is not a schema registry URL"):
        SchemaRegistry("localhost:8081")
    assert make_decoder(Serialization()) is None
    assert make_encoder(Serialization(), "s")("grüß") == "grüß".encode()


@pytest.mark.parametrize(
    ("name", "files", "line"),
    [
        (
            "protobuf",
            {
                "schema": 'syntax = "proto3";\nimport "amount.proto";\nmessage Invoice { Amount total = 1; }',
                "amount.proto": 'syntax = "proto3";\nimport "unit.proto";\nmessage Amount { Unit unit = 1; }',
                "unit.proto": 'syntax = "proto3";\nmessage Unit { int32 size = 1; }',
            },
            '{"total":{"unit":{"size":5}}}',
        ),
        (
            "json",
            {
                "schema": '{"properties": {"total": {"$ref": "amount.json#/definitions/size"}}}',
                "amount.json": '{"definitions": {"size": {"type": "integer"}}}',
            },
            '{"total":5}',
        ),
    ],
)
def test_schema_may_import_sibling_files(tmp_path: Path, name: str, files: dict[str, str], line: str) -> None:
    for file, text in files.items():
        (tmp_path / file).write_text(text)
    chosen = Serialization(name, tmp_path / "schema")
    decode = make_decoder(chosen)
    assert decode is not None
    assert decode(make_encoder(chosen, "s")(line)).decode() == line
    with pytest.raises(LabError, match="is no"):
        make_encoder(chosen, "s")(line.replace("5", '"five"'))


@pytest.mark.parametrize(
    ("name", "schema", "cause"),
    [
        ("avro", "", " is not JSON: it is empty"),
        ("avro", '{"type": "record",\n}', " is not JSON: line 2, column 1: there is a comma before the }"),
        ("avro", AVRO.replace("record", "RECORD"), ": Invalid Avro schema: there is no type 'RECORD'"),
        ("json", '// the order\n{"type": "object"}', " is not JSON: line 1, column 1: JSON has no comments"),
        ("json", '{"items": ' * 180 + "{}" + "}" * 180, ": Invalid JSON Schema: maximum recursion depth"),
        ("json", '{"type": "OBJECT"}', ": Invalid JSON Schema: 'OBJECT' is not valid"),
        (
            "protobuf",
            'syntax = "proto3";\nmessage M { strin a = 1; }',
            ': The .proto file does not compile: line 2, column 13: "strin"',
        ),
    ],
)
def test_invalid_schema_is_rejected_with_file_and_position(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], name: str, schema: str, cause: str
) -> None:
    path = schema_file(tmp_path, schema)
    with pytest.raises(LabError) as raised:
        make_encoder(Serialization(name, path), "s")
    assert raised.value.cause.startswith(f"{path}{cause}")
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize(
    ("name", "files", "line"),
    [
        (
            "protobuf",
            {
                "order.proto": "syntax = 'proto3'; /* import \"gone.proto\"; */ import 'common/money.proto';\n"
                'import "google/protobuf/struct.proto"; // import "gone.proto";\n'
                "message Order { common.Money total = 1; google.protobuf.Struct more = 2; }",
                "common/money.proto": 'syntax = "proto3"; package common; import "common/unit.proto";'
                " message Money { Unit unit = 1; }",
                "common/unit.proto": 'syntax = "proto3"; package common; message Unit { string name = 1; }',
            },
            '{"total":{"unit":{"name":"EUR"}},"more":{"a":1.0}}',
        ),
        (
            "json",
            {
                "order.json": '{"properties": {"total": {"$ref": "common/money.json#/definitions/money"}}}',
                "common/money.json": '{"definitions": {"money": {"items": {"$ref": "unit.json"}}}}',
                "common/unit.json": '{"type": "string"}',
            },
            '{"total":["EUR"]}',
        ),
    ],
)
def test_imports_in_subfolders_are_resolved(tmp_path: Path, name: str, files: dict[str, str], line: str) -> None:
    (tmp_path / "common").mkdir()
    for file, text in files.items():
        (tmp_path / file).write_text(text)
    chosen = Serialization(name, tmp_path / next(iter(files)))
    decode = make_decoder(chosen)
    assert decode is not None
    assert decode(make_encoder(chosen, "s")(line)) == line.encode()
    with pytest.raises(LabError):
        make_encoder(chosen, "s")(line.replace('"EUR"', "3.5"))


@pytest.mark.parametrize(
    ("given", "file", "expected"),
    [
        (None, None, "string"),
        (None, "order.avsc", "avro"),
        (None, "order.JSON", "json"),
        (None, "shop.proto#Order.Line", "protobuf"),
        ("avro", "order.json", "avro"),
    ],
)
def test_schema_file_implies_the_format_unless_one_is_given(given: str | None, file: str | None, expected: str) -> None:
    assert chosen_format(given, Path(file) if file else None) == expected


def test_schema_file_of_an_unknown_format_is_not_ignored() -> None:
    with pytest.raises(LabError, match=r"(?s)order\.schema is unknown.*--value-format"):
        chosen_format(None, Path("order.schema"))
