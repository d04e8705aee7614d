"""Generated input carries IDs that are found again after a transformation."""

import json

import pytest
from tests.service.service_traces import mentioned_inputs

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.records import RecordFormat, ServiceRecord, choose_first_id

FIRST = choose_first_id(0)


def format_of(**keys):
    return RecordFormat(Verify.model_validate({"input": "in", "output": "out", **keys}), FIRST)


@pytest.mark.parametrize("location", ["auto", "key", "value", "header:trace", "field:order.id"])
def test_a_copied_record_is_recognized(location):
    records = format_of(id=location)
    assert mentioned_inputs(records, records.make(7), 10) == (7,)


@pytest.mark.parametrize(
    ("value", "numbers"),
    [
        (f"INV-{FIRST + 1}", (1,)),
        (f"{FIRST + 1:012}", (1,)),
        (f"[{FIRST}, {FIRST + 2}, {FIRST}]", (0, 2)),
        (f"{FIRST}5 7{FIRST} {FIRST + 10} {FIRST - 1}", ()),
    ],
)
def test_only_whole_ids_of_this_run_match(value, numbers):
    assert mentioned_inputs(format_of(), ServiceRecord(None, value.encode()), 10) == numbers


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (5, FIRST),
        ("o-17", f"o-{FIRST}"),
        ("123e4567-e89b-42d3-a456-426614174000", f"123e4567-e89b-42d3-a456-fff{FIRST}"),
    ],
)
def test_sample_keeps_its_id_format(old, new):
    records = format_of(id="field:ref", templates=json.dumps({"ref": old, "city": "Zürich {x}"}))
    assert json.loads(records.make(0).value) == {"ref": new, "city": "Zürich {x}"}


def test_a_numeric_id_is_found_in_protobuf(tmp_path):
    schema = tmp_path / "order.proto"
    schema.write_text('syntax = "proto3"; message Order { int64 order_id = 1; }')
    encoding = {"format": "protobuf", "schema": str(schema)}
    records = format_of(id="field:order_id", **{"input-encoding": encoding, "output-encoding": encoding})
    assert mentioned_inputs(records, ServiceRecord(None, records.make(3).value, topic="out"), 10) == (3,)


@pytest.mark.parametrize(
    "keys",
    [
        {"id": "field:ref", "templates": "{}"},
        {"id": "value", "templates": "text"},
        {"id": "key", "key": "constant"},
        {"key": "constant", "templates": "text"},
        {"ordered": True, "key": "{id}"},
        {"templates": "{id", "input-encoding": {"format": "json"}},
    ],
)
def test_input_that_cannot_be_checked_is_a_usage_error(keys):
    with pytest.raises(LabError) as raised:
        format_of(**keys)
    assert raised.value.exit_code == USAGE


def test_ids_left_by_an_earlier_run_are_avoided():
    assert choose_first_id(0, [f"order-{FIRST + 5}"]) == choose_first_id(1) != FIRST


def test_each_input_topic_has_its_own_format_and_can_refer_to_the_first():
    payments = {"templates": ["pay {ref}", "refund {ref}"], "key": "{ref}", "key-format": "long"}
    records = format_of(inputs={"payments": payments})
    assert [(each.topic, each.key, each.value) for each in map(records.make, (2, 3))] == [
        ("in", b"%d" % (FIRST + 2), b'{"id": %d}' % (FIRST + 2)),
        ("payments", (FIRST + 2).to_bytes(8), b"refund %d" % (FIRST + 2)),
    ]


@pytest.mark.parametrize("key_format", ["long", "int"])
@pytest.mark.parametrize("location", ["auto", "key"])
def test_id_is_found_in_a_binary_key(key_format, location):
    records = format_of(id=location, **{"key-format": key_format})
    assert mentioned_inputs(records, ServiceRecord(records.make(7).key, b"done"), 10) == (7,)


def test_text_key_in_a_numeric_format_is_a_usage_error():
    with pytest.raises(LabError, match="not a valid long"):
        format_of(key="order-{id}", **{"key-format": "long"})


def test_shorter_cycle_keeps_the_inputs_that_were_made():
    records = format_of(templates=["a {id} {n}", "b {id} {n}"])
    made = [records.make(number) for number in range(15)]
    records.shorten_cycle(15)
    assert [records.make(number) for number in range(15)] == made
    assert records.make(17).value == b"b %d 1" % (FIRST + 17)
