"""`fencepost test --from` and `--records`."""

import io
import json
import subprocess
import sys
from datetime import UTC, datetime
from decimal import Decimal

import fastavro
import pytest

from fencepost.base.trace.events import LogCompacted, LogStartMoved
from fencepost.lab.errors import LabError
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.programs.program import Verify
from fencepost.scenario.workloads.topic_files import read_topic_schema
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.recording.topic_schemas import TopicSchemas
from fencepost.service.result import Profile
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
from fencepost.service.suite.options import make_service
from fencepost.service.suite.program_keys import program_keys
from fencepost.service.suite.schedules import load_suite, parse_schedule
from fencepost.service.suite.settings_file import read_settings
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore

LEADER_LOSS = STANDARD_SUITE / "02-leader-loss.yaml"
FIRST_ID = 123_456_000
ORDERS = '{"key": "a", "value": {"id": 1, "price": 1.10}, "headers": {"via": "web", "none": null}}\n{"value": "x{id}"}'
SCHEMA = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    ],
}
AVRO_ORDER = '{"value": {"id": 1, "price": 12345678901234567890.1, "at": "2026-01-02T03:04:05Z"}}'


def service(folder, cluster=None, orders=ORDERS, **values):
    (folder / "orders.jsonl").write_text(orders)
    (folder / "order.avsc").write_text(json.dumps(SCHEMA))
    if cluster is not None:
        (folder / "dev.yaml").write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": cluster}))
        values["from"] = "dev.yaml"
    (folder / "test.yaml").write_text(json.dumps({"run": ["app"], "input": "orders", "output": "invoices", **values}))
    settings, unused = read_settings(folder / "test.yaml"), []
    settings.read_project()
    client = program_keys(settings, unused.append)
    options = {"topics": values.get("topic", ()), "broker_configs": values.get("broker-config")}
    return make_service(client, [], project=settings.project, unused=unused, **options)


def inputs(tested, count=2, *registry):
    records = RecordFormat(Verify.model_validate(tested.client["verify"]), FIRST_ID, *registry)
    return [(record.key, record.value, record.headers) for record in map(records.make, range(count))]


def test_records_keep_their_keys_headers_and_digits(tmp_path):
    assert inputs(service(tmp_path, records="orders.jsonl")) == [
        (b"a", b'{"id":123456000,"price":1.10}', (("via", b"web"), ("none", None))),
        (None, b"x123456001", ()),
    ]


def test_records_may_have_bare_placeholders(tmp_path):
    orders = '{"key": {n}, "value": {"order": {id}}, "headers": {"trace": "t-{id}"}}'
    tested = service(tmp_path, orders=orders, records="orders.jsonl")
    assert inputs(tested, 1) == [(b"0", b'{"order":123456000}', (("trace", b"t-123456000"),))]


def test_key_and_header_settings_replace_those_of_the_records(tmp_path):
    tested = service(tmp_path, records="orders.jsonl", key="k{n}", header={"via": "test"}, id="header:none")
    ((key, _, headers),) = inputs(tested, 1)
    assert (key, headers) == (b"k0", (("via", b"test"), ("none", b"123456000")))


@pytest.mark.parametrize(
    ("orders", "settings", "problem"),
    [
        ('{"value": 1}\n{"id": {id}}', {}, "orders.jsonl:2: "),
        ("\n", {}, "has no records"),
        ('{"value": {"order": 1}}', {}, "The input has no ID"),
        (ORDERS, {"ordered": True}, "without a key have no order"),
        (ORDERS, {"template": "{id}"}, "either records, or templates"),
    ],
)
def test_unusable_records_are_rejected(tmp_path, orders, settings, problem):
    with pytest.raises(LabError, match=problem):
        inputs(service(tmp_path, orders=orders, records="orders.jsonl", **settings))


def test_each_input_topic_may_have_its_own_records(tmp_path):
    topics = {"orders": {"template": "o{id}"}, "payments": {"records": "orders.jsonl"}}
    assert [key for key, _, _ in inputs(service(tmp_path, inputs=topics))] == [b"123456000", b"a"]


