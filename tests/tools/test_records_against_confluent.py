"""A records file is read back by Confluent's deserializers as it was written, or is rejected.

Each example draws a schema, a value as JSON text, and what an application must then read. Some values cannot be stored,
and must be rejected. The expected values come from Python's own types, and not from the code under test.
"""

import base64
import json
import math
import struct
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from itertools import count
from typing import Any, NamedTuple

import pytest
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc
from hypothesis import given, settings
from hypothesis import strategies as st

from fencepost.lab import numbered_cluster
from fencepost.lab.errors import LabError
from fencepost.lab.schemas.message_names import with_message
from fencepost.scenario.language.keys.cluster import Topic
from fencepost.scenario.workloads.topic_files import TopicFiles
from fencepost.tools.schemas.registered_schemas import RegisteredSchemas, schema_id_in
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore

pytestmark = [pytest.mark.thorough, pytest.mark.live]

CONTEXT = SerializationContext("orders", MessageField.VALUE)
REJECTED = object()
TEXT = st.text(max_size=4)
INTEGERS = st.one_of(
    st.integers(-9, 9),
    *(st.integers(sign * 2**bits - 2, sign * 2**bits + 2) for bits in (24, 31, 53, 63) for sign in (1, -1)),
)
DOUBLES = st.floats(allow_nan=False, allow_infinity=False)


class Case(NamedTuple):
    schema: Any
    text: str
    expected: Any


class Project:
    """Loads files as `up --from` does, into a registry that Confluent's client reads."""

    def __init__(self, folders, store, url, client):
        self.folders, self.store, self.url, self.client = folders, store, url, client

    def load(self, files, text, message=None):
        """Return the stored value. The first of `files` is the topic's schema."""
        self.store.restore(SchemaStore().to_json())
        self.client.clear_caches()
        self.folder = self.folders.mktemp("project")
        for name, content in {**files, "orders.jsonl": f'{{"value": {text}}}'}.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content), "utf-8")
        paths = {
            "records": self.folder / "orders.jsonl",
            "value-schema": self.folder / with_message(next(iter(files)), message),
        }
        topic = Topic.model_validate({key: str(path) for key, path in paths.items()})
        contents = TopicFiles("orders", topic, numbered_cluster(1, 1))
        (schema,) = contents.schemas
        schema_id = SchemaRegistry(self.url).register(schema.subject, schema.format.upper(), schema.tree)
        (record,) = contents.records({schema.subject: schema_id})
        return record.value

    def check(self, files, case, read):
        if case.expected is REJECTED:
            with pytest.raises(LabError, match=r"orders\.jsonl:1: the value does not match"):
                self.load(files, case.text)
        else:
            assert read(self.load(files, case.text)) == case.expected

    def generated_class(self, file, message):
        """Compile a .proto file as an application's build does."""
        well_known, output = f"{protoc.__file__.rpartition('/')[0]}/_proto", self.folder / "descriptors"
        options = [f"-I{self.folder}", f"-I{well_known}", "--include_imports", f"--descriptor_set_out={output}"]
        assert protoc.main(["protoc", *options, file]) == 0
        pool = descriptor_pool.DescriptorPool()
        for described in descriptor_pb2.FileDescriptorSet.FromString(output.read_bytes()).file:
            pool.Add(described)
        return message_factory.GetMessageClass(pool.FindMessageTypeByName(message))


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    store = SchemaStore()
    with serve_registry(store, "127.0.0.1", 0) as url, sr.SchemaRegistryClient({"url": url}) as client:
        yield Project(tmp_path_factory, store, url, client)


def plain(schema, value, expected=None):
    return Case(schema, json.dumps(value), value if expected is None else expected)


def integer(schema, bits):
    return INTEGERS.map(lambda n: plain(schema, n, n if -(2**bits) <= n < 2**bits else REJECTED))


def double(schema):
    whole = INTEGERS.map(lambda n: plain(schema, n, n if float(n) == n else REJECTED))
    return whole | DOUBLES.map(lambda x: plain(schema, x))


def single(schema):
    def case(x):
        return plain(schema, x, REJECTED if abs(x) > 3.5e38 else struct.unpack("f", struct.pack("f", x))[0])

    return (st.floats(-3.4e38, 3.4e38) | st.just(1e40)).map(case)


