"""Compatibility rules of JSON Schema and Protobuf, and the schemas that the registry rejects as invalid."""

import json

import pytest

from fencepost.lab.schemas.protobuf_format import ProtobufFile
from fencepost.tools.schemas.registry_store import Reference, RegistryError, SchemaStore, StoredSchema

STRING, INTEGER, NULL = {"type": "string"}, {"type": "integer"}, {"type": "null"}
MODERN = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
OK, INCOMPATIBLE, INVALID = 200, 409, 42201


def outcome(kind, *schemas, store=None, references=((), ())):
    """Register versions of one subject at the level BACKWARD, and return the result code of the last."""
    store = store or SchemaStore()
    *earlier, last = (
        StoredSchema(kind, each if isinstance(each, str) else json.dumps(each), referenced)
        for each, referenced in zip(schemas, references, strict=False)
    )
    for schema in earlier:
        store.register("s", schema)
    try:
        store.register("s", last)
    except RegistryError as error:
        return error.code
    return OK


def closed(**properties):
    return {"type": "object", "properties": properties, "additionalProperties": False}


def tree(leaf):
    return {"$ref": "#/$defs/node", "$defs": {"node": closed(next={"$ref": "#/$defs/node"}, value=leaf)}}


@pytest.mark.parametrize(
    ("narrow", "wide"),
    [
        ({**STRING, "maxLength": 0}, {**STRING, "maxLength": 9}),
        ({**STRING, "minLength": 2}, STRING),
        ({**STRING, "pattern": "^a"}, STRING),
        ({**INTEGER, "minimum": 0}, INTEGER),
        ({**INTEGER, "exclusiveMaximum": 1}, {**INTEGER, "exclusiveMaximum": 2}),
        ({"multipleOf": 0.3}, {"multipleOf": 0.1}),
        ({**STRING, "enum": ["a"]}, {**STRING, "enum": ["a", "b"]}),
        ({**STRING, "enum": ["a"]}, STRING),
        ({"enum": [1]}, {"enum": [1, True]}),
        (STRING, {"type": ["null", "string"]}),
        ({"oneOf": [STRING, NULL]}, {"anyOf": [NULL, STRING]}),
        ({"anyOf": [STRING, NULL]}, {"anyOf": [INTEGER, NULL, STRING]}),
        ({"not": {"type": "number"}}, {"not": INTEGER}),
        (closed(a=STRING), closed(a=STRING, b=STRING)),
        ({**closed(a=STRING), "required": ["a"]}, closed(a=STRING)),
        ({"additionalProperties": STRING}, {"type": "object"}),
        ({"patternProperties": {"^n": INTEGER}}, {"patternProperties": {"^n": {"type": "number"}}}),
        ({"dependencies": {"a": ["b", "c"]}}, {"dependencies": {"a": ["b"]}}),
        ({"items": STRING, "uniqueItems": True}, {"items": STRING}),
        ({"items": [STRING, NULL]}, {"items": [STRING]}),
        ({**MODERN, "prefixItems": [STRING], "items": False}, {**MODERN, "prefixItems": [STRING]}),
        (tree(INTEGER), tree({"type": "number"})),
    ],
)
def test_json_schema_may_be_widened_but_not_narrowed(narrow, wide):
    assert (outcome("JSON", narrow, wide), outcome("JSON", wide, narrow)) == (OK, INCOMPATIBLE)


@pytest.mark.thorough
@pytest.mark.parametrize("keyword", ["contains", "propertyNames", "if", "unevaluatedProperties"])
def test_change_without_compatibility_rule_is_an_error(keyword):
    def schema(limit, **more):
        field = {"anyOf": [NULL, {keyword: {"$ref": "#/$defs/x"}}]}
        return {**MODERN, **closed(a=field, **more), "$defs": {"x": {"maxLength": limit}}}

    assert outcome("JSON", schema(5), schema(2)) == INVALID
    assert outcome("JSON", schema(5), schema(5, b=STRING)) == OK


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("optional int32 a = 1;", "optional int32 a = 1; required int32 b = 2;", INCOMPATIBLE),
        ("required int32 a = 1;", "", INCOMPATIBLE),
        ("optional int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", OK),
        ("optional int32 a = 1; optional int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }", INCOMPATIBLE),
        ("optional int32 a = 1; oneof o { int32 b = 2; }", "oneof o { int32 a = 1; int32 b = 2; }", INCOMPATIBLE),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", INCOMPATIBLE),
        ("map<string, int32> a = 1;", "map<string, int64> b = 1;", OK),
        ("map<string, int32> a = 1;", "map<string, string> a = 1;", INCOMPATIBLE),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof renamed { int32 a = 1; }", INCOMPATIBLE),
        ("message N {}", "", INCOMPATIBLE),
        ("enum E { A = 0; } optional E a = 1; optional M m = 2;", "optional int32 a = 1; optional M m = 2;", OK),
    ],
)
def test_protobuf_compatibility_follows_confluents_rules(before, after, expected):
    assert outcome("PROTOBUF", *(f'syntax = "proto2"; message M {{ {each} }}' for each in (before, after))) == expected