def test_records_of_the_input_topic_are_its_templates_unless_it_has_others(tmp_path):
    cluster = {"topics": {"orders": {"records": "orders.jsonl"}}}
    implied, replaced = service(tmp_path, cluster), service(tmp_path, cluster, template="t{id}")
    assert (inputs(implied)[0][0], implied.ignored_configs) == (b"a", [])
    assert inputs(replaced)[0][1] == b"t123456000"
    assert "The records that dev.yaml gives orders are not written" in replaced.ignored_configs[0]


@pytest.mark.thorough
def test_every_schedule_gets_the_topics_and_configs_of_the_file(tmp_path):
    topics = {
        "orders": {"partitions": 3, "records": "orders.jsonl"},
        "invoices": {"partitions": 5, "config": {"max.message.bytes": 5000}},
        "customers": {"partitions": 4, "records": 7},
    }
    cluster = {"version": "4.0", "config": {"num.partitions": 7, "message.max.bytes": 9000}, "topics": topics}
    tested = service(tmp_path, cluster, topic=["orders:6", "customers"], **{"broker-config": {"num.partitions": "8"}})
    for schedule in load_suite():
        bound = make_plan(schedule.bind(tested)).scenario.cluster
        found = {name: (bound.topics[name].partitions, bound.topics[name].records) for name in topics}
        assert found == {"orders": (6, 0), "invoices": (5, 0), "customers": (4, 7)}
        assert bound.topics["invoices"].config["max.message.bytes"] == "5000"
        assert (bound.version, bound.config["num.partitions"], bound.config["message.max.bytes"]) == (
            "4.0",
            "8",
            "9000",
        )
    assert tested.ignored_configs == []


def test_every_key_that_the_schedules_replace_is_named(tmp_path):
    topics = {"orders": {"replication-factor": 1}, "invoices": {"records": 5}}
    cluster = {"brokers": 1, "security": "sasl", "config": {"default.replication.factor": 1}, "topics": topics}
    tested = service(tmp_path, cluster)
    replaced, unwritten = tested.ignored_configs
    assert replaced.endswith(": brokers, security, config/default.replication.factor, topics/orders/replication-factor")
    assert "gives invoices are not written" in unwritten
    assert tested.broker_configs == {}


def test_configs_on_which_a_fault_depends_stay_as_in_the_schedules(tmp_path):
    config = {"min.insync.replicas": 1, "offsets.topic.num.partitions": 50, "transaction.state.log.num.partitions": 1}
    topics = {"orders": {"config": {"min.insync.replicas": 2}}, "invoices": {"config": {"min.insync.replicas": 1}}}
    tested = service(tmp_path, {"config": config, "topics": topics})
    bound = parse_schedule(LEADER_LOSS, schedule_text(LEADER_LOSS)).bind(tested)["cluster"]
    assert (bound["config"]["min.insync.replicas"], bound["config"]["offsets.topic.num.partitions"]) == (2, 1)
    assert bound["topics"]["invoices"]["config"] == {"min.insync.replicas": "2"}
    (replaced,) = tested.ignored_configs
    assert replaced.endswith(
        ": config/min.insync.replicas, config/offsets.topic.num.partitions, topics/invoices/config/min.insync.replicas"
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("of_brokers", "of_topic"),
    [
        ({}, {"cleanup.policy": "compact"}),
        ({}, {"retention.ms": 1000}),
        ({}, {"cleanup.policy": "compact,delete", "retention.bytes": 1}),
        ({"log.retention.ms": 1000}, {}),
    ],
)
def test_retention_and_compaction_delete_no_output(tmp_path, of_brokers, of_topic):
    config = {"log.cleaner.backoff.ms": 200, "log.retention.check.interval.ms": 200, **of_brokers}
    topic = {"config": {"segment.ms": 500, "min.cleanable.dirty.ratio": "0.01", **of_topic}}
    tested = service(tmp_path, {"config": config, "topics": {"invoices": topic}})
    cluster = parse_schedule(LEADER_LOSS, schedule_text(LEADER_LOSS)).bind(tested)["cluster"]
    assert cluster["topics"]["invoices"]["config"] == topic["config"]
    writer = {"produce": "invoices", "rate": "5/s", "keys": 1}
    plan = make_plan({"lab": "v2", "name": "kept", "duration": "5s", "cluster": cluster, "clients": {"app": writer}})
    trace = run_in_simulation(plan, 1, "").trace
    assert not [traced for traced in trace if isinstance(traced.event, LogStartMoved | LogCompacted)]
    (note,) = tested.ignored_configs
    assert "Retention and compaction are paused" in note


