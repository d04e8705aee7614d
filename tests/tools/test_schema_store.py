"""The registry follows Confluent's rules: IDs, versions, compatibility levels, deletion, error codes."""

from __future__ import annotations

import json
from typing import Any

import pytest
from starlette.testclient import TestClient

from fencepost.tools.schemas import registry_store
from fencepost.tools.schemas.comparison import SchemaSource
from fencepost.tools.schemas.compatibility import reading_problems
from fencepost.tools.schemas.registry_server import make_app
from fencepost.tools.schemas.registry_store import Reference, SchemaStore, StoredSchema


def record(*fields: str) -> str:
    return f'{{"type": "record", "name": "R", "fields": [{", ".join(fields)}]}}'


ID = '{"name": "id", "type": "int"}'
NOTE = '{"name": "note", "type": "string"}'
NOTE_WITH_DEFAULT = '{"name": "note", "type": "string", "default": ""}'


@pytest.mark.parametrize(
    ("reader", "writer", "is_readable"),
    [
        ('"long"', '"int"', True),
        ('"int"', '"long"', False),
        ('"bytes"', '"string"', True),
        ('["null", "long"]', '"int"', True),
        ('"int"', '["null", "int"]', False),
        ('["null", "int"]', '["int"]', True),
        (record(ID), record(ID, NOTE), True),
        (record(ID, NOTE), record(ID), False),
        (record(ID, NOTE_WITH_DEFAULT), record(ID), True),
        (record('{"name": "key", "aliases": ["id"], "type": "int"}'), record(ID), True),
        (record('{"name": "id", "type": "string"}'), record(ID), False),
        ('{"type": "array", "items": "long"}', '{"type": "array", "items": "int"}', True),
        ('{"type": "map", "values": "int"}', '{"type": "map", "values": "long"}', False),
        (
            '{"type": "enum", "name": "E", "symbols": ["A"]}',
            '{"type": "enum", "name": "E", "symbols": ["A", "B"]}',
            False,
        ),
        (
            '{"type": "enum", "name": "E", "symbols": ["A"], "default": "A"}',
            '{"type": "enum", "name": "E", "symbols": ["A", "B"]}',
            True,
        ),
        ('{"type": "fixed", "name": "F", "size": 4}', '{"type": "fixed", "name": "F", "size": 5}', False),
        (record(ID).replace('"R"', '"S"'), record(ID), False),
        (record(ID).replace('"R"', '"S", "aliases": ["R"]'), record(ID), True),
        (record(ID).replace('"R"', '"there.R"'), record(ID), True),
        (record('{"name": "next", "type": ["null", "R"]}'), record('{"name": "next", "type": ["null", "R"]}'), True),
    ],
)  # fmt: skip
def test_avro_schema_resolution_follows_the_specification(reader: str, writer: str, is_readable: bool) -> None:
    assert (reading_problems("AVRO", SchemaSource(reader), SchemaSource(writer)) == []) is is_readable


def proto(fields: str, name: str = "M") -> str:
    return f'syntax = "proto3"; message {name} {{ {fields} }}'


@pytest.mark.parametrize(
    ("reader", "writer", "is_readable"),
    [
        (proto("int64 a = 1;"), proto("int32 a = 1;"), True),
        (proto("string a = 1;"), proto("int32 a = 1;"), False),
        (proto("int32 b = 2;"), proto("int32 a = 1;"), True),
        (proto("repeated int32 a = 1;"), proto("int32 a = 1;"), True),
        (proto("repeated int32 a = 1;"), proto("optional int32 a = 1;"), False),
        (proto("int32 a = 1;"), proto("repeated int32 a = 1;"), False),
        (proto("repeated string a = 1;"), proto("string a = 1;"), True),
        (proto("int32 a = 1;", "N"), proto("int32 a = 1;"), False),
    ],
)
def test_protobuf_fields_keep_number_and_encoding(reader: str, writer: str, is_readable: bool) -> None:
    assert (reading_problems("PROTOBUF", SchemaSource(reader), SchemaSource(writer)) == []) is is_readable