@pytest.mark.parametrize(
    ("kind", "inner", "types", "outer"),
    [
        ("JSON", '{"type": "%s"}', ("string", "integer"), closed(a={"$ref": "in"})),
        (
            "PROTOBUF",
            "message I { optional %s a = 1; }",
            ("string", "int32"),
            'import "in"; message O { optional I i = 1; }',
        ),
    ],
)
def test_incompatible_change_in_a_referenced_schema_is_rejected(kind, inner, types, outer):
    store = SchemaStore()
    for name in types:
        store.register(name, StoredSchema(kind, inner % name))
    references = [(Reference("in", name, -1),) for name in types]
    assert outcome(kind, outer, outer, store=store, references=references) == INCOMPATIBLE


@pytest.mark.parametrize(
    ("kind", "schema"),
    [
        ("JSON", closed(a={"$ref": "#/nowhere"})),
        ("JSON", {"$ref": "#"}),
        ("JSON", 5),
        ("JSON", {"$schema": 5}),
        ("PROTOBUF", ""),
        ("PROTOBUF", 'import "google/type/nothing.proto";'),
        ("AVRO", ["int", "int"]),
        ("AVRO", {"type": "record", "name": "R", "fields": [{"name": "order-id", "type": "int"}]}),
        ("AVRO", {"type": "record", "name": "R", "fields": [5]}),
    ],
)
def test_an_invalid_schema_is_rejected(kind, schema):
    assert outcome(kind, schema) == INVALID


@pytest.mark.parametrize(
    "text",
    [
        """syntax = "proto3"; package a.b; import "confluent/meta.proto"; import public "google/type/datetime.proto";
        option java_package = "é"; enum E { option allow_alias = true; A = 0; B = 0; reserved 4 to 6; }
        message M { reserved 9, 20 to max; reserved "gone"; map<string, M> by_name = 1; optional E e = 2;
          oneof o { int32 x = 3 [json_name = "y"]; google.type.DateTime at = 4; }
          repeated string s = 5 [(confluent.field_meta) = { tags: "PII" }, deprecated = true]; message N {} }
        service S { rpc Call(stream M) returns (M); }""",
        r"""syntax = "proto2"; message M { required bytes b = 1 [default = "\001\""]; extensions 10 to 20;
          optional string s = 2 [default = "a\nb"]; repeated group G = 3 { optional float f = 4 [default = -inf]; } }
        extend M { optional int32 more = 10; }""",
        'edition = "2023"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; reserved gone; }',
    ],
)
def test_the_text_of_a_descriptor_compiles_to_the_same_descriptor(text):
    descriptor = ProtobufFile(text, {}).descriptor()
    assert ProtobufFile(ProtobufFile(descriptor, {}).canonical_text(), {}).descriptor() == descriptor


def test_dropping_a_property_that_becomes_unevaluated_is_not_accepted():
    after = {**MODERN, "unevaluatedProperties": False}
    assert outcome("JSON", {**after, "properties": {"a": STRING}}, after) == INVALID


def test_a_registry_file_of_an_earlier_release_opens_even_if_a_schema_is_now_invalid():
    schemas = [[1, "AVRO", '["int","int"]'], [2, "AVRO", '"int"', []]]
    store = SchemaStore.from_json(
        {"schemas": schemas, "subjects": {"s": [[1, 1, False]]}, "levels": {}, "level": "FULL"}
    )
    assert store.register("s", StoredSchema("AVRO", '"int"')).schema_id == 2
