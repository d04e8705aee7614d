"""A topic's `records`, `key-schema` and `value-schema` files."""

import gzip
import json
import re
import time

import pytest

import fencepost
from fencepost.cli.experiments.replay import replay
from fencepost.cli.runs.scenario_files import load
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.language.planning.keyed_records import name_of
from fencepost.scenario.workloads.prefill import _traced
from fencepost.scenario.workloads.topic_files import TopicFiles, load_topics
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
from fencepost.service.suite.schedules import parse_schedule
from fencepost.ui.runs.plans import planned
from fencepost.ui.runs.sources import Source

AVRO = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}]}'
LINES = '{"key": "a", "value": "café"}\n{"value": {"id": 1}}\n'


def scenario(folder, topic, **rest):
    file = folder / "dev.yaml"
    file.write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": {"topics": {"orders": topic}}, **rest}))
    return file


def read(folder, content, topic=None):
    (folder / "orders.jsonl").write_bytes(content if isinstance(content, bytes) else content.encode())
    (folder / "order.avsc").write_text(AVRO)
    plan = make_plan(load(scenario(folder, {"records": "orders.jsonl", **(topic or {})})))
    files = TopicFiles("orders", plan.scenario.cluster.topics["orders"], plan.cluster)
    return list(files.records({"orders-key": 6, "orders-value": 7}))


@pytest.mark.parametrize(
    "content",
    [
        LINES.encode(),
        LINES.encode("utf-8-sig"),
        LINES.encode("utf-16"),
        LINES.replace("\n", "\r\n").encode(),
        f"\n{LINES} \t\n".replace("\n", "\n\n").encode(),
        LINES.rstrip().encode(),
    ],
    ids=["clean", "byte-order mark", "UTF-16", "CRLF", "empty lines", "no final newline"],
)
def test_saved_forms_read_like_a_clean_file(tmp_path, content):
    records = read(tmp_path, content, {"partitions": 1})
    assert [(record.key, record.value) for record in records] == [(b"a", "café".encode()), (None, b'{"id":1}')]


def test_line_states_every_part_of_a_record(tmp_path):
    line = '{"key": 1.10, "value": null, "headers": {"a": "b", "c": null}, "partition": 2, "timestamp": 5}'
    (record,) = read(tmp_path, line, {"partitions": 3})
    assert (record.key, record.value, record.partition, record.timestamp_ms) == (b"1.10", None, 2, 5)
    assert record.headers == (("a", b"b"), ("c", None))


def test_keys_are_partitioned_as_in_java_and_other_records_in_turn(tmp_path):
    records = read(tmp_path, '{"value": 1}\n{"key": "abc", "value": 1}\n{"value": 1}', {"partitions": 100})
    assert [record.partition for record in records] == [0, 479470107 % 100, 1]  # murmur2, from Kafka's UtilsTest


@pytest.mark.parametrize(
    ("name", "schema", "payload"),
    [
        ("o.avsc", AVRO, b"\x02"),
        pytest.param("o.json", '{"type": "object"}', b'{"id": 1}', marks=pytest.mark.thorough),
        pytest.param("o.proto", 'syntax="proto3"; message O {int32 id=1;}', b"\0\x08\x01", marks=pytest.mark.thorough),
    ],
)
def test_keys_and_values_carry_their_schema_ids(tmp_path, name, schema, payload):
    (tmp_path / name).write_text(schema)
    lines = '{"key": {"id": 1}, "value": {"id": 1}}\n{"value": null}'
    record, tombstone = read(tmp_path, lines, {"key-schema": name, "value-schema": name})
    assert (record.key, record.value) == (b"\0\0\0\0\x06" + payload, b"\0\0\0\0\x07" + payload)
    assert (tombstone.key, tombstone.value) == (None, None)