def test_schemas_of_the_file_need_the_registry(tmp_path):
    with pytest.raises(LabError, match="has schemas, which need the registry"):
        service(tmp_path, {"topics": {"orders": {"value-schema": "order.avsc"}}}, registry=False)


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("source", ["project file", "option", "option without a registry"])
def test_avro_input_has_the_written_values_and_output_reads_alike(tmp_path, source):
    has_registry = source != "option without a registry"
    with serve_registry(SchemaStore(), "127.0.0.1", 0) as url:
        if source == "project file":
            topic = {"value-schema": "order.avsc", "records": "orders.jsonl"}
            tested = service(tmp_path, {"topics": {"orders": topic}}, AVRO_ORDER)
            schema_id = SchemaRegistry(url).register("orders-value", "AVRO", SchemaTree(json.dumps(SCHEMA)))
            stated = read_topic_schema("orders-value", str(tmp_path / "order.avsc"))
            schemas = TopicSchemas(url, {"orders-value": schema_id}, [stated])
        else:
            tested, schemas = service(tmp_path, None, AVRO_ORDER, records="orders.jsonl", schema="order.avsc"), None
        verify = Verify.model_validate(tested.client["verify"])
        records = RecordFormat(verify, FIRST_ID, url if has_registry else "", 0, schemas)
        made = records.make(0)
        copy = records.decode(ServiceRecord(None, made.value, topic="invoices"))
    order = fastavro.schemaless_reader(io.BytesIO(made.value[5 if has_registry else 0 :]), SCHEMA)
    at = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
    assert order == {"id": FIRST_ID, "price": Decimal("12345678901234567890.10"), "at": at}
    assert b"12345678901234567890.10" in copy.decoded
    assert copy.decoded == made.decoded


SHOP = (
    'syntax = "proto3"; message Money { int64 cents = 1; } message Key { int64 n = 2; } message Order { int64 id = 3; }'
)


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("source", ["project file", "options", "topic's settings"])
def test_input_has_the_messages_that_follow_the_schema_files(tmp_path, source):
    (tmp_path / "shop.proto").write_text(SHOP)
    files = {"key-schema": "shop.proto#Key", "schema": "shop.proto#Order"}
    with serve_registry(SchemaStore(), "127.0.0.1", 0) as url:
        schemas, key = None, '{"n": 7}'
        if source == "project file":
            topic = {"key-schema": files["key-schema"], "value-schema": files["schema"]}
            tested = service(tmp_path, {"topics": {"orders": topic}}, key=key)
            stated = [read_topic_schema(f"orders-{name[:-7]}", str(tmp_path / file)) for name, file in topic.items()]
            ids = {each.subject: SchemaRegistry(url).register(each.subject, "PROTOBUF", each.tree) for each in stated}
            schemas = TopicSchemas(url, ids, stated)
        else:
            tested = service(tmp_path, key=key, **(files if source == "options" else {"inputs": {"orders": files}}))
        ((stored_key, value, _),) = inputs(tested, 1, url, 0, schemas)
    assert stored_key[5:] == bytes([2, 2, 2 << 3, 7])  # the indexes [1], then field 2
    assert value[5:8] == bytes([2, 4, 3 << 3])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("settings", "field"),
    [({}, "id"), ({"output-message": "Key"}, "n"), ({"output-schema": "shop.proto#Money"}, "cents")],
)
def test_output_without_a_registry_has_the_inputs_message_by_default(tmp_path, settings, field):
    (tmp_path / "shop.proto").write_text(SHOP)
    tested = service(tmp_path, schema="shop.proto#Order", registry=False, **settings)
    records = RecordFormat(Verify.model_validate(tested.client["verify"]), FIRST_ID)
    assert list(json.loads(records.decode(ServiceRecord(None, b"\x78\x01", topic="invoices")).decoded)) == [field]


