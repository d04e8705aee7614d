"""`FILE.proto#Name` selects any message of a file."""

import json

import pytest

from fencepost.cli.runs.scenario_files import load
from fencepost.lab.errors import LabError
from fencepost.lab.schemas.protobuf_format import read_indexes
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.run.output.topic_file_copies import with_copied_files
from fencepost.scenario.workloads.topic_files import TopicFiles, read_topic_schema
from fencepost.tools.schemas.serialization import Serialization, make_decoder, make_encoder

pytestmark = pytest.mark.thorough

SHOP = """syntax = "proto3"; package shop.v1;
message Money { int32 cents = 1; message Order {} message Note {} }
message Refund { message Note {} }
message Order { string id = 1; message Line { message Tax {} } }"""


@pytest.fixture
def folder(tmp_path):
    """A `#` elsewhere in a path selects nothing."""
    (folder := tmp_path / "old.proto#1").mkdir()
    (folder / "shop.proto").write_text(SHOP)
    return folder


def topic_files(folder, schema, value="{}"):
    (folder / "orders.jsonl").write_text(f'{{"value": {value}}}')
    topics = {"orders": {"value-schema": schema, "records": "orders.jsonl"}}
    (folder / "dev.yaml").write_text(json.dumps({"lab": "v2", "name": "dev", "cluster": {"topics": topics}}))
    plan = make_plan(load(folder / "dev.yaml"))
    return TopicFiles("orders", plan.scenario.cluster.topics["orders"], plan.cluster)


@pytest.mark.parametrize(
    ("suffix", "indexes"),
    [
        ("", [0]),
        ("#Money", [0]),
        ("#Order", [2]),
        ("#shop.v1.Order", [2]),
        ("#.shop.v1.Order", [2]),
        ("#Money.Order", [0, 0]),
        ("#Refund.Note", [1, 0]),
        ("#Tax", [2, 0, 0]),
        ("#Line.Tax", [2, 0, 0]),
    ],
)
def test_record_has_the_indexes_of_the_named_message(folder, suffix, indexes):
    (record,) = topic_files(folder, f"shop.proto{suffix}").records({"orders-value": 1})
    assert read_indexes(record.value[5:])[0] == indexes


@pytest.mark.parametrize(
    ("schema", "error"),
    [
        ("shop.proto#order", "has no message order.*\n?.*shop.v1.Order"),
        ("shop.proto#", "name of the message is empty"),
        ("shop.proto#Note", "shop.v1.Money.Note or shop.v1.Refund.Note"),
        ("none.proto#Order", r"none\.proto(?!#Order)"),
        ("order.avsc#Order", "only a .proto file"),
    ],
)
def test_wrong_name_is_rejected(folder, schema, error):
    with pytest.raises((LabError, ScenarioError), match=error):
        topic_files(folder, schema)


def test_error_for_the_default_message_names_one_that_fits(folder):
    with pytest.raises(LabError, match=r"as in shop\.proto#Order\.$"):
        topic_files(folder, "shop.proto", '{"id": "a"}').checked_count()
    with pytest.raises(LabError, match=r"as in shop\.proto#Order\."):
        make_encoder(Serialization("protobuf", folder / "shop.proto"), "orders-value")('{"id": "a"}')


@pytest.mark.parametrize("schema", ["shop.proto#Money", "one.proto"])
def test_error_suggests_no_message_if_one_is_named_or_there_is_no_other(folder, schema):
    (folder / "one.proto").write_text('syntax = "proto3"; message Money { message Part {} }')
    with pytest.raises(LabError) as raised:
        topic_files(folder, schema, '{"id": "a"}').checked_count()
    assert raised.value.remedy == "Correct the line."


def test_saved_run_keeps_the_message_with_its_copy_of_the_file(folder, tmp_path):
    topic_files(folder, "shop.proto#Order")
    plan = make_plan(load(folder / "dev.yaml"))
    saved = with_copied_files(plan.document, plan, tmp_path / "run")["cluster"]["topics"]["orders"]["value-schema"]
    assert read_topic_schema("orders-value", str(tmp_path / "run" / saved)).message == "Order"


def test_other_message_makes_other_records(folder):
    digests = {topic_files(folder, f"shop.proto{suffix}").digest() for suffix in ("", "#Order", "#Refund")}
    assert len(digests) == 3


@pytest.mark.parametrize("message", [None, "shop.v1.Order"])
def test_console_tools_use_the_named_message(folder, message):
    chosen = Serialization("protobuf", folder / "shop.proto#Order", message)
    assert make_decoder(chosen)(make_encoder(chosen, "orders-value")('{"id": "a"}')) == b'{"id":"a"}'


def test_option_that_selects_another_message_is_rejected(folder):
    with pytest.raises(LabError, match="Two messages are selected, Order and Money"):
        make_encoder(Serialization("protobuf", folder / "shop.proto#Order", "Money"), "orders-value")