@pytest.mark.parametrize(
    ("line", "topic", "cause"),
    [
        ('{"id": 1}', {}, "unknown field `id`"),
        ('{"key": "a"}', {}, "missing required field `value`"),
        ('{"value": 1,}', {}, "comma"),
        ('{"value": 1, "value": 2}', {}, "appears twice"),
        ('{"value": "\\ud800"}', {}, ""),
        ('{"value": 1, "partition": 2}', {"partitions": 2}, "no partition 2"),
        ('{"value": {"id": "one"}}', {"value-schema": "order.avsc"}, "does not match order.avsc"),
        ('{"value": 1}', {"config": {"cleanup.policy": "compact"}}, "needs a key"),
        (json.dumps({"value": "x" * 200}), {"config": {"max.message.bytes": 200}}, "max.message.bytes"),
        (json.dumps({"value": 1, "timestamp": int(time.time() * 1e6)}), {}, "message.timestamp.after.max.ms"),
        ('{"value": 1, "timestamp": 1700000000}', {}, "looks like seconds"),
        ("[", {}, "no list around them"),
        ("id,item", {}, "JSON lines.* not CSV"),
        ("// orders", {}, "no comments"),
        ("{", {}, "cannot span lines"),
        ('{"key": {"id": 1.5}, "value": 1}', {"key-schema": "order.avsc"}, "key.id: 1.5 is not a valid int; write"),
    ],
    ids=range(16),
)
def test_bad_record_is_reported_with_its_line(tmp_path, line, topic, cause):
    with pytest.raises(LabError, match=f"orders.jsonl:3: .*{cause}"):
        read(tmp_path, f'{{"key": {{"id": 1}}, "value": {{"id": 1}}}}\n\n{line}\n', topic)


@pytest.mark.parametrize(
    "topic",
    [
        {"records": -1},
        {"records": 1_000_001},
        {"records": True},
        {"records": 5, "value-schema": "order.avsc"},
        {"records": "orders.jsonl", "record-size": "1KB"},
        {"value-schema": "order.txt"},
    ],
)
def test_invalid_topic_is_rejected(tmp_path, topic):
    with pytest.raises(ScenarioError, match="cluster/topics/orders"):
        make_plan(load(scenario(tmp_path, topic)))


def test_one_attempt_reports_every_bad_file_once(tmp_path):
    files = {"key.avsc": '"strin"', "value.avsc": "{", "a.csv": "id,item", "b.jsonl": '{"value": {}}', "o.avsc": AVRO}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    topics = {
        "a": {"key-schema": "key.avsc", "value-schema": "value.avsc", "records": "a.csv"},
        "b": {"key-schema": "key.avsc", "value-schema": "o.avsc", "records": "b.jsonl"},
    }
    plan = make_plan(load(scenario(tmp_path, {}, cluster={"topics": topics})))
    with pytest.raises(LabError) as raised:
        load_topics(plan.scenario.cluster.topics, plan.cluster)
    blamed = re.findall(rf"^{re.escape(str(tmp_path))}/([\w.]+)", str(raised.value), re.MULTILINE)
    assert blamed == ["key.avsc", "value.avsc", "a.csv", "b.jsonl"]


@pytest.mark.parametrize(
    "text",
    [
        "services:\n  kafka: {image: apache/kafka}",
        "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\n---\nkind: Kafka",
    ],
    ids=["Compose", "Strimzi"],
)
def test_deployment_file_is_pointed_to_import(text):
    with pytest.raises(ScenarioError, match="fencepost import"):
        read_document(text)


def test_paths_of_a_variant_are_relative_to_the_file(tmp_path):
    variants = {"more": {"patch": {"cluster": {"topics": {"orders": {"records": "more.jsonl"}}}}}}
    plan = make_plan(load(scenario(tmp_path, {}, variants=variants)), "more")
    assert plan.scenario.cluster.topics["orders"].records == str(tmp_path / "more.jsonl")


def test_paths_of_a_schedule_are_relative_to_its_file(tmp_path):
    document = read_document(schedule_text(next(STANDARD_SUITE.glob("*baseline.yaml"))))
    document["cluster"]["topics"]["prices"] = {"records": "prices.jsonl"}
    schedule = parse_schedule(tmp_path / "baseline.yaml", json.dumps(document))
    assert schedule.document["cluster"]["topics"]["prices"]["records"] == str(tmp_path / "prices.jsonl")


def test_run_leaves_a_header_called_name_to_the_application(tmp_path):
    (record,) = _traced("orders", read(tmp_path, '{"value": 1, "headers": {"name": "OrderPlaced"}}'))
    assert dict(record.headers)["name"] == b"OrderPlaced"
    assert name_of(record) == record.event.value