@pytest.mark.thorough
def test_template_that_gets_an_id_keeps_the_digits_that_its_json_schema_checks(tmp_path):
    (tmp_path / "order.json").write_text('{"properties": {"price": {"multipleOf": 0.01}}}')
    tested = service(tmp_path, template=['{"id": 1, "price": 99999999999999.99}'], schema="order.json")
    assert inputs(tested, 1)[0][1] == b'{"id": 123456000, "price": 99999999999999.99}'


@pytest.mark.parametrize("price", ['"19.99"', "19.99", "12345678901234567890.1"])
def test_template_has_the_written_decimal_and_output_reads_alike(tmp_path, price):
    template = f'{{"id": 1, "price": {price}, "at": 5}}'
    tested = service(tmp_path, template=[template], schema="order.avsc")
    records = RecordFormat(Verify.model_validate(tested.client["verify"]), FIRST_ID)
    made = records.make(0)
    assert fastavro.schemaless_reader(io.BytesIO(made.value), SCHEMA)["price"] == Decimal(price.strip('"'))
    assert records.decode(ServiceRecord(None, made.value, topic="invoices")).decoded == made.decoded


def test_output_without_a_decimal_keeps_avros_json_encoding(tmp_path):
    fields = [{"name": "id", "type": ["null", "long"]}, SCHEMA["fields"][2]]
    (tmp_path / "plain.avsc").write_text(json.dumps({**SCHEMA, "fields": fields}))
    tested = service(tmp_path, template=['{"id": {id}, "at": 5}'], schema="plain.avsc")
    records = RecordFormat(Verify.model_validate(tested.client["verify"]), FIRST_ID)
    copy = records.decode(ServiceRecord(None, records.make(0).value, topic="invoices"))
    assert json.loads(copy.decoded) == {"id": {"long": FIRST_ID}, "at": 5}


def test_leader_loss_stalls_a_partition_that_the_baseline_wrote(tmp_path):
    schedule = parse_schedule(LEADER_LOSS, schedule_text(LEADER_LOSS))
    tested = service(tmp_path, {"topics": {"invoices": {"partitions": 3}}})
    bound = schedule.bind(tested, Profile(first_written={"invoices": 2}))
    assert [replicas[0] for replicas in bound["cluster"]["topics"]["invoices"]["replicas"]] == ["b1", "b1", "b2"]
    assert "lag(invoices-2) > 0" in str(bound["steps"])
    assert "invoices-0" not in str(bound["steps"])


READER = """
import os, pathlib
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import SerializationContext

consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "group.id": "g"})
consumer.assign([TopicPartition("orders", 0, 0)])
read = AvroDeserializer(SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]}))
pathlib.Path("price").write_text(str(read(consumer.poll().value(), SerializationContext("orders", "value"))["price"]))

producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]})
consumer.assign([TopicPartition("in", 0, 0)])
while True:
    if record := consumer.poll(1):
        producer.produce("out", record.value())
        producer.flush()
"""


@pytest.mark.thorough
@pytest.mark.live
def test_program_of_a_scenario_finds_the_schema_of_a_record_in_its_registry(tmp_path):
    topics = {"first": {"value-schema": "id.avsc"}, "orders": {"value-schema": "order.avsc", "records": "orders.jsonl"}}
    (tmp_path / "id.avsc").write_text('"long"')
    service(
        tmp_path,
        {
            "brokers": 1,
            "controllers": 1,
            "profile": "steady",
            "config": {"offsets.topic.replication.factor": 1},
            "topics": topics,
        },
        AVRO_ORDER,
    )
    scenario = {
        "lab": "v2",
        "name": "read",
        "duration": "2m",
        "cluster": {"from": "dev.yaml", "topics": {"in": {"partitions": 1}, "out": {"partitions": 1}}},
        "clients": {"app": {"run": [sys.executable, "-c", READER], "verify": {"input": "in", "output": "out"}}},
        "steps": [{"when": "working(app)", "timeout": "1m"}],
    }
    (tmp_path / "read.yaml").write_text(json.dumps(scenario))
    command = [sys.executable, "-m", "fencepost", "run", "read.yaml", "--allow-exec", "--no-report"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert (tmp_path / "price").read_text() == "12345678901234567890.10"