def combined(cases, build):
    return REJECTED if any(case.expected is REJECTED for case in cases) else build([case.expected for case in cases])


def array_of(schema, case):
    return Case(schema, f"[{case.text}, {case.text}]", combined([case, case], list))


def object_of(schema, members):
    text = ", ".join(f"{json.dumps(name)}: {case.text}" for name, case in members.items() if case.text)
    return Case(schema, f"{{{text}}}", combined(members.values(), lambda read: dict(zip(members, read, strict=True))))


# --- Avro ---


@st.composite
def avro_decimals(draw):
    scale, places, unscaled = draw(st.integers(0, 4)), draw(st.integers(0, 4)), draw(st.integers(-(10**10), 10**10))
    number = Decimal(unscaled).scaleb(-places)
    schema = {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": scale}
    fits = number == round(number, scale) and abs(number) < 10 ** (12 - scale)
    return Case(schema, draw(st.sampled_from([f"{number}", f'"{number}"'])), number if fits else REJECTED)


@st.composite
def avro_times(draw):
    moment = draw(st.datetimes(datetime(1900, 1, 1), datetime(2200, 1, 1), timezones=st.just(UTC)))  # noqa: DTZ001
    if draw(st.booleans()):
        moment = moment.replace(microsecond=moment.microsecond // 1000 * 1000)
    zone = timezone(timedelta(minutes=draw(st.sampled_from([0, 330, -480]))))
    values = {
        "time": moment.time(),
        "timestamp": moment.astimezone(zone),
        "local-timestamp": moment.replace(tzinfo=None),
    }
    kind, unit = draw(st.sampled_from([*values, "date"])), draw(st.sampled_from(["millis", "micros"]))
    if kind == "date":
        return plain({"type": "int", "logicalType": "date"}, moment.date().isoformat(), moment.date())
    schema = {"type": "int" if (kind, unit) == ("time", "millis") else "long", "logicalType": f"{kind}-{unit}"}
    is_too_fine = unit == "millis" and moment.microsecond % 1000
    return plain(schema, values[kind].isoformat(), REJECTED if is_too_fine else values[kind])


@st.composite
def avro_numeric_unions(draw):
    others = draw(st.sets(st.sampled_from(["null", "int", "float", "string"])))
    union = draw(st.permutations(["double", "long", *sorted(others)]))
    number = draw(INTEGERS | DOUBLES.filter(lambda x: abs(x) < 2**53))
    return plain(union, number, number if -(2**63) <= number < 2**63 or float(number) == number else REJECTED)


UUID = {"type": "string", "logicalType": "uuid"}
AVRO_SCALARS = st.one_of(
    st.booleans().map(lambda value: plain("boolean", value)),
    TEXT.map(lambda value: plain("string", value)),
    st.binary(max_size=3).map(lambda value: plain("bytes", value.decode("latin-1"), value)),
    st.uuids().map(lambda value: plain(UUID, str(value), value)) | TEXT.map(lambda text: plain(UUID, text, REJECTED)),
    integer("int", 31),
    integer("long", 63),
    single("float"),
    double("double"),
    avro_decimals(),
    avro_times(),
    avro_numeric_unions(),
    TEXT.map(lambda value: plain(["null", "bytes", "string"], value)),
)
AVRO_DEFAULTS = [
    ("bytes", "ÿ", b"\xff"),
    (["null", "string"], None, None),
    (["bytes", "null"], "a", b"a"),
    ({"type": "array", "items": "bytes"}, ["a"], [b"a"]),
    ({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, "\x07\xcf", Decimal("19.99")),
    ("double", math.pi, math.pi),
]


@st.composite
def avro_records(draw, files, names, depth=2):
    """Adds each record that is defined in a file of its own to `files`."""
    name, members, fields = f"R{next(names)}", {}, []
    for number in range(draw(st.integers(1, 3))):
        is_nested = depth and draw(st.integers(0, 2)) == 0
        case = draw(avro_records(files, names, depth - 1) if is_nested else AVRO_SCALARS)
        if is_nested and draw(st.booleans()):
            files[f"{case.schema['name']}.avsc"] = case.schema
            case = case._replace(schema=case.schema["name"])
        match draw(st.sampled_from(["plain", "array", "map", "optional"])):
            case "array":
                case = array_of({"type": "array", "items": case.schema}, case)
            case "map":
                case = object_of({"type": "map", "values": case.schema}, {draw(TEXT): case})
            case "optional" if not isinstance(case.schema, list):
                case = case._replace(schema=["null", case.schema])
        members[f"f{number}"] = case
        fields.append({"name": f"f{number}", "type": case.schema})
    schema, default, expected = draw(st.sampled_from(AVRO_DEFAULTS))
    members["omitted"] = Case(schema, "", expected)
    fields.append({"name": "omitted", "type": schema, "default": default})
    return object_of({"type": "record", "name": name, "namespace": "shop", "fields": fields}, members)


@settings(max_examples=150, derandomize=True, deadline=None)
@given(st.data())
def test_avro_record_is_read_as_written_or_rejected(project, data):
    files = {}
    case = data.draw(avro_records(files, count()))
    project.check(
        {"order.avsc": case.schema, **files}, case, lambda value: AvroDeserializer(project.client)(value, CONTEXT)
    )


# --- Protobuf ---

PROTOBUF_SCALARS = st.one_of(
    st.booleans().map(lambda value: plain("bool", value)),
    TEXT.map(lambda value: plain("string", value)),
    st.binary(max_size=4).map(lambda value: plain("bytes", base64.b64encode(value).decode(), value)),
    integer("int32", 31),
    integer("sint64", 63),
    integer("int64", 63).map(lambda case: case._replace(text=f'"{case.text}"')),
    integer("sfixed64", 63).map(lambda case: case._replace(text=f"{case.text}.0")),
    single("float"),
    double("double"),
    st.sampled_from(
        [
            plain("common.Size", "L", 1),
            *(plain("common.Size", value, REJECTED) for value in ("XL", 1.5, True)),
            plain("bytes", "tea time!", REJECTED),
            plain("double", True, REJECTED),
            plain("int32", 1.5, REJECTED),
        ]
    ),
)
SIZE = 'syntax = "proto3"; package common; enum Size { S = 0; L = 1; }'


@st.composite
def protobuf_messages(draw, name, depth=1):
    members, lines = {}, []
    for number in range(1, draw(st.integers(1, 4)) + 1):
        if depth and draw(st.integers(0, 3)) == 0:
            case = draw(protobuf_messages(f"M{number}", depth - 1))
            lines.append(case.schema)
            case = case._replace(schema=f"M{number}")
        else:
            case = draw(PROTOBUF_SCALARS)
        match draw(st.sampled_from(["plain", "repeated", "map"])):
            case "repeated":
                case = array_of(f"repeated {case.schema}", case)
            case "map":
                case = object_of(f"map<string, {case.schema}>", {draw(TEXT): case})
        members[f"field_{number}"] = case
        lines.append(f"{case.schema} field_{number} = {number};")
    return object_of(f"message {name} {{ {' '.join(lines)} }}", members)


def python_value(value):
    if hasattr(value, "DESCRIPTOR"):
        return {field.name: python_value(getattr(value, field.name)) for field in value.DESCRIPTOR.fields}
    if hasattr(value, "items"):
        return {key: python_value(child) for key, child in value.items()}
    return [python_value(element) for element in value] if hasattr(value, "append") else value


@settings(max_examples=60, derandomize=True, deadline=None)
@given(protobuf_messages("Order"))
def test_protobuf_record_is_read_as_written_or_rejected(project, case):
    def read(value):
        order = project.generated_class("shop/v1/order.proto", "shop.v1.Order")
        message = ProtobufDeserializer(order, None, project.client)(value, CONTEXT)
        written = ProtobufSerializer(order, project.client, {"auto.register.schemas": False})(message, CONTEXT)
        assert written[:6] == value[:6], "the serializer finds the schema"
        return python_value(message)

    schema = f'syntax = "proto3"; package shop.v1; import public "common/size.proto"; {case.schema}'
    project.check({"shop/v1/order.proto": schema, "common/size.proto": SIZE}, case, read)


NESTED = """syntax = "proto3"; import "a.proto"; import "b.proto";
message Order { map<string, A> tags = 1; B b = 2; message Placed { string item = 1; } message Paid {} }"""
IMPORTS = {f"{name.lower()}.proto": f'syntax = "proto3"; message {name} {{}}' for name in "AB"}


@pytest.mark.parametrize("registers", [False, True])
def test_nested_message_after_a_map_has_the_indexes_of_confluents_serializer(project, registers):
    project.load({"order.proto": NESTED, **IMPORTS}, "{}")
    placed = project.generated_class("order.proto", "Order.Placed")
    written = ProtobufSerializer(placed, project.client, {"auto.register.schemas": registers})(
        placed(item="tea"), CONTEXT
    )
    schema = RegisteredSchemas(project.url).by_id(schema_id_in(written))
    assert (schema.message_of(written), schema.decode(written)) == ("Order.Placed", '{"item":"tea"}')
    assert schema.encode('{"item": "tea"}', "Placed") == written
    assert project.store.versions("orders-value") == [1]


SHOP = """syntax = "proto3"; package shop.v1; enum State { NEW = 0; } message Money { int32 cents = 1; }
message Order { map<string, Money> prices = 1; string item = 2; message Line { string item = 3; } }"""


@pytest.mark.parametrize(("name", "full_name"), [("Order", "shop.v1.Order"), ("Order.Line", "shop.v1.Order.Line")])
def test_named_message_is_stored_as_confluents_serializer_writes_it(project, name, full_name):
    stored = project.load({"shop.proto": SHOP}, '{"item": "tea"}', name)
    generated = project.generated_class("shop.proto", full_name)
    assert stored == ProtobufSerializer(generated, project.client)(generated(item="tea"), CONTEXT)
    assert ProtobufDeserializer(generated, None, project.client)(stored, CONTEXT).item == "tea"


def test_text_with_a_map_field_is_numbered_as_confluents_parser_does(project):
    project.load({"order.proto": NESTED, **IMPORTS}, "{}")
    references = [sr.SchemaReference(name, name, 1) for name in IMPORTS]
    schema_id = project.client.register_schema("as-text", sr.Schema(NESTED, "PROTOBUF", references))
    project.client.clear_caches()
    written = RegisteredSchemas(project.url).by_id(schema_id).encode('{"item": "tea"}', "Placed")
    placed = project.generated_class("order.proto", "Order.Placed")
    assert written[5:8] == bytes([4, 0, 0])
    assert ProtobufDeserializer(placed, None, project.client)(written, CONTEXT).item == "tea"


# --- JSON Schema ---

JSON_SCALARS = st.one_of(
    INTEGERS.map(lambda n: plain({"type": "integer", "minimum": 0}, n, n if n >= 0 else REJECTED)),
    DOUBLES.map(lambda x: plain({"type": "number"}, x)),
    TEXT.map(lambda text: plain({"type": "string", "maxLength": 3}, text, text if len(text) <= 3 else REJECTED)),
    st.booleans().map(lambda value: plain({"type": ["boolean", "null"]}, value)),
)


@st.composite
def json_objects(draw, files, folder, site, depth=2):
    """Adds each schema that has a file of its own to `files`. With a `site`, each file has an `$id`."""
    members = {}
    for number in range(draw(st.integers(1, 2))):
        step = draw(st.sampled_from([None, "", "./", "common/", "../"]))
        inner = folder.rpartition("/")[0] if step == "../" else f"{folder}/common" if step == "common/" else folder
        case = draw(json_objects(files, inner, site, depth - 1) if depth and draw(st.booleans()) else JSON_SCALARS)
        if step is not None:
            name = f"part{len(files)}.json"
            files[f"{inner}/{name}"] = {"$id": f"{site}/{inner}/{name}", **case.schema} if site else case.schema
            case = case._replace(schema={"$ref": step + name})
        members[f"f{number}"] = array_of({"items": case.schema}, case) if draw(st.booleans()) else case
    return object_of({"type": "object", "properties": {name: case.schema for name, case in members.items()}}, members)


@settings(max_examples=60, derandomize=True, deadline=None)
@given(st.data(), st.sampled_from(["", "schema://shop", "file:///shop"]))
def test_json_record_is_read_as_written_or_rejected(project, data, site):
    files, folder = {}, "a/b/c/d"
    case = data.draw(json_objects(files, folder, site))
    root = {"$id": f"{site}/{folder}/order.json", **case.schema} if site else case.schema
    read = JSONDeserializer(None, schema_registry_client=project.client)
    project.check({f"{folder}/order.json": root, **files}, case, lambda value: read(value, CONTEXT))