@pytest.mark.parametrize("key", ["records", "key-schema", "value-schema"])
def test_web_ui_reads_no_file_of_a_scenario(tmp_path, key):
    with pytest.raises(ScenarioError, match=f"orders/{key}: the web UI and export never read a file"):
        planned(Source(text=scenario(tmp_path, {key: str(tmp_path / "secret.json")}).read_text()))


@pytest.mark.thorough
def test_run_accounts_for_the_records_of_a_file(tmp_path):
    (tmp_path / "order.avsc").write_text(AVRO)
    (tmp_path / "orders.jsonl").write_text('{"key": "a", "value": {"id": 1}}\n' * 2 + '{"key": "a", "value": null}')
    topic = {"partitions": 1, "records": "orders.jsonl", "value-schema": "order.avsc"}
    run = fencepost.run(scenario(tmp_path, topic, duration="2s", clients={"r1": {"consume": "orders"}}))
    assert run.verdict == "as-expected"
    assert [(record["offset"], record["key"]) for record in run] == [(0, "a"), (1, "a"), (2, "a")]


def test_replay_with_a_decimal_in_raw_bytes_names_its_number_and_compares_nothing(tmp_path):
    """Release 0.12.0 took such decimals, and its saved runs name the original records file."""
    (tmp_path / "price.avsc").write_text('{"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}')
    (tmp_path / "orders.jsonl").write_text(r'{"value": "\u0007\u00cf"}')
    scenario(tmp_path, {"records": "orders.jsonl", "value-schema": "price.avsc"}).rename(tmp_path / "scenario.yaml")
    result = {"target": "sim", "seed": 1, "trace_hash": "0", "verdict": "pass", "checks": []}
    (tmp_path / "result.json").write_text(json.dumps(result))
    with pytest.raises(LabError, match=r"orders.jsonl:1: .* raw bytes, write 19\.99") as raised:
        replay(tmp_path)
    assert raised.value.exit_code == USAGE


def cached_records(folder, topic, schema_id=7):
    plan = make_plan(load(scenario(folder, {"records": "orders.jsonl", "value-schema": "order.avsc", **topic})))
    files = TopicFiles("orders", plan.scenario.cluster.topics["orders"], plan.cluster)
    return list(files.records({"orders-value": schema_id}, may_cache=True))


def test_cached_file_is_encoded_again_after_a_change_of_its_lines_schema_or_schema_id(tmp_path):
    (tmp_path / "order.avsc").write_text(AVRO)
    (tmp_path / "orders.jsonl").write_text('{"value": {"id": 1}}')
    (first,), (second,) = cached_records(tmp_path, {}), cached_records(tmp_path, {})
    assert first.value == b"\0\0\0\0\x07\x02" and second.value is first.value and second is not first

    assert cached_records(tmp_path, {}, schema_id=8)[0].value == b"\0\0\0\0\x08\x02"
    (tmp_path / "orders.jsonl").write_text('{"value": {"id": 2}}')
    assert cached_records(tmp_path, {})[0].value == b"\0\0\0\0\x07\x04"
    (tmp_path / "order.avsc").write_text(AVRO.replace('"int"', '["null", "int"]'))
    assert cached_records(tmp_path, {})[0].value == b"\0\0\0\0\x07\x02\x04"


def test_cached_file_is_checked_against_each_topic(tmp_path):
    (tmp_path / "order.avsc").write_text(AVRO)
    (tmp_path / "orders.jsonl").write_text('\n{"value": {"id": 1}, "partition": 2}')
    assert cached_records(tmp_path, {"partitions": 3})[0].partition == 2
    with pytest.raises(LabError, match=r"orders.jsonl:2: orders has no partition 2"):
        cached_records(tmp_path, {"partitions": 2})


def test_gzipped_file_is_not_cached(tmp_path):
    (tmp_path / "order.avsc").write_text(AVRO)
    (tmp_path / "orders.jsonl.gz").write_bytes(gzip.compress(b'{"value": {"id": 1}}'))
    (first,), (second,) = (cached_records(tmp_path, {"records": "orders.jsonl.gz"}) for _ in range(2))
    assert first.value == second.value and first.value is not second.value