@pytest.mark.parametrize(
    ("reader", "writer", "is_readable"),
    [
        ('{"type": "number"}', '{"type": "integer"}', True),
        ('{"type": "integer"}', '{"type": "number"}', False),
        ('{"type": "object", "required": ["a"]}', '{"type": "object"}', True),  # Confluent ignores undeclared names
        ('{"properties": {"a": {}}, "required": ["a"]}', '{"properties": {"a": {}}}', False),
        ('{"type": "object"}', '{"type": "object", "required": ["a"]}', True),
        ('{"required": ["a"], "properties": {"a": {"default": 1}}}', '{"properties": {"a": {}}}', True),
        ('{"additionalProperties": false}', '{"properties": {"a": {}}}', False),
        ('{"properties": {"a": {"type": "string"}}}', '{"properties": {}}', False),
        ('{"properties": {"a": {"type": "string"}}}', '{"additionalProperties": false}', True),
        ('{"properties": {"a": {}}}', '{"type": "object"}', True),
        ('{"properties": {"a": {}}}', "{}", False),  # a change of type for Confluent
        ('{"properties": {"a": {"type": "string"}}}', '{"properties": {"a": {"type": "null"}}}', False),
    ],
)
def test_json_object_compatibility_checks_types_and_properties(reader: str, writer: str, is_readable: bool) -> None:
    assert (reading_problems("JSON", SchemaSource(reader), SchemaSource(writer)) == []) is is_readable


class Client:
    """Sends requests to a registry in this process."""

    def __init__(self, on_change=None, store=None) -> None:
        self.changes: list[dict[str, Any]] = []
        on_change = on_change or self.changes.append
        self.http = TestClient(make_app(store or SchemaStore(), on_change))

    def request(self, method: str, path: str, body: object = None, status: int = 200) -> Any:
        response = self.http.request(method, path, json=body)
        assert response.status_code == status, response.text
        return response.text if path.endswith("/schema") else response.json()

    def register(self, subject: str, schema: str, status: int = 200) -> Any:
        return self.request("POST", f"/subjects/{subject}/versions", {"schema": schema}, status)


def test_schema_has_one_id_and_subjects_have_own_versions() -> None:
    client = Client()
    assert client.register("a-value", record(ID))["id"] == 1
    assert client.register("a-value", record(ID, NOTE_WITH_DEFAULT))["id"] == 2
    assert client.register("a-value", record(ID).replace(" ", ""))["version"] == 1
    assert client.register("b-value", record(ID, NOTE_WITH_DEFAULT))["id"] == 2
    assert client.request("GET", "/subjects") == ["a-value", "b-value"]
    assert client.request("GET", "/subjects/a-value/versions") == [1, 2]
    assert client.request("GET", "/subjects/a-value/versions/latest")["id"] == 2
    assert json.loads(client.request("GET", "/schemas/ids/1?subject=a-value")["schema"]) == json.loads(record(ID))
    assert client.request("GET", "/schemas/ids/2/versions") == [
        {"subject": "a-value", "version": 2},
        {"subject": "b-value", "version": 1},
    ]
    assert client.request("POST", "/subjects/a-value?normalize=false", {"schema": record(ID)})["version"] == 1
    assert client.request("GET", "/schemas/types") == ["AVRO", "JSON", "PROTOBUF"]


@pytest.mark.parametrize(
    ("query", "listed"),
    [
        ("", "a1 a2 b1"),
        ("subjectPrefix=b", "b1"),
        ("subjectPrefix=:*:a", "a1 a2"),
        ("subjectPrefix=z", ""),
        ("latestOnly=true", "a2 b1"),
        ("deleted=true", "a1 a2 a3 b1 c1"),
        ("deleted=true&latestOnly=true", "a3 b1 c1"),
        ("offset=1&limit=1", "a2"),
        ("offset=1&limit=0", "a2 b1"),
        ("latestOnly=true&offset=1&limit=-1", "b1"),
    ],
)
def test_schemas_are_listed_by_subject_and_version(query: str, listed: str) -> None:
    client = Client()
    for subject, schema in (("b", '"int"'), ("a", '"int"'), ("a", '"long"'), ("a", '"double"'), ("c", '"int"')):
        client.register(subject, schema)
    client.request("DELETE", "/subjects/a/versions/3")
    client.request("DELETE", "/subjects/c")
    paths = [f"/subjects/{subject}/versions/{number}?deleted=true" for subject, number in listed.split()]
    assert client.request("GET", f"/schemas?{query}") == [client.request("GET", path) for path in paths]


@pytest.mark.parametrize("path", ["/config", "/config/s"])
def test_config_that_was_read_can_be_written_back(path: str) -> None:
    client = Client()
    client.request("PUT", path, {"compatibility": "FULL", "normalize": True})
    read = client.request("GET", path)
    assert client.request("PUT", path, read) == {"compatibility": "FULL", "normalize": True}
    assert client.request("GET", path) == read
    for edit, level in (({"compatibilityLevel": "NONE"}, "NONE"), ({"compatibility": "FORWARD"}, "FORWARD")):
        client.request("PUT", path, read | edit)
        assert client.request("GET", path)["compatibilityLevel"] == level
    assert client.request("PUT", path, {"compatibilityLevel": "SOME"}, 422)["error_code"] == 42203


def test_avro_union_names_the_type_that_it_cannot_read() -> None:
    (problem,) = reading_problems("AVRO", SchemaSource('["null", "string"]'), SchemaSource(record(ID)))
    assert problem.reason == "no branch of the reader's union can read R"


def test_equivalent_avro_schemas_are_the_same_version() -> None:
    client = Client()
    client.register("s", '{"type": "record", "name": "R", "namespace": "x", "fields": [{"name": "id", "type": "int"}]}')
    same = '{"fields": [{"type": {"type": "int"}, "name": "id"}], "name": "x.R", "type": "record"}'
    assert client.request("POST", "/subjects/s", {"schema": same})["version"] == 1
    assert client.register("s", same)["version"] == 1


def test_schema_endpoints_return_the_raw_text() -> None:
    client = Client()
    text = 'syntax = "proto3"; message M { }'
    client.request("POST", "/subjects/s/versions", {"schema": text, "schemaType": "PROTOBUF"})
    assert client.request("GET", "/subjects/s/versions/1/schema") == text
    assert client.request("GET", "/schemas/ids/1/schema") == text
    assert client.request("GET", "/schemas/ids/1/subjects") == ["s"]


@pytest.mark.parametrize(
    ("level", "adding", "removing"),
    [
        ("NONE", 200, 200),
        ("BACKWARD", 409, 200),
        ("FORWARD", 200, 409),
        ("FULL", 409, 409),
        ("FULL_TRANSITIVE", 409, 409),
    ],
)
def test_compatibility_level_decides_which_changes_are_accepted(level: str, adding: int, removing: int) -> None:
    client = Client()
    assert client.request("PUT", "/config", {"compatibility": level}) == {"compatibility": level}
    client.register("adding", record(ID))
    client.register("removing", record(ID, NOTE))
    body = {"schema": record(ID, NOTE)}
    result = client.request("POST", "/compatibility/subjects/adding/versions/latest?verbose=true", body)
    assert result["is_compatible"] is (adding == 200)
    assert client.request("POST", "/compatibility/subjects/new/versions/latest", body) == {"is_compatible": True}
    client.register("adding", record(ID, NOTE), adding)
    client.register("removing", record(ID), removing)


def test_transitive_level_checks_every_version() -> None:
    client = Client()
    client.register("s", record(ID))
    client.register("s", record(ID, NOTE_WITH_DEFAULT))
    client.request("PUT", "/config/s", {"compatibility": "BACKWARD_TRANSITIVE"})
    client.register("s", record(ID, NOTE), 409)
    client.request("PUT", "/config/s", {"compatibility": "BACKWARD"})
    client.register("s", record(ID, NOTE))
    assert client.request("GET", "/config/s") == {"compatibilityLevel": "BACKWARD"}
    client.request("DELETE", "/config/s")
    assert client.request("GET", "/config/s", status=404)["error_code"] == 40408
    assert client.request("GET", "/config/s?defaultToGlobal=true") == {"compatibilityLevel": "BACKWARD"}


def test_permanent_delete_requires_soft_delete() -> None:
    client = Client()
    for schema in (record(ID), record(ID, NOTE_WITH_DEFAULT)):
        client.register("s", schema)
    assert client.request("DELETE", "/subjects/s/versions/1?permanent=true", status=404)["error_code"] == 40407
    assert client.request("DELETE", "/subjects/s/versions/1") == 1
    assert client.request("DELETE", "/subjects/s/versions/1", status=404)["error_code"] == 40406
    assert client.request("GET", "/subjects/s/versions") == [2]
    assert client.request("GET", "/subjects/s/versions?deleted=true") == [1, 2]
    assert client.request("DELETE", "/subjects/s/versions/1?permanent=true") == 1
    assert client.request("DELETE", "/subjects/s?permanent=true", status=404)["error_code"] == 40405
    assert client.request("DELETE", "/subjects/s") == [2]
    assert client.request("DELETE", "/subjects/s", status=404)["error_code"] == 40404
    assert client.request("GET", "/subjects") == []
    assert client.register("s", record(ID))["version"] == 3
    assert client.request("GET", "/schemas/ids/2")["schema"]


@pytest.mark.parametrize(
    ("method", "path", "body", "code"),
    [
        ("GET", "/subjects/none/versions", None, 40401),
        ("GET", "/subjects/s/versions/9", None, 40402),
        ("GET", "/subjects/s/versions/x", None, 42202),
        ("GET", "/schemas/ids/99", None, 40403),
        ("POST", "/subjects/s", {"schema": '"string"'}, 40403),
        ("POST", "/subjects/s/versions", {"schema": "{"}, 42201),
        ("POST", "/subjects/s/versions", {"schema": "{}", "schemaType": "XML"}, 42201),
        ("POST", "/subjects/s/versions", {"schema": '"int"', "references": [{}]}, 42201),
        ("POST", "/subjects/s/versions", [], 42201),
        ("PUT", "/config", {"compatibility": "SOME"}, 42203),
        ("GET", "/nowhere", None, 404),
    ],
)
def test_errors_have_confluents_codes(method: str, path: str, body: object, code: int) -> None:
    client = Client()
    client.register("s", record(ID))
    response = client.request(method, path, body, status=code if code < 1000 else code // 100)
    assert response["error_code"] == code
    assert len(client.changes) == 1


ADDRESS = '{"type": "record", "name": "Address", "namespace": "x", "fields": [{"name": "city", "type": "string"}]}'
PERSON = '{"type": "record", "name": "Person", "namespace": "x", "fields": [{"name": "home", "type": "Address"}]}'


@pytest.mark.thorough
def test_schema_may_reference_other_schemas() -> None:
    client = Client()
    client.register("address", ADDRESS)
    rejected = client.register("person", PERSON, 422)
    assert (rejected["error_code"], "x.Address" in rejected["message"]) == (42201, True)
    references = [{"name": "x.Address", "subject": "address", "version": 1}]
    body = {"schema": PERSON, "references": references}
    assert client.request("POST", "/subjects/person/versions", body)["id"] == 2
    assert client.request("POST", "/subjects/person", body)["version"] == 1
    assert client.request("GET", "/schemas/ids/2")["references"] == references
    assert client.request("GET", "/subjects/address/versions/1/referencedby") == [2]
    assert client.request("DELETE", "/subjects/address/versions/1", status=422)["error_code"] == 42206
    client.register("address", ADDRESS.replace('"string"', '["string", "null"]'))
    client.request("PUT", "/config/address", {"compatibility": "NONE"})
    assert client.request("DELETE", "/subjects/address", status=422)["error_code"] == 42206
    assert client.request("GET", "/subjects/address/versions") == [1, 2]
    assert SchemaStore.from_json(json.loads(json.dumps(client.changes[-1]))).to_json() == client.changes[-1]
    gone = [{**references[0], "version": 9}]
    missing = client.request("POST", "/subjects/person/versions", {"schema": PERSON, "references": gone}, status=422)
    assert 'No schema reference found for subject "address" and version 9' in missing["message"]


def test_compatibility_check_follows_references() -> None:
    client = Client()
    client.register("address", ADDRESS)
    client.request("PUT", "/config/address", {"compatibility": "NONE"})
    client.register("address", ADDRESS.replace('"string"', '"int"'))
    body = {"schema": PERSON, "references": [{"name": "x.Address", "subject": "address", "version": 1}]}
    client.request("POST", "/subjects/person/versions", body)
    body["references"] = [{"name": "x.Address", "subject": "address", "version": 2}]
    rejected = client.request("POST", "/subjects/person/versions", body, status=409)
    assert "/home/city: the reader's type int cannot read the writer's string" in rejected["message"]


def test_failed_save_returns_an_error_and_rolls_back() -> None:
    def fail_to_save(_: SchemaStore) -> None:
        raise OSError(28, "No space left on device")

    client = Client(fail_to_save)
    content = client.register("s", record(ID), 500)
    assert content["error_code"] == 50001
    assert client.request("GET", "/subjects") == []
    assert "No space left" in content["message"]


def test_store_round_trips_through_json() -> None:
    client = Client()
    client.register("s", record(ID))
    client.request("PUT", "/config/s", {"compatibility": "none"})
    kept = json.loads(json.dumps(client.changes[-1]))
    store = SchemaStore.from_json(kept)
    assert store.to_json() == kept
    assert store.level("s") == "NONE"
    assert store.versions("s") == [1]


def named(name, field_type="int"):
    return json.dumps({"type": "record", "name": name, "fields": [{"name": "item", "type": field_type}]})


def test_requests_do_not_parse_or_visit_other_subjects(monkeypatch):
    store = SchemaStore()
    for number in range(20):
        store.register(f"s{number}", StoredSchema("AVRO", named(f"R{number}")))
    store.register("s0", StoredSchema("AVRO", named("R0")))
    seen, identity, versions = [], registry_store._identity, store._versions
    monkeypatch.setattr(registry_store, "_identity", lambda *args: seen.append(args[1]) or identity(*args))
    monkeypatch.setattr(store, "_versions", lambda *args: seen.append(args[0]) or versions(*args))
    schema = StoredSchema("AVRO", named("R19"))
    assert store.register("copy", schema).schema_id == store.find("s19", schema).schema_id == 20
    assert store.uses(20) == [("copy", 1), ("s19", 1)]
    assert store.delete_subject("s19", permanent=False) == [1]
    assert all(text == "copy" or "19" in text for text in seen)


def test_restored_store_finds_schemas_and_their_referrers():
    original = SchemaStore()
    original.register("item", StoredSchema("AVRO", named("Item")))
    order = StoredSchema("AVRO", named("Order", "Item"), (Reference("Item", "item", 1),))
    original.register("order", order)
    store = SchemaStore.from_json(original.to_json())
    assert store.by_guid(original.schema(2).guid) == original.schema(2)
    assert (store.find("order", order).schema_id, store.referring("item", 1)) == (2, [2])
    for subject in ("order", "item"):
        store.delete_subject(subject, permanent=False)
        store.delete_subject(subject, permanent=True)
    store.register("item", StoredSchema("AVRO", named("Item", "string")))
    assert store.referring("item", 1) == []
    assert store.register("order", order).schema_id == 2


def test_repeated_registration_is_not_saved_again():
    saved = []
    client = TestClient(make_app(SchemaStore(), saved.append))
    for _ in range(2):
        assert client.post("/subjects/s/versions", json={"schema": named("R")}).json()["id"] == 1
    assert len(saved) == 1
